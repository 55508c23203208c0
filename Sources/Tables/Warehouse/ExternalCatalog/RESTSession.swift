import Foundation
import Iceberg
import KafkaText
import MartletHTTPClient
import MartletObjectStore
import NIOCore
import NIOPosix
import ObjectStoreCore
import Synchronization

/// Sends authenticated requests to an external catalog, and classifies their failures.
final class RESTSession: Sendable {
    private struct Token {
        let text: String
        let renewal: ContinuousClock.Instant
    }

    /// The longest pause in seconds that a Retry-After header can cause.
    private static let maxPauseSeconds: Int64 = 600

    private let settings: RESTSettings
    /// Until when no request is sent, and the error that callers get instead.
    private let pause = Mutex<(until: ContinuousClock.Instant, error: CatalogError)?>(nil)
    private let token = Mutex<Token?>(nil)
    private let supply: CredentialSupply
    /// The session token of the last signature.
    private let sessionToken = Mutex<String?>(nil)

    init(_ settings: RESTSettings, warn: @escaping @Sendable (String) -> Void) {
        self.settings = settings
        supply = CredentialSupply(
            settings.signingProvider, region: settings.signing?.region ?? "", proxy: settings.proxy,
            warn: warn)
    }

    /// Sends a GET request, or a POST request if there is a body. Returns the body of a 2xx.
    ///
    /// A request is sent again only after 401 or 419, which precede any change. After 429 or 503
    /// with Retry-After, all calls fail with `unavailable` until that time, without a request.
    ///
    /// - Parameter ownToken: returns a token that replaces the catalog's, if there is one. Its
    ///   argument is whether the catalog has rejected the previous one.
    func send(
        _ url: String, query: [(name: String, value: String)] = [], body: [UInt8]? = nil,
        headers: [String: String] = [:],
        ownToken: (Bool) throws(CatalogError) -> String? = { _ in nil }
    ) throws(CatalogError) -> [UInt8] {
        if let pause = pause.withLock({ $0 }), .now < pause.until { throw pause.error }
        var rejected: String?
        while true {
            let own = try ownToken(rejected != nil)
            let bearer = if let own { own } else { try bearer(replacing: rejected) }
            var headers = headers.merging(settings.headers) { $1 }
            if let bearer { headers["authorization"] = "Bearer " + bearer }
            if body != nil { headers["content-type"] = "application/json" }
            let call = try call(url, query, body, headers)
            let reply: HTTPReply
            do { reply = try Self.reply(to: call) } catch {
                throw Self.failure(error, of: url, changes: body != nil)
            }
            if (200..<300).contains(reply.status) { return reply.body }
            notePause(reply, of: url)
            let mayRenew = (own ?? settings.properties["credential"]) != nil && rejected == nil
            guard mayRenew, reply.status == 401 || reply.status == 419 else {
                throw failure(reply, of: url, changes: body != nil, hiding: bearer)
            }
            rejected = bearer
        }
    }

    /// Starts the pause that a response requires with Retry-After (RFC 9110, section 10.2.3).
    private func notePause(_ reply: HTTPReply, of url: String) {
        guard reply.status == 429 || reply.status == 503,
            let seconds = Self.retryAfter(reply).map({ min($0, Self.maxPauseSeconds) }), seconds > 0
        else { return }
        let error = CatalogError(
            .unavailable,
            "\(url) responded with status \(reply.status) and Retry-After, so no request is sent "
                + "to the catalog for \(seconds) s")
        let until = ContinuousClock.now + .seconds(seconds)
        pause.withLock { if until > $0?.until ?? .now { $0 = (until, error) } }
    }

    /// Returns the seconds of Retry-After. A date counts from the server's own, if it sent one.
    private static func retryAfter(_ reply: HTTPReply) -> Int64? {
        func instant(_ header: String) -> Int64? {
            reply.header(header).flatMap {
                (try? DatePattern("dd MMM yyyy HH:mm:ss 'GMT'"))?
                    .milliseconds(String($0.dropFirst("Sun, ".count)))
            }
        }
        if let seconds = reply.header("retry-after").flatMap({ Int64($0) }) { return seconds }
        let now = instant("date") ?? Int64(Date().timeIntervalSince1970 * 1000)
        return instant("retry-after").map { ($0 - now + 999) / 1000 }
    }

    private func call(
        _ url: String, _ query: [(name: String, value: String)], _ body: [UInt8]?,
        _ headers: [String: String], isSigned: Bool = true
    ) throws(CatalogError) -> HTTPCall {
        let method = body == nil ? "GET" : "POST"
        let pairs = query.map { "\($0.name)=\(PercentEncoding.encode($0.value))" }
        guard let resource = HTTPEndpoint(url),
            let endpoint = HTTPEndpoint(
                url + (pairs.isEmpty ? "" : "?") + pairs.joined(separator: "&"))
        else { throw CatalogError(.rejected, "the catalog's URL \(url) is not valid") }
        var fields = headers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        if isSigned, let signing = settings.signing {
            let credentials = try signingCredentials()
            let authority = HostPort(host: resource.host, port: resource.port).description
            let usual = resource.isEncrypted ? ":443" : ":80"
            let host =
                authority.hasSuffix(usual) ? String(authority.dropLast(usual.count)) : authority
            // Services other than S3 sign the path encoded twice.
            var request = AWSRequest(method: method, host: host, path: resource.path)
            request.query = query
            request.body = body ?? []
            request.headers = fields.map { ($0 == "authorization" ? "original-" + $0 : $0, $1) }
            fields = Signature(
                credentials: credentials, region: signing.region, service: signing.service
            )
            .headers(request, now: Int64(Date().timeIntervalSince1970 * 1000))
            .filter { $0.0 != "host" }
        }
        var call = HTTPCall(method, endpoint, headers: fields, body: body ?? [])
        call.timeout = settings.timeout
        call.maxResponseBytes = IcebergLimits.metadataBytes
        call.tls = settings.tls
        call.proxy = settings.proxy(endpoint)
        return call
    }

    private func signingCredentials() throws(CatalogError) -> AWSCredentials {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        do {
            let current = try loop.makeFutureWithTask { try await self.supply.current() }.wait()
            sessionToken.withLock { $0 = current.sessionToken }
            return current
        } catch {
            throw CatalogError(
                .unavailable,
                "cannot sign a request to the catalog: \(error); give the node an IAM role, or set "
                    + "martlet.table.catalog.rest.access-key-id and rest.secret-access-key")
        }
    }

    private static func reply(to call: HTTPCall) throws(HTTPFailure) -> HTTPReply {
        do { return try call.send(on: MultiThreadedEventLoopGroup.singleton.next()).wait() } catch {
            throw HTTPFailure(error)
        }
    }

    // MARK: Tokens

    /// Returns the bearer token, if any. A new one is obtained after four fifths of its lifetime.
    private func bearer(replacing rejected: String?) throws(CatalogError) -> String? {
        let given = settings.properties["token"]
        guard let credential = settings.properties["credential"] else { return given }
        let current = token.withLock { $0 }
        if let current, current.text != rejected, .now < current.renewal { return current.text }
        if current == nil, rejected == nil, let given { return given }
        let new = try requestToken(credential)
        token.withLock { $0 = new }
        return new.text
    }

    private func requestToken(_ credential: String) throws(CatalogError) -> Token {
        let parts = credential.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let fields: [(String, String?)] = [
            ("grant_type", "client_credentials"),
            ("client_id", parts.count == 2 ? String(parts[0]) : nil),
            ("client_secret", parts.last.map(String.init)),
            ("scope", settings.properties["scope"] ?? "catalog"),
            ("audience", settings.properties["audience"]),
            ("resource", settings.properties["resource"]),
        ]
        let form = fields.compactMap { name, value in
            value.map { "\(name)=\(PercentEncoding.encode($0))" }
        }
        let url = settings.tokenEndpoint
        // The catalog's headers may be secrets that another server must not receive.
        let isOwn = url.hasPrefix(settings.uri + "/")
        var headers = isOwn ? settings.headers : [:]
        headers["content-type"] = "application/x-www-form-urlencoded"
        let call = try call(
            url, [], Array(form.joined(separator: "&").utf8), headers, isSigned: isOwn)
        let start = ContinuousClock.now
        let reply: HTTPReply
        do { reply = try Self.reply(to: call) } catch {
            throw Self.failure(error, of: url, changes: false)
        }
        notePause(reply, of: url)
        let json = try? JSONValue(parsing: reply.body)
        guard reply.status == 200, let text = json?["access_token"]?.string,
            !text.utf8.contains(where: { $0 < 0x20 })
        else {
            let cause = hidden(
                json?["error_description"]?.string ?? json?["error"]?.string ?? "no token")
            throw CatalogError(
                Self.isTransient(reply.status) ? .unavailable : .rejected,
                "\(url) responded with status \(reply.status): \(cause); check "
                    + "martlet.table.catalog.credential, scope and oauth2-server-uri")
        }
        let seconds = min(max(json?["expires_in"]?.int64 ?? 3600, 0), 86_400)
        return Token(text: text, renewal: start + .milliseconds(seconds * 800))
    }

    // MARK: Failures

    private static func isTransient(_ status: Int) -> Bool {
        status >= 500 || status == 408 || status == 429
    }

    private static func failure(_ error: HTTPFailure, of url: String, changes: Bool) -> CatalogError
    {
        switch error.kind {
        case .invalidRequest: CatalogError(.rejected, "cannot send a request to \(url): \(error)")
        case .untrustedCertificate:
            CatalogError(
                .rejected, "\(url): \(error); set martlet.table.catalog.ssl.truststore.location")
        default:
            CatalogError(
                changes ? .unknownOutcome : .unavailable, "no response from \(url): \(error)")
        }
    }

    private func failure(_ reply: HTTPReply, of url: String, changes: Bool, hiding bearer: String?)
        -> CatalogError
    {
        let error = (try? JSONValue(parsing: reply.body))?["error"]
        let type = error?["type"]?.string
        let cause = hidden(
            error?["message"]?.string ?? String(decoding: reply.body, as: UTF8.self), bearer)
        let message = "\(url) responded with status \(reply.status): \(cause)"
        switch reply.status {
        // A proxy's own 404 does not prove that a table is missing.
        case 404 where error?.object != nil: return CatalogError(.notFound, message)
        case 409:
            return CatalogError(
                type == "AlreadyExistsException" ? .alreadyExists : .conflict, message)
        case 401, 403, 419:
            return CatalogError(
                .rejected,
                message + "; check the credentials in martlet.table.catalog.* and their rights")
        case 429: return CatalogError(.unavailable, message)
        case let status where Self.isTransient(status):
            return CatalogError(changes ? .unknownOutcome : .unavailable, message)
        case 300..<400, 404:
            return CatalogError(.rejected, message + "; check martlet.table.catalog.uri")
        default: return CatalogError(.rejected, message)
        }
    }

    /// Returns the start of a server's message, without the secrets that it may repeat.
    private func hidden(_ text: String, _ bearer: String? = nil) -> String {
        let secrets =
            settings.secrets
            + [bearer, sessionToken.withLock { $0 }].compactMap(\.self)
        let start = String(text.prefix(20_000))
        return String(
            secrets.reduce(start) { $1.isEmpty ? $0 : $0.replacing($1, with: "[hidden]") }.prefix(
                500))
    }
}

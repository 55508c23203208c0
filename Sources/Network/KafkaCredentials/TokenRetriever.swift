import Foundation
import KafkaSecurity
import KafkaText
import KafkaWire
import MartletHTTPClient
import NIOCore

/// An access token and the time for which it remains valid.
struct RetrievedToken: Sendable {
    let token: Secret
    /// In ms. Zero if it is unknown, so that the token is used only once.
    let lifetimeMs: Int64
}

/// Obtains access tokens from an identity provider's token endpoint (RFC 6749), or from a file.
struct TokenRetriever: Sendable {
    private enum Source {
        case file(String)
        case provider(IdentityProvider)
    }

    private let settings: OAuthClientSettings
    private let source: Source

    /// - Throws: `SaslSettingError` for a URL or file that is invalid or not allowed.
    init(
        _ settings: OAuthClientSettings, _ properties: JavaSystemProperties
    ) throws(SaslSettingError) {
        self.settings = settings
        let key = OAuthClientSettings.urlKey
        try properties.requireAllowed(.url, settings.url, key: key)
        switch settings.grant {
        case .clientAssertion(_, let assertion), .jwtBearer(let assertion):
            try assertion.check(properties)
        case .tokenFile, .clientSecret: break
        }
        if let path = JavaSystemProperties.path(ofFileURL: settings.url) {
            source = .file(path)
            return
        }
        guard let endpoint = HTTPEndpoint(settings.url) else {
            throw SaslSettingError(
                key: key, value: settings.url,
                "expected a URL that starts with https://, http:// or file:")
        }
        var provider = try IdentityProvider(endpoint, options: settings.options, properties)
        provider.connectTimeout = .milliseconds(settings.connectTimeoutMs)
        provider.timeout = .milliseconds(settings.connectTimeoutMs + settings.readTimeoutMs)
        source = .provider(provider)
    }

    /// Returns a new token, or the reason why there is none.
    func retrieve() async -> Result<RetrievedToken, SaslError> {
        do {
            switch source {
            case .file(let path):
                // The file is read for each authentication, because its writer decides when the
                // token changes.
                let text = String(fileBytes: try CredentialFile.read(path)).javaTrimmed
                guard JSONWebToken(text) != nil else { throw DataError("the file has no JWT") }
                return .success(RetrievedToken(token: Secret(text), lifetimeMs: 0))
            case .provider(let provider): return .success(try await request(from: provider))
            }
        } catch {
            return .failure(
                .unusableCredentials("cannot obtain an OAuth token from \(settings.url): \(error)"))
        }
    }

    /// Sends the token request, and retries it for up to `sasl.login.retry.backoff.max.ms`.
    private func request(from provider: IdentityProvider) async throws -> RetrievedToken {
        let deadline = ContinuousClock.now + .milliseconds(settings.retryBackoffMaxMs)
        var backoff = Backoff(first: Int64(max(1, settings.retryBackoffMs)), longest: .max)
        while true {
            let delay = Duration.milliseconds(backoff.next())
            let (headers, body) = try form()
            let isLast = deadline <= .now + delay
            do {
                let reply = try await provider.send("POST", headers: headers, body: body)
                let isTransient = reply.status >= 500 || [408, 429].contains(reply.status)
                if isLast || !isTransient { return try Self.token(in: reply) }
            } catch let failure as HTTPFailure {
                guard !isLast, [.connection, .timeout].contains(failure.kind) else { throw failure }
            }
            try await Task.sleep(for: delay)
        }
    }

    /// Returns the headers and the body of a token request.
    private func form() throws -> ([(String, String)], [UInt8]) {
        var headers = [
            ("Accept", "application/json"), ("Cache-Control", "no-cache"),
            ("Content-Type", "application/x-www-form-urlencoded"),
        ]
        var fields: [(String, String?)] = [("grant_type", "client_credentials")]
        var scope = settings.scope.map(Self.formEncoded)
        switch settings.grant {
        case .tokenFile: preconditionFailure("a token file has no endpoint")
        case .clientSecret(let id, let secret, let isURLEncoded):
            let parts = [id, secret.text].map { isURLEncoded ? Self.formEncoded($0) : $0 }
            let basic = Base64.encode(Array(parts.joined(separator: ":").utf8))
            headers.append(("Authorization", "Basic " + basic))
            // Kafka then sends the scope as it is, so it may be encoded already.
            if !isURLEncoded { scope = settings.scope }
        case .clientAssertion(let id, let assertion):
            fields += [
                ("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
                ("client_assertion", try assertion.create()), ("client_id", id),
            ]
        case .jwtBearer(let assertion):
            fields = [
                ("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"),
                ("assertion", try assertion.create()),
            ]
        }
        var pairs = fields.compactMap { name, value in
            value.map { "\(name)=\(Self.formEncoded($0))" }
        }
        if let scope { pairs.append("scope=" + scope) }
        return (headers, Array(pairs.joined(separator: "&").utf8))
    }

    private static func formEncoded(_ text: String) -> String {
        PercentEncoding.encode(text, keeping: "*").replacing("%20", with: "+")
    }

    private static func token(in reply: HTTPReply) throws(DataError) -> RetrievedToken {
        let response = try? JSONValue(parsing: reply.body)
        guard [200, 201].contains(reply.status) else {
            let details = ["error", "error_description", "errorCode", "errorSummary"]
                .compactMap { response?[$0]?.string }.map(SaslRejection.quoted)
            throw DataError(
                (["the provider responded with status \(reply.status)"] + details)
                    .joined(separator: ", "))
        }
        let tokens = ["access_token", "id_token"].compactMap { response?[$0]?.string?.javaTrimmed }
        guard let text = tokens.first(where: { !$0.isEmpty }) else {
            throw DataError("the provider's response has no access_token")
        }
        let now = Date().timeIntervalSince1970
        let seconds =
            JSONWebToken(text)?.seconds("exp").map { Double($0) - now }
            ?? response?["expires_in"]?.double ?? 0
        let year = 31_536_000.0
        return RetrievedToken(
            token: Secret(text), lifetimeMs: Int64(min(max(0, seconds), year) * 1000))
    }
}

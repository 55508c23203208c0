import Crypto
import Foundation
import KafkaText
import RESTCore

/// Issues the bearer tokens of the table catalog.
///
/// The gateway acts on the cluster as the user, so it needs the password for each request. A token
/// is therefore the credentials and their expiry, encrypted with a key that never leaves this
/// process. Another gateway responds with 401, and the client then requests a new token.
struct BearerTokens: Sendable {
    /// The lifetime of a token in seconds.
    static let lifetime: Int64 = 3600

    private let key = (0..<32).map { _ in UInt8.random(in: 0...255) }
    private let start = ContinuousClock.now

    func issue(for login: BasicCredentials, now: ContinuousClock.Instant = .now) throws -> String {
        let expiry = (now - start).components.seconds + Self.lifetime
        var plain = Array("\(expiry) \(Self.header(login.user, login.password.text)) ".utf8)
        // The padding hides the length of the password.
        plain += repeatElement(UInt8(ascii: " "), count: 128 - plain.count % 128)
        return Hex.encode(try ChaChaPoly.seal(plain, using: SymmetricKey(data: key)).combined)
    }

    /// Returns the credentials in a token.
    ///
    /// - Throws: 401 if it has expired, or if another process has issued it.
    func login(of token: some StringProtocol, now: ContinuousClock.Instant = .now)
        throws(RESTError) -> BasicCredentials
    {
        guard let bytes = Hex.decode(token.utf8),
            let box = try? ChaChaPoly.SealedBox(combined: bytes),
            let plain = try? ChaChaPoly.open(box, using: SymmetricKey(data: key)),
            case let parts = String(decoding: plain, as: UTF8.self).split(
                separator: " ", maxSplits: 1),
            let expiry = Int64(parts[0]), (now - start).components.seconds < expiry
        else {
            throw RESTError(
                401,
                "The token has expired, or is from another gateway or an earlier start of this one. "
                    + "Request a new one at /iceberg/v1/oauth/tokens, or use Basic credentials "
                    + "(in Spark, rest.auth.type=basic)")
        }
        return try BasicCredentials(header: String(parts[1]))
    }

    /// Returns the credentials of a token request: from its form, its Basic header, or the token
    /// that it renews.
    ///
    /// - Throws: 400 for an unsupported grant type; 401 if there are no valid credentials.
    func login(ofForm body: [UInt8], header: String?) throws(RESTError) -> BasicCredentials {
        let form = Self.fields(String(decoding: body, as: UTF8.self))
        guard
            ["client_credentials", "urn:ietf:params:oauth:grant-type:token-exchange"].contains(
                form["grant_type"])
        else { throw RESTError(400, "grant_type must be client_credentials") }
        if let user = form["client_id"], !user.contains(":"), let password = form["client_secret"] {
            return try BasicCredentials(header: Self.header(user, password))
        }
        if let header, header.lowercased().hasPrefix("basic ") {
            return try BasicCredentials(header: header)
        }
        guard let token = form["subject_token"] else {
            throw RESTError(
                401, "Send your Kafka user name as client_id, and the password as client_secret")
        }
        return try login(of: token)
    }

    /// Parses a form or the query of a URL. If a name is repeated, the last value wins.
    static func fields(_ text: some StringProtocol) -> [String: String] {
        var fields: [String: String] = [:]
        for field in text.split(separator: "&") {
            let parts = field.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
                .map { PercentEncoding.decodeLeniently($0, plusIsSpace: true) }
            fields[parts[0]] = parts.dropFirst().first ?? ""
        }
        return fields
    }

    private static func header(_ user: String, _ password: String) -> String {
        "Basic " + Base64.encode(Array("\(user):\(password)".utf8))
    }
}

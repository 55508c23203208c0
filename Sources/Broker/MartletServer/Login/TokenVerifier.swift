import Foundation
import JWTKit
import KafkaSecurity
import KafkaTLS
import KafkaText
import NIOCore
import SimpleHTTP

/// Validates the bearer tokens of one listener: signature (with the provider's keys), validity
/// period, issuer and audience.
struct TokenVerifier: Sendable {
    let rules: TokenRules
    let keys: SigningKeys

    /// - Parameter reportFailure: called with the reason whenever the keys cannot be loaded.
    init(
        _ rules: TokenRules, on eventLoop: any EventLoop,
        reportFailure: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.rules = rules
        keys = SigningKeys(
            rules.schedule,
            fetch: {
                switch rules.keys {
                case .file(let path): try Data(contentsOf: URL(fileURLWithPath: path))
                case .url(let endpoint):
                    Data(
                        try await HTTPCall("GET", endpoint).send(on: eventLoop).get()
                            .successfulBody())
                }
            }, reportFailure: reportFailure)
    }

    /// Validates a token, and returns the authenticated user or the reason for rejection.
    ///
    /// - Parameter identity: the authorization identity that the client requests; empty for the
    ///   token's user.
    func check(_ token: String, identity: String) async -> VerificationResult {
        do {
            let claims = try await verified(token)
            let client = try user(of: claims, now: Date())
            guard identity.isEmpty || identity.hasSameBytes(as: client.principal.name) else {
                return .refused(
                    reason: "the client's authorization ID does not match the user in its token")
            }
            return .accepted(client, [])
        } catch let fault as Fault {
            return .refused(reason: fault.reason)
        } catch {
            return .refused(reason: "cannot verify the token: \(error.reason)")
        }
    }

    private struct Fault: Error {
        let reason: String
    }

    // MARK: Signature

    private func verified(_ token: String) async throws -> TokenClaims {
        guard let known = await keys.current() else {
            let reason = await keys.lastFailure ?? "unknown error"
            throw Fault(
                reason: "cannot load the identity provider's signing keys from \(rules.keys): "
                    + "\(reason)")
        }
        do {
            return try await known.verify(token, as: TokenClaims.self, iteratingKeys: true)
        } catch {
            guard let fresh = await keys.reloaded(), fresh !== known else { throw invalid }
            do {
                return try await fresh.verify(token, as: TokenClaims.self, iteratingKeys: true)
            } catch { throw invalid }
        }
    }

    private var invalid: Fault {
        Fault(reason: "the token is malformed or is not signed by a key of \(rules.keys)")
    }

    // MARK: Claims

    private func user(of claims: TokenClaims, now: Date) throws(Fault) -> AuthenticatedClient {
        let seconds = now.timeIntervalSince1970
        guard let end = claims.numbers["exp"] else {
            throw Fault(reason: "the token has no expiration time (exp claim)")
        }
        guard seconds < end + rules.clockSkewSeconds else {
            throw Fault(reason: "the token has expired")
        }
        guard claims.numbers["iat"] != nil else {
            throw Fault(reason: "the token has no issue time (iat claim)")
        }
        if let start = claims.numbers["nbf"], seconds < start - rules.clockSkewSeconds {
            throw Fault(reason: "the token is not valid yet")
        }
        if let issuer = rules.issuer, claims.texts["iss"]?.map({ UTF8Key($0) }) != [issuer] {
            throw Fault(reason: "the token was not issued by \(issuer)")
        }
        if let audiences = rules.audiences,
            !(claims.texts["aud"] ?? []).contains(where: { audiences.contains($0) })
        {
            throw Fault(
                reason:
                    "the token's audience is not "
                    + "\(audiences.sortedByBytes().joined(separator: " or "))")
        }
        let name = claims.texts[rules.userClaim]?.first?.javaTrimmed
        guard let name, !name.isEmpty else {
            throw Fault(reason: "the token has no user name in its \(rules.userClaim) claim")
        }
        var client = AuthenticatedClient(Principal(user: name))
        client.expiresAt = Int64(min(end, 1e12) * 1000)
        return client
    }
}

/// A token's claims: strings or string arrays in `texts`, and numbers in `numbers`.
private struct TokenClaims: JWTPayload {
    var texts = UTF8Dictionary<[String]>()
    var numbers: [String: Double] = [:]

    private struct Name: CodingKey {
        let stringValue: String
        var intValue: Int? { nil }
        init(stringValue: String) { self.stringValue = stringValue }
        init?(intValue: Int) { nil }
    }

    init(from decoder: any Decoder) throws {
        let claims = try decoder.container(keyedBy: Name.self)
        for name in claims.allKeys {
            if let text = try? claims.decode(String.self, forKey: name) {
                texts[name.stringValue] = [text]
            } else if let list = try? claims.decode([String].self, forKey: name) {
                texts[name.stringValue] = list
            } else if let number = try? claims.decode(Double.self, forKey: name) {
                numbers[name.stringValue] = number
            }
        }
    }

    func encode(to encoder: any Encoder) throws {
        var claims = encoder.container(keyedBy: Name.self)
        for (name, texts) in texts { try claims.encode(texts, forKey: Name(stringValue: name)) }
        for (name, number) in numbers { try claims.encode(number, forKey: Name(stringValue: name)) }
    }

    /// Does nothing: the signature is already verified, and the listener's rules validate the
    /// claims.
    func verify(using algorithm: some JWTAlgorithm) {}
}

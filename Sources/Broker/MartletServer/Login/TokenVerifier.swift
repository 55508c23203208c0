import BrokerCore
import Foundation
import KafkaCredentials
import KafkaSecurity
import KafkaTLS
import KafkaText
import MartletHTTPClient

/// Validates the bearer tokens of one listener: the signature with the provider's keys, then the
/// claims.
struct TokenVerifier: Sendable {
    let rules: TokenRules
    let keys: SigningKeys

    /// - Parameter reportFailure: called with the reason whenever the keys cannot be loaded.
    init(_ rules: TokenRules, reportFailure: @escaping @Sendable (String) -> Void = { _ in }) {
        self.rules = rules
        keys = SigningKeys(
            rules.schedule,
            fetch: {
                switch rules.keys {
                case .file(let path): try CredentialFile.read(path)
                case .url(let provider, _): try await provider.send("GET").successfulBody()
                }
            }, reportFailure: reportFailure)
    }

    /// Validates a token, and returns the authenticated user or the reason for rejection.
    ///
    /// - Parameter identity: the authorization identity that the client requests; empty for the
    ///   token's user.
    func check(_ token: String, identity: String, now: Date = Date()) async -> VerificationResult {
        do throws(DataError) {
            let claims = TokenClaims(try await verified(token))
            let client = try claims.user(rules, now: Int64(now.timeIntervalSince1970))
            guard identity.isEmpty || identity.hasSameBytes(as: client.principal.name) else {
                throw DataError(
                    "the client's authorization ID does not match the user in its token")
            }
            return .accepted(client, [])
        } catch { return .refused(reason: error.description) }
    }

    private func verified(_ text: String) async throws(DataError) -> JSONWebToken {
        let invalid = DataError("the token is malformed or is not signed by a key of \(rules.keys)")
        guard let token = JSONWebToken(text) else { throw invalid }
        guard token.header["crit"]?.array?.isEmpty ?? (token.header["crit"] ?? .null == .null),
            !["jwt", "application/jwt"].contains(token.header["cty"]?.string?.lowercased())
        else { throw DataError("the token is nested or has a critical header (cty, crit)") }
        if case .file(let path) = rules.keys { await keys.reload(ifChanged: FileStamp(path)) }
        guard let known = await keys.current() else {
            let reason = await keys.lastFailure ?? "unknown error"
            throw DataError(
                "cannot load the identity provider's signing keys from \(rules.keys): \(reason)")
        }
        if known.verifies(token) { return token }
        guard let fresh = await keys.reloaded(), fresh !== known, fresh.verifies(token) else {
            throw invalid
        }
        return token
    }
}

/// Validates the claims of a token as Kafka's `BrokerJwtValidator` does. A claim that is `null`
/// counts as absent.
private struct TokenClaims {
    private let token: JSONWebToken

    init(_ token: JSONWebToken) { self.token = token }

    /// - Parameter now: in seconds since 1970.
    func user(_ rules: TokenRules, now: Int64) throws(DataError) -> AuthenticatedClient {
        let expiry = try checkTimes(now: now, skew: rules.clockSkewSeconds)
        for name in ["sub", "jti"] { _ = try text(name) }
        let issuer = try text("iss")
        if let expected = rules.issuer, issuer.map({ UTF8Key($0) }) != expected {
            throw DataError("the token was not issued by \(expected)")
        }
        if let expected = rules.audiences { try checkAudience(expected) }
        try checkScopes(rules.scopeClaim)
        guard let name = try text(rules.userClaim)?.javaTrimmed, !name.isEmpty else {
            throw DataError("the token has no user name in its \(rules.userClaim) claim")
        }
        var client = AuthenticatedClient(Principal(user: name))
        client.expiresAt = expiry * 1000
        return client
    }

    /// Returns the expiration time.
    private func checkTimes(now: Int64, skew: Int64) throws(DataError) -> Int64 {
        guard let expiry = try time("exp") else {
            throw DataError("the token has no expiration time (exp claim)")
        }
        guard now - skew < expiry else { throw DataError("the token has expired") }
        guard let issued = try time("iat"), issued >= 0 else {
            throw DataError("the token has no issue time (iat claim)")
        }
        let start = try time("nbf") ?? 0
        guard start <= now + skew else { throw DataError("the token is not valid yet") }
        guard issued <= expiry, start <= expiry else {
            throw DataError("the token expires before it was issued or becomes valid")
        }
        return expiry
    }

    private func checkAudience(_ expected: UTF8Set) throws(DataError) {
        let audiences = (value("aud").map { $0.array ?? [$0] } ?? []).filter { $0 != .null }
        let names = audiences.compactMap(\.string)
        guard names.count == audiences.count else { throw wrongType("aud", "a list of strings") }
        guard names.contains(where: { expected.contains($0) }) else {
            let list = expected.sortedByBytes().joined(separator: " or ")
            throw DataError("the token's audience is not \(list)")
        }
    }

    private func checkScopes(_ claim: String) throws(DataError) {
        guard let value = value(claim), value.string != nil || value.array != nil else { return }
        let scopes = (value.array ?? [value]).map { $0.string?.javaTrimmed ?? "" }
        guard !scopes.contains(""), UTF8Set(scopes).count == scopes.count else {
            throw DataError(
                "the token's \(claim) claim has an empty or repeated scope: correct it at the "
                    + "provider, or name another claim in sasl.oauthbearer.scope.claim.name")
        }
    }

    private func value(_ claim: String) -> JSONValue? {
        token.claims[claim].flatMap { $0 == .null ? Optional.none : $0 }
    }

    private func text(_ claim: String) throws(DataError) -> String? {
        guard let value = value(claim) else { return nil }
        guard let text = value.string else { throw wrongType(claim, "a string") }
        return text
    }

    private func time(_ claim: String) throws(DataError) -> Int64? {
        guard value(claim) != nil else { return nil }
        guard let seconds = token.seconds(claim) else {
            throw wrongType(claim, "a number of seconds")
        }
        return seconds
    }

    private func wrongType(_ claim: String, _ expected: String) -> DataError {
        DataError("the token's \(claim) claim is not \(expected)")
    }
}

import BrokerCore
import KafkaConfig
import KafkaCredentials
import KafkaSecurity
import KafkaText
import MartletHTTPClient

/// A listener's rules for validating bearer tokens (`sasl.oauthbearer.*`).
struct TokenRules: Sendable, Equatable {
    enum KeySource: Sendable, Equatable, CustomStringConvertible {
        case file(String)
        /// A provider, and the options of the login module from which it has its TLS settings.
        case url(IdentityProvider, options: UTF8Dictionary<Secret>)

        var description: String {
            switch self {
            case .file(let path): path
            case .url(let provider, _): "\(provider.endpoint)"
            }
        }

        static func == (a: KeySource, b: KeySource) -> Bool {
            if case .url(_, let first) = a, case .url(_, let second) = b, first != second {
                return false
            }
            return a.description == b.description
        }

        /// - Throws: `SaslSettingError` for an invalid or forbidden URL, or an unusable store.
        init(_ url: String, key: String, _ jaas: ListenerJAAS) throws(SaslSettingError) {
            // Kafka requires the list. It is optional here, because Martlet 0.1.0 had none.
            if jaas.properties[JavaSystemProperties.OAuthResource.url.rawValue] != nil {
                try jaas.properties.requireAllowed(.url, url, key: key)
            }
            if let path = JavaSystemProperties.path(ofFileURL: url) {
                self = .file(path)
            } else if let endpoint = HTTPEndpoint(url) {
                let options = (jaas.options(of: .oauthBearer) ?? [:]).mapValues { Secret($0) }
                let provider = try IdentityProvider(endpoint, options: options, jaas.properties)
                self = .url(provider, options: options)
            } else {
                throw SaslSettingError(
                    key: key, value: url,
                    "expected a URL that starts with https://, http:// or file://")
            }
        }
    }

    /// When the signing keys are loaded (`sasl.oauthbearer.jwks.endpoint.*`).
    struct Schedule: Sendable, Equatable {
        /// The time between successful loads.
        let refresh: Duration
        /// The delay after a failed load. It doubles with each failure, up to the maximum.
        let backoff: Duration
        let maxBackoff: Duration

        /// The range, in milliseconds, to which the refresh interval and both backoffs are clamped:
        /// 100 ms to one year.
        static let limits: ClosedRange<Int64> = 100...31_536_000_000
    }

    /// The source of the token signing keys (JWKS).
    let keys: KeySource
    let schedule: Schedule
    /// A token must name one of these audiences. `nil` accepts any audience, or none.
    let audiences: UTF8Set?
    /// The expected issuer; `nil` accepts any issuer.
    let issuer: UTF8Key?
    /// The claim that names the user.
    let userClaim: String
    /// The claim that lists the scopes.
    let scopeClaim: String
    let clockSkewSeconds: Int64

    /// - Throws: `NodeError` if a required setting is missing, without which tokens meant for other
    ///   services would be accepted.
    init(_ values: MechanismValues, _ jaas: ListenerJAAS, listener: String) throws(NodeError) {
        func text(_ key: ConfigKey<String>) -> String? {
            let text = values.text(key)
            return text?.isEmpty == true ? nil : text
        }
        let jwks = ConfigKey.saslOauthbearerJwksEndpointURL
        guard let url = text(jwks) else {
            throw NodeError(
                "the listener \(listener) enables OAUTHBEARER but has no keys to verify tokens: "
                    + "set \(jwks) to the identity provider's JWKS URL, such as "
                    + "https://…/jwks.json or file:///…")
        }
        do throws(SaslSettingError) { keys = try KeySource(url, key: jwks.name, jaas) } catch {
            throw NodeError("the listener \(listener) cannot load signing keys: \(error)")
        }
        let expected = "sasl.oauthbearer.expected."
        let allowed = "sasl.oauthbearer.allow.unverified."
        let audiences = UTF8Set(values.list(.saslOauthbearerExpectedAudience))
        guard !audiences.isEmpty || values.flag(.saslOauthbearerAllowUnverifiedAudience) else {
            throw NodeError(
                "\(expected)audience is empty, so tokens issued for other services would be "
                    + "accepted. Set it to this cluster's audience at the identity provider, or "
                    + "set \(allowed)audience=true")
        }
        self.audiences = audiences.isEmpty ? nil : audiences
        issuer = text(.saslOauthbearerExpectedIssuer).map { UTF8Key($0) }
        guard issuer != nil || values.flag(.saslOauthbearerAllowUnverifiedIssuer) else {
            throw NodeError(
                "\(expected)issuer is not set, so tokens of any issuer that shares the signing "
                    + "keys would be accepted. Set it to the provider's iss claim, or set "
                    + "\(allowed)issuer=true")
        }
        userClaim = text(.saslOauthbearerSubClaimName) ?? "sub"
        scopeClaim = text(.saslOauthbearerScopeClaimName) ?? "scope"
        clockSkewSeconds = values.number(.saslOauthbearerClockSkewSeconds)
        func duration(_ key: ConfigKey<Int64>) -> Duration {
            let value = values.number(key)
            let limits = Schedule.limits
            return .milliseconds(min(max(value, limits.lowerBound), limits.upperBound))
        }
        schedule = Schedule(
            refresh: duration(.saslOauthbearerJwksEndpointRefreshMs),
            backoff: duration(.saslOauthbearerJwksEndpointRetryBackoffMs),
            maxBackoff: duration(.saslOauthbearerJwksEndpointRetryBackoffMaxMs))
    }
}

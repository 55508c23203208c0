/// A SASL mechanism that a server supports. The raw values are those of `sasl.enabled.mechanisms`.
public enum SaslServerMechanism: String, Sendable, CaseIterable {
    case scramSHA512 = "SCRAM-SHA-512"
    case scramSHA256 = "SCRAM-SHA-256"
    case gssapi = "GSSAPI"
    case oauthBearer = "OAUTHBEARER"
    case plain = "PLAIN"

    /// The name of Java's login module for it, without its package.
    public var loginModule: String {
        switch self {
        case .plain: "PlainLoginModule"
        case .scramSHA256, .scramSHA512: "ScramLoginModule"
        case .oauthBearer: "OAuthBearerLoginModule"
        case .gssapi: "Krb5LoginModule"
        }
    }
}

extension SaslMechanism {
    /// The name of Java's login module for it, without its package.
    public var loginModule: String { serverMechanism.loginModule }

    /// The corresponding server-side mechanism.
    public var serverMechanism: SaslServerMechanism {
        switch self {
        case .plain: .plain
        case .scramSHA256: .scramSHA256
        case .scramSHA512: .scramSHA512
        case .oauthBearer: .oauthBearer
        case .gssapi: .gssapi
        }
    }
}

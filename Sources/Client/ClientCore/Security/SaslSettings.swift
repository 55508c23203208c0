public import KafkaSASL

/// A client's SASL mechanism (`sasl.mechanism`) and its credentials.
public enum SaslSettings: Sendable {
    case plain(username: String, password: Secret)
    case scram(ScramHash, username: String, password: Secret)
    case oauthBearer(OAuthTokenSource)
    /// Kerberos, a delegation token, or credentials that properties locate in a JAAS file or at an
    /// identity provider.
    case configured(SaslConfiguration)

    public var mechanism: SaslMechanism {
        switch self {
        case .plain: .plain
        case .scram(.sha256, _, _): .scramSHA256
        case .scram(.sha512, _, _): .scramSHA512
        case .oauthBearer: .oauthBearer
        case .configured(let configuration): configuration.mechanism
        }
    }
}

/// A provider of OAuth tokens. It is called before each authentication and re-authentication
/// (KIP-368), and may return the same token for as long as that is valid.
public struct OAuthTokenSource: Sendable {
    /// The callback that receives the token or an error.
    public typealias Answer = @Sendable (Result<OAuthToken, ClientError>) -> Void

    /// Requests a token. It must not block, and must call the callback exactly once, on any thread.
    public let ask: @Sendable (@escaping Answer) -> Void

    public init(_ ask: @escaping @Sendable (@escaping Answer) -> Void) { self.ask = ask }
}

/// The reason why a connection could not be secured.
public enum SecurityFailure: Error, Equatable, Sendable {
    /// The broker's certificate is not signed by a trusted authority, or has expired.
    case untrustedCertificate(String)
    /// The broker's certificate does not match its host name.
    case wrongHostName(String)
    /// The TLS handshake failed, for example because the peer does not use TLS, there is no common
    /// version, or a client certificate is missing.
    case tls(String)
    /// The broker failed to prove that it knows the password, or sent an invalid challenge.
    case brokerNotProven(String)
    /// There are no credentials, or they cannot be sent.
    case noCredentials(String)
}

extension SecurityFailure: CustomStringConvertible {
    public var description: String {
        switch self {
        case .untrustedCertificate(let reason): "the broker's certificate is not trusted: \(reason)"
        case .wrongHostName(let reason):
            "the broker's certificate does not match its host name: \(reason)"
        case .tls(let reason): "TLS: \(reason)"
        case .brokerNotProven(let reason): reason
        case .noCredentials(let reason): "no usable SASL credentials: \(reason)"
        }
    }
}

extension ClientError {
    /// Converts a SASL failure to a client error.
    package init(_ error: SaslError) {
        self =
            switch error {
            case .refused(let reason): .broker(.saslAuthenticationFailed, message: reason)
            case .unusableCredentials(let reason): .security(.noCredentials(reason))
            case .unacceptableChallenge, .serverNotProven:
                .security(.brokerNotProven("\(error)"))
            }
    }
}

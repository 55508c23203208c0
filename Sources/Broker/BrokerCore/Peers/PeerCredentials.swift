public import KafkaSecurity

/// The credentials with which this node authenticates to other nodes.
public struct PeerCredentials: Sendable {
    public var mechanism: SaslMechanism
    public var username: String
    public var password: Secret

    public init(_ mechanism: SaslMechanism, username: String, password: Secret) {
        self.mechanism = mechanism
        self.username = username
        self.password = password
    }

    /// - Returns: `nil` for a mechanism that takes no password.
    func credentials(_ nonces: inout Nonces) -> SaslCredentials? {
        switch mechanism {
        case .plain: .plain(username: username, password: password)
        case .scramSHA256:
            .scram(.sha256, username: username, password: password, nonce: nonces.next())
        case .scramSHA512:
            .scram(.sha512, username: username, password: password, nonce: nonces.next())
        case .oauthBearer: nil
        }
    }
}

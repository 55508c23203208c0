public import KafkaSecurity

/// The credentials with which this node authenticates to other nodes.
public enum PeerCredentials: Sendable {
    case plain(username: String, password: Secret)
    case scram(ScramHash, username: String, password: Secret)
    /// Tokens or tickets, which the shell obtains before each authentication.
    case fetched(CredentialSource)
}

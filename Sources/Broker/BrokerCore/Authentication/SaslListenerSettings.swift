import ClusterController
public import KafkaSecurity
import KafkaText

/// A node's SASL authentication settings.
public struct SaslListenerSettings: Sendable {
    /// The rules of each SASL listener, by listener name.
    public var listeners: [String: SaslRules] = [:]
    /// Random bytes, unique to one event loop, from which the nonces in its SASL challenges are
    /// derived.
    public var secret: [UInt8] = []

    /// Creates settings without SASL listeners.
    public init() {}
}

/// The SASL authentication rules of one listener.
public struct SaslRules: Sendable {
    /// `sasl.enabled.mechanisms`
    public var mechanisms: [SaslServerMechanism]
    /// The PLAIN users' passwords, from the `user_…` options of `sasl.jaas.config`.
    public var passwords = UTF8Dictionary<Secret>()
    /// `connections.max.reauth.ms`: the time after which a session expires unless the client
    /// re-authenticates; 0 for never.
    public var sessionMs: [SaslServerMechanism: Int64] = [:]
    /// `connection.failed.authentication.delay.ms`: the delay before the response to a failed
    /// authentication.
    public var failureDelayMs: Int64 = 100
    /// The time allowed for authentication, measured from when the client connects.
    public var timeoutMs: Int64 = 30_000

    /// - Parameter mechanisms: the enabled mechanisms.
    public init(mechanisms: [SaslServerMechanism]) { self.mechanisms = mechanisms }
}

extension SaslRules {
    /// Returns the session lifetime in ms, or 0 for unlimited: the time until the credential
    /// expires or re-authentication is due.
    func sessionMs(of client: AuthenticatedClient, by mechanism: SaslServerMechanism, now: Int64)
        -> Int64
    {
        let limit = sessionMs[mechanism] ?? 0
        guard let end = client.expiresAt else { return limit }
        // A credential that has just expired gets a minimal session, so the client must present a
        // new one.
        let left = max(1, end - now)
        return limit > 0 ? min(limit, left) : left
    }
}

/// The accounts of one listener. PLAIN users are in the configuration; SCRAM users and delegation
/// tokens are in the metadata.
struct ClusterAccounts: SaslAccounts {
    let rules: SaslRules
    let controller: Controller
    let now: Int64
    private var image: MetadataImage { controller.image }

    init(_ rules: SaslRules, _ controller: Controller, now: Int64) {
        self.rules = rules
        self.controller = controller
        self.now = now
    }

    func password(of user: String) -> Secret? { rules.passwords[user] }

    func credential(of user: String, _ hash: ScramHash) -> ScramCredential? {
        image.security.scram[ScramCredentialKey(user: user, hash)]?.credential
    }

    func credential(
        ofToken id: String, _ hash: ScramHash
    ) -> (credential: ScramCredential, owner: AuthenticatedClient)? {
        guard let settings = controller.settings.delegationTokens,
            let token = image.security.delegationTokens[UTF8Key(id)], !token.isOver(now),
            let owner = Principal(token.owner)
        else { return nil }
        var client = AuthenticatedClient(owner)
        client.isByToken = true
        client.expiresAt = token.expirationTimestamp
        return (settings.credential(ofToken: id, hash), client)
    }
}

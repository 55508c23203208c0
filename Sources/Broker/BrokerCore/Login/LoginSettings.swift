import ClusterController
public import KafkaSecurity
import KafkaText

/// Who has to log in where, as a node's configuration has it.
public struct LoginSettings: Sendable {
    /// By name: the listeners whose clients log in with SASL.
    public var listeners: [String: LoginRules] = [:]
    /// Random bytes of one event loop alone, which its challenges are made of.
    public var secret: [UInt8] = []

    /// Nobody logs in.
    public init() {}
}

/// How clients of one listener log in.
public struct LoginRules: Sendable {
    /// `sasl.enabled.mechanisms`
    public var mechanisms: [LoginMechanism]
    /// Users of PLAIN, from the `user_…` options of `sasl.jaas.config`.
    public var passwords = UTF8Dictionary<Secret>()
    /// `connections.max.reauth.ms`: when a session ends unless the client logs in again; 0 never.
    public var sessionMs: [LoginMechanism: Int64] = [:]
    /// `connection.failed.authentication.delay.ms`: how long who is refused waits for the answer.
    public var refusalDelayMs: Int64 = 100
    /// How long a client may take to log in, from its connection on.
    public var timeoutMs: Int64 = 30_000

    /// - Parameter mechanisms: those on offer.
    public init(mechanisms: [LoginMechanism]) { self.mechanisms = mechanisms }
}

extension LoginRules {
    /// How long a session lasts in ms, 0 for ever: until what the client has shown ends, or it is
    /// to show it again.
    func sessionMs(of client: LoggedIn, by mechanism: LoginMechanism, now: Int64) -> Int64 {
        let limit = sessionMs[mechanism] ?? 0
        guard let end = client.expiresAt else { return limit }
        // Of one that has just ended nothing is left but to show another.
        let left = max(1, end - now)
        return limit > 0 ? min(limit, left) : left
    }
}

/// The users of one listener: those of PLAIN are in the configuration, those of SCRAM and
/// delegation tokens in the metadata.
struct LoginAccounts: SaslAccounts {
    let rules: LoginRules
    let controller: Controller
    let now: Int64
    private var image: MetadataImage { controller.image }

    init(_ rules: LoginRules, _ controller: Controller, now: Int64) {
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
    ) -> (credential: ScramCredential, owner: LoggedIn)? {
        guard let settings = controller.settings.delegationTokens,
            let token = image.security.delegationTokens[UTF8Key(id)], !token.isOver(now),
            let owner = Principal(token.owner)
        else { return nil }
        var client = LoggedIn(owner)
        client.isByToken = true
        client.expiresAt = token.expirationTimestamp
        return (settings.credential(ofToken: id, hash), client)
    }
}

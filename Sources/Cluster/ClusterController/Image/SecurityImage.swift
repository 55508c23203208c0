import KafkaProtocol
public import KafkaSecurity
import KafkaText
import KafkaWire

/// Names one SCRAM credential: a user has at most one for each mechanism.
public struct ScramCredentialKey: Hashable, Comparable, Sendable {
    @ComparedByBytes public var user: String
    /// 1 SCRAM-SHA-256, 2 SCRAM-SHA-512.
    public var mechanism: Int8

    /// The credential of `user` for `mechanism`.
    public init(user: String, mechanism: Int8) {
        self.user = user
        self.mechanism = mechanism
    }

    /// The credential of `user` for the mechanism with that hash.
    public init(user: String, _ hash: ScramHash) {
        self.init(user: user, mechanism: hash == .sha256 ? 1 : 2)
    }

    /// The hash of its mechanism; `nil` for one that Kafka does not have.
    public var hash: ScramHash? {
        switch mechanism {
        case 1: .sha256
        case 2: .sha512
        default: nil
        }
    }

    public static func < (a: ScramCredentialKey, b: ScramCredentialKey) -> Bool {
        (a.mechanism, UTF8Key(a.user)) < (b.mechanism, UTF8Key(b.user))
    }
}

extension UserScramCredentialRecord {
    /// The record that keeps what checks a user's password.
    public init(user: String, _ hash: ScramHash, _ credential: ScramCredential) {
        self.init(
            name: user, mechanism: ScramCredentialKey(user: user, hash).mechanism,
            salt: credential.salt, storedKey: credential.storedKey,
            serverKey: credential.serverKey, iterations: Int32(credential.iterations))
    }

    /// What checks the password.
    public var credential: ScramCredential {
        ScramCredential(
            salt: salt, iterations: Int(iterations), storedKey: storedKey, serverKey: serverKey)
    }
}

/// ACLs, SCRAM credentials and delegation tokens, kept as the records that brought them.
public struct SecurityImage: Equatable, Sendable {
    public internal(set) var acls = ShardedMap<KafkaUUID, AccessControlEntryRecord>()
    public internal(set) var scram = ShardedMap<ScramCredentialKey, UserScramCredentialRecord>()
    /// By token id.
    public internal(set) var delegationTokens = ShardedMap<UTF8Key, DelegationTokenRecord>()

    /// None of them.
    init() {}

    mutating func apply(_ record: AccessControlEntryRecord) { acls[record.id] = record }

    mutating func apply(_ record: RemoveAccessControlEntryRecord) throws(ReplayError) {
        guard acls[record.id] != nil else { throw .inconsistent("no ACL with id \(record.id)") }
        acls[record.id] = nil
    }

    mutating func apply(_ record: UserScramCredentialRecord) {
        scram[ScramCredentialKey(user: record.name, mechanism: record.mechanism)] = record
    }

    mutating func apply(_ record: RemoveUserScramCredentialRecord) throws(ReplayError) {
        let key = ScramCredentialKey(user: record.name, mechanism: record.mechanism)
        if scram[key] != nil {
            scram[key] = nil
            return
        }
        guard record.name.mayHaveEquivalentSpelling else {
            throw .inconsistent("no SCRAM credential of user \(record.name)")
        }
        // Martlet 0.1.0 removed a credential under any canonically equivalent name, which `==`
        // matches. There may be none left: its snapshots hold only one of the spellings.
        for other in scram.sortedKeys
        where other.mechanism == key.mechanism && other.user == key.user {
            scram[other] = nil
        }
    }

    mutating func apply(_ record: DelegationTokenRecord) {
        delegationTokens[UTF8Key(record.tokenID)] = record
    }

    mutating func apply(_ record: RemoveDelegationTokenRecord) {
        delegationTokens[UTF8Key(record.tokenID)] = nil
    }
}

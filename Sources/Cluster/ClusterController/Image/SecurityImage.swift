import KafkaProtocol
public import KafkaSecurity
import KafkaText
import KafkaWire

/// Identifies a SCRAM credential. A user has at most one per mechanism.
public struct ScramCredentialKey: Hashable, Comparable, Sendable {
    @ComparedByBytes public var user: String
    /// The SCRAM mechanism code: 1 for SCRAM-SHA-256, 2 for SCRAM-SHA-512.
    public var mechanism: Int8

    public init(user: String, mechanism: Int8) {
        self.user = user
        self.mechanism = mechanism
    }

    /// Creates the key for `user` and the mechanism that uses `hash`.
    public init(user: String, _ hash: ScramHash) {
        self.init(user: user, mechanism: hash == .sha256 ? 1 : 2)
    }

    /// The mechanism's hash function, or `nil` if Kafka does not define the mechanism.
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
    /// Creates the record that stores a user's SCRAM credential.
    public init(user: String, _ hash: ScramHash, _ credential: ScramCredential) {
        self.init(
            name: user, mechanism: ScramCredentialKey(user: user, hash).mechanism,
            salt: credential.salt, storedKey: credential.storedKey,
            serverKey: credential.serverKey, iterations: Int32(credential.iterations))
    }

    /// The credential that verifies the user's password.
    public var credential: ScramCredential {
        ScramCredential(
            salt: salt, iterations: Int(iterations), storedKey: storedKey, serverKey: serverKey)
    }
}

/// ACLs, SCRAM credentials and delegation tokens, stored as their metadata records.
public struct SecurityImage: Equatable, Sendable {
    public internal(set) var acls = SortedMap<KafkaUUID, AccessControlEntryRecord>()
    public internal(set) var scram = SortedMap<ScramCredentialKey, UserScramCredentialRecord>()
    /// The delegation tokens, by token id.
    public internal(set) var delegationTokens = SortedMap<UTF8Key, DelegationTokenRecord>()

    mutating func apply(_ record: AccessControlEntryRecord) { acls[record.id] = record }

    mutating func apply(_ record: RemoveAccessControlEntryRecord) throws(ReplayError) {
        guard acls[record.id] != nil else {
            throw .inconsistent("cannot remove ACL \(record.id), which does not exist")
        }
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
            throw .inconsistent(
                "cannot remove a SCRAM credential of user \(record.name) that does not exist")
        }
        // Remove the credential under every Unicode-equivalent user name (`==` matches them), as
        // Martlet 0.1.0 did. There may be none: its snapshots hold only one of the spellings.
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

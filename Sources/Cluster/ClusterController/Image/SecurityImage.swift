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
    private var indexedACLs = ReplayOnly(value: ACLIndex())
    private var tokenHolders = ReplayOnly(value: SortedMap<TokenHolder, DelegationTokenRecord>())
    /// `nil` until `indexTokens` is called.
    private var tokenIndex = ReplayOnly<TokenIndex?>(value: nil)

    /// The ACLs whose codes this version knows, by resource and by principal.
    var aclIndex: ACLIndex { indexedACLs.value }

    /// Builds the index of the tokens by HMAC, unless it exists. Replay then maintains it.
    mutating func indexTokens(_ settings: DelegationTokenSettings) {
        guard tokenIndex.value == nil else { return }
        var index = TokenIndex(settings)
        for token in delegationTokens.values { index.set(token.tokenID, exists: true) }
        tokenIndex.value = index
    }

    /// Returns the tokens that may have the HMAC `code`: all of them without `indexTokens`.
    func tokens(mayHaveCode code: [UInt8]) -> [DelegationTokenRecord] {
        tokenIndex.value?.candidates(for: code).compactMap { delegationTokens[$0] }
            ?? Array(delegationTokens.values)
    }

    /// Returns the first `limit` tokens that a principal owns, has requested or may renew.
    func tokens(of principal: String, limit: Int = .max) -> [DelegationTokenRecord] {
        var found: [DelegationTokenRecord] = []
        let first = TokenHolder(principal: UTF8Key(principal), tokenID: UTF8Key(""))
        tokenHolders.value.scan(from: first) { holder, token in
            guard holder.principal == first.principal, found.count < limit else { return false }
            found.append(token)
            return true
        }
        return found
    }

    mutating func apply(_ record: AccessControlEntryRecord) {
        if let replaced = acls[record.id]?.acl { indexedACLs.value.remove(replaced, id: record.id) }
        acls[record.id] = record
        if let acl = record.acl { indexedACLs.value.insert(acl, id: record.id) }
    }

    mutating func apply(_ record: RemoveAccessControlEntryRecord) throws(ReplayError) {
        guard let removed = acls[record.id] else {
            throw .inconsistent("cannot remove ACL \(record.id), which does not exist")
        }
        acls[record.id] = nil
        if let acl = removed.acl { indexedACLs.value.remove(acl, id: record.id) }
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

    mutating func apply(_ record: DelegationTokenRecord) { setToken(record.tokenID, to: record) }

    mutating func apply(_ record: RemoveDelegationTokenRecord) { setToken(record.tokenID, to: nil) }

    private mutating func setToken(_ id: String, to token: DelegationTokenRecord?) {
        for holder in delegationTokens[UTF8Key(id)]?.holders ?? [] {
            tokenHolders.value[holder] = nil
        }
        for holder in token?.holders ?? [] { tokenHolders.value[holder] = token }
        delegationTokens[UTF8Key(id)] = token
        tokenIndex.value?.set(id, exists: token != nil)
    }
}

/// A principal that owns, has requested or may renew a delegation token.
private struct TokenHolder: Comparable, Sendable {
    let principal: UTF8Key
    let tokenID: UTF8Key

    static func < (a: TokenHolder, b: TokenHolder) -> Bool {
        (a.principal, a.tokenID) < (b.principal, b.tokenID)
    }
}

extension DelegationTokenRecord {
    fileprivate var holders: [TokenHolder] {
        ([owner, requester] + renewers).map {
            TokenHolder(principal: UTF8Key($0), tokenID: UTF8Key(tokenID))
        }
    }
}

/// The ids of the delegation tokens, by the first 8 of the 64 bytes of their HMACs. The time of a
/// lookup reveals nothing about the other bytes, which the caller must compare in constant time.
private struct TokenIndex: Sendable {
    private let settings: DelegationTokenSettings
    private var ids = SortedMap<UInt64, [UTF8Key]>()

    init(_ settings: DelegationTokenSettings) { self.settings = settings }

    func candidates(for code: [UInt8]) -> [UTF8Key] { ids[Self.key(of: code)] ?? [] }

    mutating func set(_ id: String, exists: Bool) {
        let key = Self.key(of: settings.code(ofToken: id))
        let kept = (ids[key] ?? []).filter { $0 != UTF8Key(id) } + (exists ? [UTF8Key(id)] : [])
        ids[key] = kept.isEmpty ? nil : kept
    }

    private static func key(of code: [UInt8]) -> UInt64 {
        code.prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }
}

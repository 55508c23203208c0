import KafkaProtocol
import KafkaText
public import KafkaWire

/// A partition as share requests name it.
public struct TopicIDPartition: Hashable, Sendable {
    /// The topic's id.
    public let topicID: KafkaUUID
    /// The partition's index.
    public let partition: Int32

    /// Creates a name.
    public init(_ topicID: KafkaUUID, _ partition: Int32) {
        self.topicID = topicID
        self.partition = partition
    }
}

/// The share sessions of one node. A session belongs to a group and a member id, and lasts until
/// the member closes it or its connection closes. Sessions are never evicted.
public struct ShareSessions {
    /// The group and the member id of a session, compared by their bytes.
    public struct Key: Hashable, Sendable {
        private let groupKey: UTF8Key
        private let memberKey: UTF8Key

        /// Creates a key.
        public init(group: String, member: String) {
            groupKey = UTF8Key(group)
            memberKey = UTF8Key(member)
        }

        /// The group id.
        public var group: String { groupKey.string }
    }

    /// A partition of a session.
    public struct Entry: Equatable, Sendable {
        /// The partition.
        public let id: TopicIDPartition
        /// Whether the topic existed when the partition was added.
        public let wasKnown: Bool
        /// Whether the next response lists the partition even if it has no records and no error.
        public fileprivate(set) var mustReport = true

        /// Creates an entry for a partition that a request names.
        public init(_ id: TopicIDPartition, wasKnown: Bool) {
            self.id = id
            self.wasKnown = wasKnown
        }
    }

    /// The state of a session after a request.
    public struct Step: Equatable, Sendable {
        /// The owner of the session's locks. It is kept when the session is replaced.
        public let member: ShareMemberID
        /// The partitions to fetch from. Their order rotates, so that none starves.
        public var partitions: [Entry] = []
        /// The partitions that the request removed from the session.
        public var removed: [TopicIDPartition] = []
    }

    private final class Session {
        let member: ShareMemberID
        /// The event loop and the number of the connection that opened the session.
        let connection: (loop: Int32, id: UInt64)
        var epoch: Int32 = 1
        var entries: [Entry] = []
        var ids: Set<TopicIDPartition> = []
        var fetchCount = 0

        init(member: ShareMemberID, connection: (loop: Int32, id: UInt64)) {
            self.member = member
            self.connection = connection
        }

        func add(_ named: [Entry]) {
            for entry in named where ids.insert(entry.id).inserted { entries.append(entry) }
        }

        func takePartitions() -> [Entry] {
            let first = entries.isEmpty ? 0 : fetchCount % entries.count
            let rotated = Array(entries[first...]) + entries[..<first]
            fetchCount += 1
            for index in entries.indices { entries[index].mustReport = false }
            return rotated
        }
    }

    /// The maximum number of partitions in a session.
    public static let maxPartitions = 10_000

    private let capacity: Int
    private var sessions: [Key: Session] = [:]
    private var lastMember: ShareMemberID = 0
    /// The number of sessions that ended because their connection closed.
    public private(set) var disconnectedCount = 0

    /// - Parameter capacity: `group.share.max.share.sessions`
    public init(capacity: Int) { self.capacity = capacity }

    /// The number of sessions.
    public var count: Int { sessions.count }
    /// The number of partitions in all sessions.
    public var partitionCount: Int { sessions.values.reduce(0) { $0 + $1.entries.count } }

    /// Opens or replaces a session, for a ShareFetch request with epoch 0.
    ///
    /// - Throws: SHARE_SESSION_LIMIT_REACHED, or INVALID_REQUEST for too many partitions.
    public mutating func open(
        _ key: Key, partitions: [Entry], loop: Int32, connection: UInt64
    ) throws(ShareError) -> Step {
        let old = sessions[key]
        guard old != nil || sessions.count < capacity else {
            throw ShareError(
                .shareSessionLimitReached,
                "The broker has \(capacity) share sessions. Raise group.share.max.share.sessions.")
        }
        try Self.check(partitionCount: partitions.count)
        if old == nil { lastMember += 1 }
        let session = Session(member: old?.member ?? lastMember, connection: (loop, connection))
        session.add(partitions)
        sessions[key] = session
        return Step(
            member: session.member, partitions: session.takePartitions(),
            removed: (old?.entries ?? []).map(\.id).filter { !session.ids.contains($0) })
    }

    /// Continues a session with a ShareFetch request. An error leaves the session unchanged.
    ///
    /// - Throws: SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH, or INVALID_REQUEST for too
    ///   many partitions.
    public mutating func fetch(
        _ key: Key, epoch: Int32, adding: [Entry], forgetting: [TopicIDPartition]
    ) throws(ShareError) -> Step {
        let session = try find(key, epoch: epoch)
        guard epoch != -1 else { return Step(member: session.member) }
        let added = adding.filter { !session.ids.contains($0.id) }
        try Self.check(partitionCount: session.entries.count + added.count)
        session.epoch = epoch == .max ? 1 : epoch + 1
        session.add(added)
        let removed = forgetting.filter { session.ids.remove($0) != nil }
        if !removed.isEmpty {
            let ids = session.ids
            session.entries.removeAll { !ids.contains($0.id) }
        }
        return Step(member: session.member, partitions: session.takePartitions(), removed: removed)
    }

    /// Continues a session with a ShareAcknowledge request. Returns the owner of its locks.
    ///
    /// - Throws: SHARE_SESSION_NOT_FOUND or INVALID_SHARE_SESSION_EPOCH.
    public mutating func acknowledge(_ key: Key, epoch: Int32) throws(ShareError) -> ShareMemberID {
        guard epoch != 0 else {
            throw ShareError(
                .invalidShareSessionEpoch, "Only a ShareFetch request can open a share session.")
        }
        let session = try find(key, epoch: epoch)
        if epoch != -1 { session.epoch = epoch == .max ? 1 : epoch + 1 }
        return session.member
    }

    private func find(_ key: Key, epoch: Int32) throws(ShareError) -> Session {
        guard let session = sessions[key] else { throw ShareError(.shareSessionNotFound) }
        guard epoch == session.epoch || epoch == -1 else {
            throw ShareError(
                .invalidShareSessionEpoch, "Expected session epoch \(session.epoch), got \(epoch).")
        }
        return session
    }

    private static func check(partitionCount: Int) throws(ShareError) {
        guard partitionCount > maxPartitions else { return }
        throw ShareError(
            .invalidRequest,
            "A share session can have at most \(maxPartitions) partitions, not \(partitionCount).")
    }

    /// Returns whether the session of `member` is open and includes a partition.
    public func includes(_ id: TopicIDPartition, _ key: Key, member: ShareMemberID) -> Bool {
        sessions[key].map { $0.member == member && $0.ids.contains(id) } ?? false
    }

    /// Returns whether a session is open and belongs to the given connection.
    public func isOpen(_ key: Key, loop: Int32, connection: UInt64) -> Bool {
        sessions[key].map { $0.connection == (loop, connection) } ?? false
    }

    /// Makes the next response list partitions, so that the client sees that their errors ended.
    public mutating func reportAgain(_ ids: Set<TopicIDPartition>, _ key: Key) {
        guard let session = sessions[key] else { return }
        for index in session.entries.indices where ids.contains(session.entries[index].id) {
            session.entries[index].mustReport = true
        }
    }

    /// Closes the session of `member`, if it is still open.
    public mutating func close(_ key: Key, member: ShareMemberID) {
        if sessions[key]?.member == member { sessions[key] = nil }
    }

    /// Closes a session whose connection has closed, unless another connection has replaced it.
    /// Returns the member whose records must be released.
    public mutating func disconnect(_ key: Key, loop: Int32, connection: UInt64) -> ShareMemberID? {
        guard isOpen(key, loop: loop, connection: connection) else { return nil }
        disconnectedCount += 1
        return sessions.removeValue(forKey: key)?.member
    }
}

import KafkaProtocol
import KafkaText
import KafkaWire

/// The fetch parameters of one partition, as cached in a fetch session (KIP-227).
public struct FetchInterest: Equatable, Sendable {
    public var topicID: KafkaUUID
    /// The topic's name as the client sent it (versions before 13), empty otherwise.
    @ComparedByBytes public var topic: String
    public var partition: Int32
    public var fetchOffset: Offset
    /// The maximum number of bytes to return for this partition.
    public var maxBytes: Int32
    /// The client's current leader epoch, or -1 if unknown.
    public var currentLeaderEpoch: LeaderEpoch
    /// The epoch of the client's last record, or -1 if not provided.
    public var lastFetchedEpoch: LeaderEpoch
    /// The follower's log start offset, or -1 for consumers.
    public var logStartOffset: Offset
    /// The values last sent to the client. An incremental response may omit the partition if they
    /// are unchanged.
    public var reportedHighWatermark: Offset = Offset(-1)
    public var reportedLogStartOffset: Offset = Offset(-1)
    /// Whether the last response for this partition was an error. If so, the next response always
    /// includes the partition.
    public var reportedError = false

    public init(
        topicID: KafkaUUID, topic: String, partition: Int32, fetchOffset: Offset, maxBytes: Int32,
        currentLeaderEpoch: LeaderEpoch, lastFetchedEpoch: LeaderEpoch,
        logStartOffset: Offset = Offset(-1)
    ) {
        self.topicID = topicID
        self.topic = topic
        self.partition = partition
        self.fetchOffset = fetchOffset
        self.maxBytes = maxBytes
        self.currentLeaderEpoch = currentLeaderEpoch
        self.lastFetchedEpoch = lastFetchedEpoch
        self.logStartOffset = logStartOffset
    }

    /// Identifies a partition within a session.
    public struct Key: Hashable, Sendable {
        public var topicID: KafkaUUID
        @ComparedByBytes public var topic: String
        public var partition: Int32
        public init(topicID: KafkaUUID, topic: String, partition: Int32) {
            self.topicID = topicID
            self.topic = topic
            self.partition = partition
        }

        public func hash(into hasher: inout Hasher) {
            if topic.isEmpty { hasher.combine(topicID) } else { hasher.combine(_topic) }
            hasher.combine(partition)
        }
    }
    public var key: Key { Key(topicID: topicID, topic: topic, partition: partition) }
}

/// An incremental fetch session: the partitions that a client fetches, in serving order.
///
/// The order is a linked list through `slots`, so the cost of a request and its response depends
/// only on the partitions that they name. A session is confined to one event loop.
public final class FetchSession {
    public let id: Int32
    /// The epoch that the next request must carry.
    public var nextEpoch: Int32 = 1
    public fileprivate(set) var lastUsed: Int64
    /// Whether the client identifies topics by id (version 13 and later). A session never mixes ids
    /// and names.
    public let usesTopicIDs: Bool
    /// Whether the session is a follower's, which may evict a consumer's from a full cache.
    fileprivate var isPrivileged = false
    private var slots: [Slot] = []
    private var places: [FetchInterest.Key: Place] = [:]
    /// The indexes in `slots` that removed partitions have left free for reuse.
    private var free: [Place] = []
    private var first: Place?
    private var last: Place?
    private var turns = 0

    private struct Slot {
        var interest: FetchInterest
        var previous: Place?
        var next: Place?
        /// A sequence number that increases along the serving order, or 0 while the slot is free.
        var turn = 0
    }

    /// The position of a partition in the session, valid until the client removes the partition.
    public struct Place: Equatable, Sendable {
        /// The zero-based slot index, which is less than the session's peak partition count.
        public let slot: Int
    }

    init(id: Int32, usesTopicIDs: Bool, now: Int64) {
        self.id = id
        self.usesTopicIDs = usesTopicIDs
        self.lastUsed = now
    }

    /// Returns a temporary session that holds the partitions of a sessionless request.
    public static func sessionless(
        _ interests: [FetchInterest], usesTopicIDs: Bool
    ) -> FetchSession {
        let session = FetchSession(id: 0, usesTopicIDs: usesTopicIDs, now: 0)
        session.slots.reserveCapacity(interests.count)
        session.places.reserveCapacity(interests.count)
        session.update(with: interests, forgetting: [])
        return session
    }

    public var isEmpty: Bool { first == nil }
    /// The number of partitions in the fetch session.
    public var count: Int { places.count }

    /// The positions of the partitions, in serving order.
    public var inOrder: [Place] {
        var all = [Place]()
        var next = first
        all.reserveCapacity(count)
        while let place = next {
            all.append(place)
            next = slots[place.slot].next
        }
        return all
    }

    /// Returns whether `one` precedes `other` in the serving order.
    public func isServedBefore(_ one: Place, _ other: Place) -> Bool {
        slots[one.slot].turn < slots[other.slot].turn
    }

    /// Returns the position of a partition, or `nil` if it is not in the session.
    public func place(of key: FetchInterest.Key) -> Place? { places[key] }

    /// Returns whether the slot at `place` holds a partition.
    public func has(_ place: Place) -> Bool { slots[place.slot].turn > 0 }

    public subscript(_ place: Place) -> FetchInterest { slots[place.slot].interest }

    /// Returns only the partition's number, which is cheaper.
    package func partition(at place: Place) -> Int32 { slots[place.slot].interest.partition }

    /// Returns whether two partitions belong to the same topic.
    public func isOneTopic(_ one: Place, _ other: Place) -> Bool {
        slots[one.slot].interest.topicID == slots[other.slot].interest.topicID
            && slots[one.slot].interest.topic.hasSameBytes(as: slots[other.slot].interest.topic)
    }

    /// Adds or updates the partitions that a request names, and removes its forgotten partitions.
    ///
    /// A partition that is named again is sent in full again, because the client may have discarded
    /// an earlier response, as a follower does after an epoch change.
    public func update(with added: [FetchInterest], forgetting: [FetchInterest.Key]) {
        for interest in added { put(interest, at: &places[interest.key]) }
        for key in forgetting {
            guard let place = places.removeValue(forKey: key) else { continue }
            unlink(place)
            free.append(place)
        }
    }

    /// Records the values last sent to the client for a partition.
    public func told(
        _ place: Place, highWatermark: Offset, logStartOffset: Offset, error: Bool
    ) {
        slots[place.slot].interest.reportedHighWatermark = highWatermark
        slots[place.slot].interest.reportedLogStartOffset = logStartOffset
        slots[place.slot].interest.reportedError = error
    }

    /// Moves the `served` partitions to the end of the serving order, so that no partition starves
    /// (KIP-227).
    public func moveToBack(_ served: [Place]) {
        for place in served {
            unlink(place)
            link(place)
        }
    }

    private func put(_ interest: FetchInterest, at place: inout Place?) {
        if let place {
            slots[place.slot].interest = interest
            return
        }
        let vacant = allocateSlot(for: interest)
        link(vacant)
        place = vacant
    }

    private func allocateSlot(for interest: FetchInterest) -> Place {
        guard let place = free.popLast() else {
            slots.append(Slot(interest: interest))
            return Place(slot: slots.count - 1)
        }
        slots[place.slot] = Slot(interest: interest)
        return place
    }

    private func link(_ place: Place) {
        slots[place.slot].previous = last
        slots[place.slot].next = nil
        turns += 1
        slots[place.slot].turn = turns
        if let last { slots[last.slot].next = place } else { first = place }
        last = place
    }

    private func unlink(_ place: Place) {
        let slot = slots[place.slot]
        slots[place.slot].turn = 0
        if let previous = slot.previous {
            slots[previous.slot].next = slot.next
        } else {
            first = slot.next
        }
        if let next = slot.next {
            slots[next.slot].previous = slot.previous
        } else {
            last = slot.previous
        }
    }
}

/// The bounded cache of one event loop's fetch sessions (KIP-227). Idle sessions are evicted to
/// make room.
public struct FetchSessionCache {
    /// The maximum number of sessions (`max.incremental.fetch.session.cache.slots`, by default 1000
    /// per broker).
    public let slots: Int
    /// How long a session must be idle before it can be evicted, in milliseconds.
    public static let evictionMs: Int64 = 120_000
    private var sessions: [Int32: FetchSession] = [:]
    /// The number of sessions evicted so far.
    public private(set) var evictions = 0

    public init(slots: Int) { self.slots = slots }

    public var count: Int { sessions.count }

    /// Creates a session, or returns `nil` if the cache is full and no session can be evicted.
    ///
    /// - Parameter isPrivileged: Whether the session is an authorized follower's. It may evict a
    ///   consumer's session that is in use.
    public mutating func create<G: RandomNumberGenerator>(
        usesTopicIDs: Bool, isPrivileged: Bool = false, now: Int64, using generator: inout G
    ) -> FetchSession? {
        if sessions.count >= slots {
            let evictable = sessions.values.filter {
                now - $0.lastUsed > Self.evictionMs || (isPrivileged && !$0.isPrivileged)
            }
            let leastRecentlyUsed = evictable.min { ($0.lastUsed, $0.id) < ($1.lastUsed, $1.id) }
            guard let leastRecentlyUsed else { return nil }
            sessions[leastRecentlyUsed.id] = nil
            evictions += 1
        }
        while true {
            let id = Int32.random(in: 1...Int32.max, using: &generator)
            guard sessions[id] == nil else { continue }
            let session = FetchSession(id: id, usesTopicIDs: usesTopicIDs, now: now)
            session.isPrivileged = isPrivileged
            sessions[id] = session
            return session
        }
    }

    /// Returns the session `id` and increments its epoch, provided that `epoch` is the expected
    /// one.
    public mutating func resume(
        id: Int32, epoch: Int32, usesTopicIDs: Bool, now: Int64
    ) -> Result<FetchSession, KafkaError> {
        guard let session = sessions[id] else { return .failure(.fetchSessionIDNotFound) }
        guard session.nextEpoch == epoch else { return .failure(.invalidFetchSessionEpoch) }
        guard session.usesTopicIDs == usesTopicIDs else {
            return .failure(.fetchSessionTopicIDError)
        }
        session.nextEpoch = epoch == Int32.max ? 1 : epoch + 1
        session.lastUsed = now
        return .success(session)
    }

    /// Removes a fetch session from the cache.
    public mutating func remove(id: Int32) { sessions[id] = nil }
}

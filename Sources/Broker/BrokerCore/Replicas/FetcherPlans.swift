import KafkaWire
import PartitionCells

/// Identifies a fetcher, which is one connection to one leader.
struct FetcherID: Hashable, Comparable, Sendable {
    let leader: BrokerID
    /// The zero-based index among the `num.replica.fetchers` fetchers for the same leader.
    let number: Int32

    /// Whether the id is not a fetcher's, but names a group of partitions that this node leads.
    var isLed: Bool { leader == .none }

    static func < (left: FetcherID, right: FetcherID) -> Bool {
        (left.leader, left.number) < (right.leader, right.number)
    }
}

/// Identifies a partition among those that a fetcher follows.
struct ReplicaKey: Hashable, Sendable {
    let topicID: KafkaUUID
    let partition: Int32

    init(topicID: KafkaUUID, partition: Int32) {
        self.topicID = topicID
        self.partition = partition
    }
    init(_ cell: PartitionCell) {
        self.init(topicID: cell.topicID, partition: cell.topicPartition.partition)
    }

    /// Returns the hash that `Set` and `Dictionary` use. A fetcher needs it many times for a batch.
    func _rawHashValue(seed: Int) -> Int {
        (topicID.low &+ UInt64(truncatingIfNeeded: partition)).quickHash(seed: seed)
    }
}

/// A partition that this node follows, and in which epoch.
struct FollowedPartition: Sendable {
    let cell: PartitionCell
    let epoch: LeaderEpoch
}

/// The partitions that one fetcher follows. Every change produces a new version.
struct FetcherPlan: Sendable {
    fileprivate(set) var version: UInt64 = 0
    fileprivate(set) var partitions: ShardedDictionary<ReplicaKey, FollowedPartition> = [:]
    /// The latest changes, oldest first, and the version after which they are complete.
    fileprivate var changes: [(version: UInt64, key: ReplicaKey)] = []
    fileprivate var changesSince: UInt64 = 0

    /// The maximum number of retained changes. A loop that misses more compares the whole plan.
    static let maxChanges = 128

    /// Returns the partitions that have changed after `version`, or `nil` if they are unknown.
    func changedKeys(since version: UInt64) -> [ReplicaKey]? {
        version < changesSince ? nil : changes.filter { $0.version > version }.map(\.key)
    }

    /// Returns the partitions that a fetcher must drop, and those that it must start or restart.
    ///
    /// - Parameter changed: the only partitions that may differ, if known.
    func difference(
        from fetched: [ReplicaKey: FetchedPartition], among changed: [ReplicaKey]?
    ) -> (gone: [ReplicaKey: FetchedPartition], new: [ReplicaKey: FetchedPartition]) {
        var gone: [ReplicaKey: FetchedPartition] = [:]
        var new: [ReplicaKey: FetchedPartition] = [:]
        for key in changed ?? Array(fetched.keys) where partitions[key] == nil {
            gone[key] = fetched[key]
        }
        for key in changed ?? Array(partitions.keys) {
            guard let wanted = partitions[key] else { continue }
            let known = fetched[key]
            guard known?.cell !== wanted.cell || known?.epoch != wanted.epoch else { continue }
            // A copy from the same leader continues in its next epoch.
            new[key] = FetchedPartition(
                cell: wanted.cell, epoch: wanted.epoch,
                acceptsGapsUntilMs: known?.cell === wanted.cell ? known?.acceptsGapsUntilMs : nil)
        }
        return (gone, new)
    }

    /// Returns the plan without some partitions.
    func omitting(_ keys: Set<ReplicaKey>) -> FetcherPlan {
        var plan = self
        for key in keys { plan.partitions[key] = nil }
        return plan
    }
}

/// The assignment of followed partitions to fetchers, and of led partitions to groups of lag
/// checks; event loops see it through the view.
///
/// A fetcher with no partitions left keeps an empty plan, so that its loop notices the change.
struct FetcherPlans: Sendable {
    private(set) var plans: [FetcherID: FetcherPlan] = [:]
    private var places: ShardedDictionary<ReplicaKey, FetcherID> = [:]
    /// The highest version of any plan.
    private(set) var lastVersion: UInt64 = 0
    /// `num.replica.fetchers`
    private var fetchersPerLeader: Int32

    /// The number of groups of led partitions. A change of leadership makes a loop visit one group.
    private static let ledGroups: Int32 = 64

    init(fetchersPerLeader: Int32 = 1) {
        self.fetchersPerLeader = max(1, fetchersPerLeader)
    }

    /// Returns the fetcher or the group of lag checks that has a partition.
    func fetcher(of key: ReplicaKey) -> FetcherID? { places[key] }

    /// Assigns the partition to one of the fetchers for `leader`, chosen by topic id and partition
    /// number.
    mutating func follow(_ cell: PartitionCell, leader: BrokerID, epoch: LeaderEpoch) {
        guard leader != .none else { return unfollow(ReplicaKey(cell)) }
        assign(cell, leader: leader, among: fetchersPerLeader, epoch: epoch)
    }

    /// Spreads the followed partitions over another number of fetchers for each leader.
    mutating func resize(to count: Int32) {
        guard exchange(&fetchersPerLeader, with: max(1, count)) != fetchersPerLeader else { return }
        for (id, plan) in plans.sorted(by: { $0.key < $1.key }) where !id.isLed {
            for (key, followed) in plan.partitions.sorted(by: {
                ($0.key.topicID, $0.key.partition) < ($1.key.topicID, $1.key.partition)
            }) {
                let cell = followed.cell
                follow(cell, leader: id.leader, epoch: followed.epoch)
                if places[key] != id { cell.locked { _ in cell.fetcherMoveVersion = lastVersion } }
            }
        }
    }

    /// Stops fetching a partition that this node now leads, and has its followers' lag checked.
    mutating func lead(_ cell: PartitionCell, hasFollowers: Bool) {
        guard hasFollowers else { return unfollow(ReplicaKey(cell)) }
        assign(cell, leader: .none, among: Self.ledGroups, epoch: .none)
    }

    private mutating func assign(
        _ cell: PartitionCell, leader: BrokerID, among count: Int32, epoch: LeaderEpoch
    ) {
        let key = ReplicaKey(cell)
        let spread = UInt64(truncatingIfNeeded: key.topicID.low) &+ UInt64(UInt32(key.partition))
        let id = FetcherID(leader: leader, number: Int32(spread % UInt64(count)))
        // Write only on a change, because a write copies the storage that the last view shares.
        if places[key] != id {
            unfollow(key)
            places[key] = id
        }
        if let known = plans[id]?.partitions[key], known.cell === cell, known.epoch == epoch {
            return
        }
        set(FollowedPartition(cell: cell, epoch: epoch), of: key, in: id)
    }

    /// Stops fetching the partition, or checking its followers.
    mutating func unfollow(_ key: ReplicaKey) {
        guard let id = places.removeValue(forKey: key) else { return }
        set(nil, of: key, in: id)
    }

    private mutating func set(_ followed: FollowedPartition?, of key: ReplicaKey, in id: FetcherID)
    {
        lastVersion += 1
        var plan = plans.removeValue(forKey: id) ?? FetcherPlan()
        plan.version = lastVersion
        plan.partitions[key] = followed
        plan.changes.append((lastVersion, key))
        if plan.changes.count > FetcherPlan.maxChanges {
            plan.changesSince = plan.changes.removeFirst().version
        }
        plans[id] = plan
    }
}

import KafkaProtocol
import KafkaWire

/// The replica assignment, ISR and leader of one partition.
///
/// The lists are stored compactly, so each access to one of the arrays may allocate it. Code that
/// visits many partitions uses `hasReplica(on:)` or `lists`.
public struct PartitionImage: Equatable, Sendable {
    /// The partition's number, from 0.
    public let id: Int32
    /// The leader, `noLeader` when there is none.
    public private(set) var leader: Int32
    /// The leader epoch, incremented by each leader election and when replicas are removed.
    public private(set) var leaderEpoch: Int32
    /// Incremented by each change to the partition.
    public private(set) var partitionEpoch: Int32
    /// The replicas and the sets to which they belong.
    private(set) var lists: ReplicaLists
    /// Whether the leader was elected uncleanly and has not recovered yet.
    public private(set) var isRecovering: Bool

    /// Brokers that hold the partition, the preferred leader first.
    public var replicas: [Int32] { lists.replicas.array }
    /// The log directory of each replica, in the order of `replicas`; see `DirectoryID`.
    public var directories: [KafkaUUID] { lists.replicas.indices.map(lists.directory(at:)) }
    /// The replicas that hold every committed record.
    public var isr: [Int32] { lists.isr.array }
    /// The replicas that a reassignment is removing.
    public var removingReplicas: [Int32] { lists.removing }
    /// The replicas that a reassignment is adding.
    public var addingReplicas: [Int32] { lists.adding }
    /// The replicas once the reassignment in progress, if any, has completed.
    package var targetReplicas: [Int32] {
        let removing = removingReplicas
        return replicas.filter { !removing.contains($0) }
    }
    /// Eligible leader replicas: out of the ISR, yet known to hold all committed records (KIP-966).
    public var eligibleLeaderReplicas: [Int32] { lists.eligible.array }
    /// The partition's last leader, recorded when it becomes leaderless; otherwise empty (KIP-966).
    public var lastKnownELR: [Int32] { lists.lastKnown.array }

    /// The value of `leader` for a partition without a leader.
    public static let noLeader: Int32 = -1
    /// The `leader` value in a change record that keeps the current leader.
    static let noLeaderChange: Int32 = -2

    /// The first replica, to which leader balancing restores leadership.
    public var preferredLeader: Int32 { lists.firstReplica ?? Self.noLeader }
    /// Whether a reassignment is in progress.
    public var isReassigning: Bool { !lists.adding.isEmpty || !lists.removing.isEmpty }
    /// Whether the partition has eligible or last known leaders.
    var hasEligibleLeaders: Bool { !lists.eligible.isEmpty || !lists.lastKnown.isEmpty }

    /// Returns whether `broker` is one of the replicas.
    public func hasReplica(on broker: Int32) -> Bool { lists.position(of: broker) != nil }

    /// Returns the directory of the replica on `broker`, or `nil` if it has no replica.
    public func directory(of broker: Int32) -> KafkaUUID? {
        lists.position(of: broker).map(lists.directory(at:))
    }

    /// Creates a partition at epoch 0 with a leader from `isr`.
    ///
    /// - Precondition: `isr` is not empty, and there are as many directories as replicas.
    init(id: Int32, replicas: [Int32], directories: [KafkaUUID], isr: [Int32]) {
        precondition(!isr.isEmpty, "a new partition needs an in-sync replica as its leader")
        precondition(
            directories.count == replicas.count,
            "a partition must have one directory for each replica")
        self.id = id
        lists = ReplicaLists(ReplicaArrays(replicas: replicas, directories: directories, isr: isr))
        leader = isr[0]
        isRecovering = false
        leaderEpoch = 0
        partitionEpoch = 0
    }
}

extension PartitionImage {
    init(_ record: PartitionRecord) throws(ReplayError) {
        id = record.partitionID
        let directories = try Self.directories(
            record.directories, replicas: record.replicas.count, of: record.topicID)
        lists = ReplicaLists(
            ReplicaArrays(
                replicas: record.replicas, directories: directories, isr: record.isr,
                removing: record.removingReplicas, adding: record.addingReplicas,
                eligible: record.eligibleLeaderReplicas ?? [],
                lastKnown: record.lastKnownElr ?? []))
        leader = record.leader
        isRecovering = record.leaderRecoveryState == 1
        leaderEpoch = record.leaderEpoch
        partitionEpoch = record.partitionEpoch
    }

    /// Returns the log directories in a partition record. A record without any predates directory
    /// ids, so each of its replicas gets `DirectoryID.migrating`.
    private static func directories(
        _ given: [KafkaUUID], replicas: Int, of topicID: KafkaUUID
    ) throws(ReplayError) -> [KafkaUUID] {
        if given.isEmpty { return Array(repeating: DirectoryID.migrating, count: replicas) }
        guard given.count == replicas else {
            throw .inconsistent(
                "a partition of topic \(topicID) has \(given.count) directories for \(replicas) "
                    + "replicas")
        }
        return given
    }

    /// Applies a change record. Every change bumps the partition epoch. A record that names a
    /// leader also bumps the leader epoch, even if the leader is the same broker.
    mutating func apply(_ change: PartitionChangeRecord) throws(ReplayError) {
        if applyInline(change) { return }
        lists = ReplicaLists(try arrays(after: change))
        applyLeader(of: change)
    }

    /// Applies a change record if it needs no allocation and keeps the replicas, as those of a
    /// failover do. Returns `false` for any other record, which then has no effect.
    mutating func applyInline(_ change: PartitionChangeRecord) -> Bool {
        guard lists.applyInline(change) else { return false }
        applyLeader(of: change)
        return true
    }

    /// Returns whether `broker` would be a new leader that is not known to have all committed
    /// records. A negative id elects no leader.
    func isUncleanElection(of broker: Int32) -> Bool {
        broker >= 0 && broker != leader && !lists.isr.contains(broker)
            && !lists.eligible.contains(broker)
    }

    private mutating func applyLeader(of change: PartitionChangeRecord) {
        if change.leader != Self.noLeaderChange {
            leader = change.leader
            if !PlantedBug.keptLeaderEpoch.isPlanted { leaderEpoch &+= 1 }
        }
        if change.leaderRecoveryState >= 0 { isRecovering = change.leaderRecoveryState == 1 }
        partitionEpoch &+= 1
    }

    private func arrays(after change: PartitionChangeRecord) throws(ReplayError) -> ReplicaArrays {
        var next = lists.arrays
        next.replicas = change.replicas ?? next.replicas
        if change.directories != nil || next.replicas.count != next.directories.count {
            next.directories = try Self.directories(
                change.directories ?? [], replicas: next.replicas.count, of: change.topicID)
        }
        next.isr = change.isr ?? next.isr
        next.removing = change.removingReplicas ?? next.removing
        next.adding = change.addingReplicas ?? next.adding
        next.eligible = change.eligibleLeaderReplicas ?? next.eligible
        next.lastKnown = change.lastKnownElr ?? next.lastKnown
        return next
    }

    /// Returns the record that re-creates this partition, omitting fields that `options` does not
    /// support.
    func record(of topicID: KafkaUUID, options: RecordOptions) -> PartitionRecord {
        let arrays = lists.arrays
        var record = PartitionRecord()
        record.partitionID = id
        record.topicID = topicID
        record.replicas = arrays.replicas
        record.isr = arrays.isr
        record.removingReplicas = arrays.removing
        record.addingReplicas = arrays.adding
        record.leader = leader
        record.leaderRecoveryState = isRecovering ? 1 : 0
        record.leaderEpoch = leaderEpoch
        record.partitionEpoch = partitionEpoch
        if options.version.supportsDirectories { record.directories = arrays.directories }
        if options.version.supportsEligibleLeaderReplicas, options.eligibleLeaderReplicas {
            if !arrays.eligible.isEmpty { record.eligibleLeaderReplicas = arrays.eligible }
            if !arrays.lastKnown.isEmpty { record.lastKnownElr = arrays.lastKnown }
        }
        return record
    }
}

/// The options that determine the record format: the metadata version and whether ELR is enabled.
struct RecordOptions {
    var version: MetadataVersion
    /// Whether `eligible.leader.replicas.version` is 1 or more.
    var eligibleLeaderReplicas: Bool
}

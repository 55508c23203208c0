import KafkaProtocol
import KafkaWire

/// The replica assignment, ISR and leader of one partition.
public struct PartitionImage: Equatable, Sendable {
    /// The partition's number, from 0.
    public var id: Int32
    /// Brokers that hold the partition, the preferred leader first.
    public var replicas: [Int32]
    /// The log directory of each replica, in the order of `replicas`; see `DirectoryID`.
    public var directories: [KafkaUUID]
    /// The replicas that hold every committed record.
    public var isr: [Int32]
    /// The replicas that a reassignment is removing.
    public var removingReplicas: [Int32]
    /// The replicas that a reassignment is adding.
    public var addingReplicas: [Int32]
    /// Eligible leader replicas: out of the ISR, yet known to hold all committed records (KIP-966).
    public var eligibleLeaderReplicas: [Int32]
    /// The partition's last leader, recorded when it becomes leaderless; otherwise empty (KIP-966).
    public var lastKnownELR: [Int32]
    /// The leader, `noLeader` when there is none.
    public var leader: Int32
    /// Whether the leader was elected uncleanly and has not recovered yet.
    public var isRecovering: Bool
    /// The leader epoch, incremented by each leader election and when replicas are removed.
    public var leaderEpoch: Int32
    /// Incremented by each change to the partition.
    public var partitionEpoch: Int32

    /// The value of `leader` for a partition without a leader.
    public static let noLeader: Int32 = -1
    /// The `leader` value in a change record that keeps the current leader.
    static let noLeaderChange: Int32 = -2

    /// The first replica, to which leader balancing restores leadership.
    public var preferredLeader: Int32 { replicas.first ?? Self.noLeader }
    /// Whether a reassignment is in progress.
    public var isReassigning: Bool { !addingReplicas.isEmpty || !removingReplicas.isEmpty }

    /// Returns the directory of the replica on `broker`, or `nil` if it has no replica.
    public func directory(of broker: Int32) -> KafkaUUID? {
        replicas.firstIndex(of: broker).map { directories[$0] }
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
        self.replicas = replicas
        self.directories = directories
        self.isr = isr == replicas ? replicas : isr
        removingReplicas = []
        addingReplicas = []
        eligibleLeaderReplicas = []
        lastKnownELR = []
        leader = isr[0]
        isRecovering = false
        leaderEpoch = 0
        partitionEpoch = 0
    }
}

extension PartitionImage {
    init(_ record: PartitionRecord) throws(ReplayError) {
        id = record.partitionID
        replicas = record.replicas
        directories = try Self.directories(
            record.directories, replicas: record.replicas.count, of: record.topicID)
        // Share the array's storage while every replica is in sync, which is the common case.
        isr = record.isr == record.replicas ? record.replicas : record.isr
        removingReplicas = record.removingReplicas
        addingReplicas = record.addingReplicas
        eligibleLeaderReplicas = record.eligibleLeaderReplicas ?? []
        lastKnownELR = record.lastKnownElr ?? []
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
        var next = self
        next.replicas = change.replicas ?? replicas
        if let given = change.directories {
            next.directories = try Self.directories(
                given, replicas: next.replicas.count, of: change.topicID)
        } else if next.replicas.count != directories.count {
            next.directories = Array(
                repeating: DirectoryID.migrating, count: next.replicas.count)
        }
        if let changed = change.isr { next.isr = changed }
        if next.isr == next.replicas { next.isr = next.replicas }
        next.removingReplicas = change.removingReplicas ?? removingReplicas
        next.addingReplicas = change.addingReplicas ?? addingReplicas
        next.eligibleLeaderReplicas = change.eligibleLeaderReplicas ?? eligibleLeaderReplicas
        next.lastKnownELR = change.lastKnownElr ?? lastKnownELR
        if change.leader != Self.noLeaderChange {
            next.leader = change.leader
            if !PlantedBug.keptLeaderEpoch.isPlanted { next.leaderEpoch &+= 1 }
        }
        if change.leaderRecoveryState >= 0 { next.isRecovering = change.leaderRecoveryState == 1 }
        next.partitionEpoch &+= 1
        self = next
    }

    /// Clears the ELR and the last known ELR. If both are empty, does nothing and bumps no epoch.
    ///
    /// - Returns: Whether anything was cleared.
    mutating func clearEligibleLeaders() -> Bool {
        if eligibleLeaderReplicas.isEmpty, lastKnownELR.isEmpty { return false }
        eligibleLeaderReplicas = []
        lastKnownELR = []
        partitionEpoch &+= 1
        return true
    }

    /// Returns the record that re-creates this partition, omitting fields that `options` does not
    /// support.
    func record(of topicID: KafkaUUID, options: RecordOptions) -> PartitionRecord {
        var record = PartitionRecord()
        record.partitionID = id
        record.topicID = topicID
        record.replicas = replicas
        record.isr = isr
        record.removingReplicas = removingReplicas
        record.addingReplicas = addingReplicas
        record.leader = leader
        record.leaderRecoveryState = isRecovering ? 1 : 0
        record.leaderEpoch = leaderEpoch
        record.partitionEpoch = partitionEpoch
        if options.version.supportsDirectories { record.directories = directories }
        if options.version.supportsEligibleLeaderReplicas, options.eligibleLeaderReplicas {
            if !eligibleLeaderReplicas.isEmpty {
                record.eligibleLeaderReplicas = eligibleLeaderReplicas
            }
            if !lastKnownELR.isEmpty { record.lastKnownElr = lastKnownELR }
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

import KafkaReplication
import KafkaWire
import LogStorage

/// A fetcher's state for one of its partitions.
struct FetchedPartition {
    let cell: PartitionCell
    /// The leader epoch in which the partition is followed.
    let epoch: LeaderEpoch
    var phase = Phase.syncing
    /// The sequence number of the first Fetch request sent for the partition's current fetch
    /// offset; `nil` if none has been sent. Responses to earlier requests are stale and ignored.
    var fetchedBy: Int?
    var isRequested: Bool { fetchedBy != nil }
    /// The number of consecutive errors.
    var failures = 0
    /// Whether the last records did not fit on the disk. The partition is then fetched only to
    /// follow the leader's log start offset.
    var lacksSpace = false
    /// Until when an empty replica tries to skip the uploaded records (monotonic ns); `nil` before
    /// its first attempt.
    var skipDeadline: Int64?

    /// The fetch state of a partition.
    enum Phase: Equatable {
        /// The partition is fetched from this position.
        case ready(PartitionReplica.FetchPosition)
        /// The appended records are not on disk yet.
        case syncing
        /// The log is being truncated.
        case truncating
        /// The fetch offset was out of range, and the leader's log start and end offsets are being
        /// requested.
        case comparing
        /// The log is being rebuilt from the remote store (`ReplicaRebuild`).
        case rebuilding
        /// The partition is backing off after an error, until the given time (monotonic ns).
        case backingOff(until: Int64)
    }
}

extension PartitionCell {
    /// The follower's next fetch offset, last epoch and log start offset, whether or not its
    /// records are synced to disk.
    var position: PartitionReplica.FetchPosition {
        locked { $0.position }
    }
}

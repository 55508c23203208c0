import KafkaRecords
import KafkaWire

/// The information that nodes still have about one record. Times are milliseconds since 1970.
struct RecordTrace {
    var partition: TopicPartition
    var offset: Int64
    /// The partition's current leader and leader epoch.
    var leader: Int32
    var leaderEpoch: Int32
    var state = State.unwritten(end: 0)
    /// The partition's high watermark and last stable offset.
    var highWatermark: Int64 = 0
    var lastStable: Int64 = 0
    /// The leader's `martlet.durability`; `nil` if the leader is not a Martlet node.
    var durability: String?
    var replicas: [Replica] = []
    /// When the record first became readable, accurate to a second, if a node was sampling the log
    /// end then.
    var readableSince: Int64?
    var groups: [Group] = []
    /// The information that could not be collected.
    var gaps: [String] = []

    /// Whether every replica in the ISR has the record.
    var isReadable: Bool { offset < highWatermark }

    enum State: Equatable {
        case present(RecordInfo)
        /// Deleted by retention or manually. The log now starts at `start`.
        case deleted(start: Int64)
        /// The record was removed by compaction.
        case compacted
        /// The offset is a transaction marker.
        case marker
        /// The log has not reached the offset yet.
        case unwritten(end: Int64)
    }

    struct Replica: Equatable {
        enum State: Equatable {
            case holds
            /// The replica's batch differs from the leader's.
            case differs
            case lacks
            case unknown(String)
        }
        var broker: Int32
        var isInSync: Bool
        var state: State
    }

    struct Group: Equatable {
        var id: String
        var committed: Int64
        /// The client ID of the member that currently owns the partition.
        var member: String?
        /// When the group committed an offset beyond the record; `nil` if it has not, or if the
        /// commits could not be read.
        var commit: CommitTime?
    }
}

/// When a group committed an offset beyond a record.
enum CommitTime: Equatable {
    case at(Int64)
    /// The commit happened at or before this time: compaction may have removed earlier commits.
    case by(Int64)
}

/// A record's metadata, including the fields of its batch.
struct RecordInfo: Equatable {
    enum Transaction: String {
        case none, open, committed, aborted
    }
    var timestamp: Int64
    var timestampType: TimestampType
    /// The epoch of the leader that appended it.
    var leaderEpoch: Int32
    /// -1 for a producer that is not idempotent.
    var producerID: Int64
    var producerEpoch: Int16
    var transaction = Transaction.none
    /// The batch's checksum, used to compare replicas.
    var checksum: UInt32
}

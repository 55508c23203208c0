import ClientCore
import ConnectCore
import ConnectWorkerCore
import KafkaRecords
import KafkaWire

/// A partition of a model cluster, whose records are unique numbers.
struct ModelLog {
    private(set) var cluster = 1
    /// Counts the topics that had this name.
    private(set) var incarnation = 1
    private(set) var start: Int64 = 0
    private(set) var end: Int64 = 0
    private(set) var records: [(offset: Int64, value: Int)] = []

    var topicID: KafkaUUID { KafkaUUID(high: UInt64(cluster), low: UInt64(incarnation)) }
    var identity: TopicIdentity? { TopicIdentity(clusterID: "c\(cluster)", topicID: topicID) }
    var log: PartitionLog { PartitionLog(topic: identity, start: start, end: end) }

    /// Appends a record, and returns its offset.
    mutating func append(_ value: Int) -> Int64 {
        records.append((end, value))
        end += 1
        return end - 1
    }

    /// Appends a transaction marker, which takes an offset.
    mutating func appendMarker() { end += 1 }

    mutating func delete(before offset: Int64) {
        start = offset
        records.removeAll { $0.offset < offset }
    }

    mutating func compact(_ random: inout SplitMix64) {
        records.removeAll { _ in Int.random(in: 0..<4, using: &random) == 0 }
    }

    mutating func recreate() { self = ModelLog(cluster: cluster, incarnation: incarnation + 1) }

    /// Moves to another cluster, which keeps the offsets but not the IDs.
    mutating func migrate() { cluster += 1 }

    /// Replaces the cluster with an empty one.
    mutating func rebuild() { self = ModelLog(cluster: cluster + 1, incarnation: incarnation + 1) }
}

/// An encoded record of the offset-syncs or the checkpoints topic.
struct ModelRecord {
    let key: [UInt8]
    let value: [UInt8]
    let headers: [RecordHeader]
}

/// A `MirrorSourceConnector` task: the real `PartitionCopy`, with a consumer and two producers.
struct ModelSourceTask {
    typealias Sent = (value: Int, upstream: Int64, offset: ConnectMap)

    var copy: PartitionCopy
    /// The consumer's position.
    var position: Int64 = 0
    /// The logs that were inspected for the next pass.
    var inspection: (source: PartitionLog, remote: PartitionLog)?
    /// Records that the target has not appended yet, and those whose response has not arrived.
    var sent: [Sent] = []
    var appended: [(record: Sent, downstream: Int64)] = []
    /// The source offset of the last acknowledged record.
    var acknowledged: ConnectMap?
    var unwrittenSyncs: [OffsetSync] = []
}

/// A `MirrorCheckpointConnector` task: the real `GroupCheckpoints`, and its progress in a round.
struct ModelCheckpointTask {
    enum Step {
        case restore
        case readSyncs
        case readOffsets
        case readLog(offsets: [Int64?], eras: [Int])
        case write([Checkpoint], eras: [Int?])
        case inspect
        case commit(PartitionLog, incarnation: Int)
    }

    var core = GroupCheckpoints(sourceAlias: "east")
    var step = Step.restore
    /// The number of syncs that were read, including those that compaction has removed.
    var syncsRead = 0
    /// For each group, the era in which the last round read its offset.
    var eras: [Int?] = []
}

/// A consumer group in both clusters.
struct ModelGroup {
    let name: String
    var source: Int64?
    var target: CommittedOffset?
    var isActiveInTarget = false
    /// Whether `target` was committed by a consumer.
    var isTargetConsumers = false
    /// Increases with each event that the mirror must see before its offsets are safe again: a
    /// rewind, the loss of the source offset, and the recreation of the remote topic.
    var era = 0
    /// The eras for which the last checkpoint and the target offset claim to be safe.
    var checkpointEra: Int?
    var targetEra: Int?
    /// The last checkpoint in the topic.
    var checkpoint: Checkpoint?
}

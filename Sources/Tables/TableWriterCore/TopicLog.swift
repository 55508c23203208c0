import KafkaRecords
import KafkaWire

/// A position in a partition.
package struct LogPosition: Equatable, Sendable {
    /// The next offset to read.
    package var offset: Int64
    /// The leader epoch of the last record or transaction marker; -1 if it is unknown.
    package var leaderEpoch: Int32

    /// Creates the position that directly follows a batch of `leaderEpoch`.
    package init(offset: Int64, leaderEpoch: Int32 = -1) {
        self.offset = offset
        self.leaderEpoch = leaderEpoch
    }
}

/// A topic as the brokers report it.
package struct TopicExtent: Sendable {
    package let topicID: KafkaUUID
    package let partitions: [Range<Int64>]

    /// - Parameter partitions: for each partition, its log start offset up to its last stable
    ///   offset.
    package init(topicID: KafkaUUID, partitions: [Range<Int64>]) {
        self.topicID = topicID
        self.partitions = partitions
    }

    /// The log start of each partition.
    var starts: [LogPosition] { partitions.map { LogPosition(offset: $0.lowerBound) } }

    /// Returns `positions` with offset 0 for the partitions that were added after them.
    func extend(_ positions: [LogPosition]) -> [LogPosition] {
        positions + partitions.dropFirst(positions.count).map { _ in LogPosition(offset: 0) }
    }

    /// Returns the number of offsets that follow `positions`.
    func lag(of positions: [LogPosition]) -> Int64 {
        zip(partitions, positions).reduce(0) {
            $0.saturatingSum(max(0, $1.0.upperBound - $1.1.offset))
        }
    }
}

/// Blocking queries about a topic. The writer retries after any error.
package protocol TopicLog {
    /// Returns the topic's current extent, never a cached one.
    func extent() throws -> TopicExtent
    /// Returns the end offset of the largest leader epoch up to `epoch` (KIP-320), or `nil` if the
    /// leader has none.
    func endOffset(ofEpoch epoch: Int32, partition: Int32) throws -> Int64?
    /// Returns a partition's next committed records, which may be none, and the offset after them.
    func read(_ partition: Int32, from offset: Int64) throws -> (records: [Record], end: Int64)
    /// Returns the topic's `delete.retention.ms` if it is compacted, and otherwise `nil`.
    func tombstoneRetentionMs() throws -> Int64?
}

/// The reason why a log cannot be read from the writer's positions.
struct LogGap {
    /// The maximum number of partitions that the description names.
    private static let maxNamed = 5

    /// What happened to which offsets.
    let description: String
    /// The positions to read from if the operator accepts the gap.
    let resume: [LogPosition]
    /// Whether a truncation has removed records that were read before.
    let hasDiverged: Bool

    /// Returns `nil` if the log continues at `positions`, which were read from topic `id`.
    ///
    /// - Parameter log: queried for the ends of leader epochs; `nil` omits that check.
    init?(
        topic: String, id: KafkaUUID, positions: [LogPosition], extent: TopicExtent,
        log: (any TopicLog)?
    ) throws {
        guard id == extent.topicID else {
            description =
                "The topic \(topic) was deleted and created again: its ID is \(extent.topicID), "
                + "but the table has the records of \(id)."
            resume = extent.starts
            hasDiverged = false
            return
        }
        guard positions.count <= extent.partitions.count else {
            throw WriterFailure(
                .wait,
                "The brokers report \(extent.partitions.count) partitions of \(topic), but the "
                    + "table has offsets for \(positions.count).")
        }
        var positions = extent.extend(positions)
        var reasons = [String]()
        var hasDiverged = false
        for (partition, range) in extent.partitions.enumerated() {
            let position = positions[partition]
            let end = try Self.end(of: Int32(partition), range, seenFrom: position, in: log)
            if position.offset < range.lowerBound {
                reasons.append(
                    "Offsets \(position.offset) to \(range.lowerBound - 1) of \(topic)-\(partition)"
                        + " were deleted, by retention or a request, before the table had them.")
                positions[partition] = LogPosition(offset: range.lowerBound)
            } else if end < position.offset {
                reasons.append(
                    "The log of \(topic)-\(partition) was truncated: the table has offsets \(end) "
                        + "to \(position.offset - 1), which the log has lost.")
                positions[partition] = LogPosition(offset: max(end, range.lowerBound))
                hasDiverged = true
            }
        }
        guard !reasons.isEmpty else { return nil }
        let more = reasons.count - Self.maxNamed
        description =
            reasons.prefix(Self.maxNamed).joined(separator: " ")
            + (more > 0 ? " Further partitions with a gap: \(more)." : "")
        resume = positions
        self.hasDiverged = hasDiverged
    }

    /// Returns the offset up to which the log can be the one that was read up to `position`.
    private static func end(
        of partition: Int32, _ range: Range<Int64>, seenFrom position: LogPosition,
        in log: (any TopicLog)?
    ) throws -> Int64 {
        guard position.leaderEpoch >= 0,
            let end = try log?.endOffset(ofEpoch: position.leaderEpoch, partition: partition),
            end >= 0
        else { return range.upperBound }
        return min(end, range.upperBound)
    }
}

public import KafkaWire

/// Tracks the delivered and committed offsets of a sink task's partitions.
///
/// Each offset is that of the next record to read. Skipped records count as delivered.
public struct SinkOffsets: Sendable {
    private struct PartitionState {
        /// The offset after the last record of a completed write, or nil before the first.
        var delivered: Int64?
        /// The offset to resume from after a restart, or nil before the first record.
        var committed: Int64?
    }

    private var partitionStates: [TopicPartition: PartitionState] = [:]

    /// Creates a tracker with no assigned partitions.
    public init() {}

    /// The assigned partitions, sorted.
    public var partitions: [TopicPartition] { partitionStates.keys.sorted() }

    /// Returns whether a partition is assigned to the task.
    public func contains(_ partition: TopicPartition) -> Bool { partitionStates[partition] != nil }

    /// Adds partitions to the assignment.
    public mutating func assign(_ partitions: [TopicPartition]) {
        for partition in partitions where partitionStates[partition] == nil {
            partitionStates[partition] = PartitionState()
        }
    }

    /// Removes partitions from the assignment.
    public mutating func revoke(_ partitions: [TopicPartition]) {
        for partition in partitions { partitionStates.removeValue(forKey: partition) }
    }

    /// Records a completed write of a partition's records.
    ///
    /// - Parameters:
    ///   - first: the offset of the first record.
    ///   - next: the offset after the last record.
    public mutating func deliver(_ partition: TopicPartition, from first: Int64, to next: Int64) {
        guard let place = partitionStates[partition] else { return }
        // Input that starts before the last commit follows a truncation, and must be committed too.
        partitionStates[partition] = PartitionState(
            delivered: next, committed: min(place.committed ?? first, first))
    }

    /// Returns the offsets that are delivered but not committed.
    ///
    /// - Parameter partitions: the partitions to include, or nil for all.
    public func uncommitted(of partitions: [TopicPartition]? = nil) -> [TopicPartition: Int64] {
        partitionStates.filter { partitions?.contains($0.key) ?? true }.compactMapValues {
            place -> Int64? in
            guard let delivered = place.delivered, delivered > place.committed ?? 0 else {
                return nil
            }
            return delivered
        }
    }

    /// Returns the offsets from a sink connector's `answer` that may be committed. Drops those
    /// beyond the delivered offsets in `asked`, those not beyond the last commit, and those of
    /// partitions that are revoked or not in `asked`.
    public func committable(
        _ answer: [TopicPartition: Int64], of asked: [TopicPartition: Int64]
    ) -> [TopicPartition: Int64] {
        answer.filter { partition, offset in
            guard let delivered = asked[partition], let place = partitionStates[partition] else {
                return false
            }
            return offset <= delivered && offset > place.committed ?? -1
        }
    }

    /// Records that these offsets were committed.
    public mutating func commit(_ offsets: [TopicPartition: Int64]) {
        for (partition, offset) in offsets { partitionStates[partition]?.committed = offset }
    }

    /// Resets each partition's delivered offset to its last commit, so that the records in between
    /// are redelivered after the sink connector fails to flush them.
    ///
    /// - Returns: the offsets to seek to.
    public mutating func rewind() -> [TopicPartition: Int64] {
        var starts: [TopicPartition: Int64] = [:]
        for partition in uncommitted().keys {
            guard let committed = partitionStates[partition]?.committed else { continue }
            partitionStates[partition]?.delivered = committed
            starts[partition] = committed
        }
        return starts
    }
}

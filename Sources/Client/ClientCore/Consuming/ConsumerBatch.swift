public import KafkaWire

/// Records of one partition that were written together, in the order of their offsets.
public struct ConsumerBatch: Sendable {
    public var partition: TopicPartition
    public internal(set) var records: Records
    /// The offset at which consumption continues after this batch.
    public var nextOffset: Offset
    /// The epoch of the leader that appended the batch; `.none` if unknown.
    public var leaderEpoch: LeaderEpoch
    public var generation: UInt64

    /// The records of a batch, each created on access.
    public struct Records: RandomAccessCollection, Sendable {
        @usableFromInline var source: RecordSource
        @usableFromInline var layouts: [RecordLayout]

        @inlinable public var startIndex: Int { 0 }
        @inlinable public var endIndex: Int { layouts.count }
        @inlinable public subscript(index: Int) -> ConsumerRecord {
            ConsumerRecord(source, layouts[index])
        }
    }

    /// Returns the batch without its first `count` records.
    public func dropFirst(_ count: Int) -> ConsumerBatch {
        var rest = self
        rest.records.layouts.removeFirst(max(0, min(count, records.count)))
        return rest
    }
}

public import KafkaRecords

/// A record consumed from Kafka for a sink connector.
public struct SinkRecord: Sendable, Hashable {
    /// The record's content after all transforms.
    public var record: ConnectRecord
    /// The type of `record.timestamp`, or nil if the record has none.
    public let timestampType: TimestampType?
    /// The topic that the record was consumed from, before transforms changed its topic or
    /// partition (KIP-793).
    public let originalTopic: String
    public let originalPartition: Int32
    public let offset: Int64

    /// Creates a record as consumed, before any transform.
    public init(
        _ record: ConnectRecord, partition: Int32, offset: Int64, timestampType: TimestampType?
    ) {
        self.record = record
        self.timestampType = timestampType
        originalTopic = record.topic
        originalPartition = partition
        self.offset = offset
    }

    public var topic: String { record.topic }
    public var key: SchemaAndValue { record.key }
    public var value: SchemaAndValue { record.value }
    public var headers: [ConnectHeader] { record.headers }
    public var timestamp: Int64? { record.timestamp }
}

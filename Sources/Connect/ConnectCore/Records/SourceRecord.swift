/// A record that a source connector has read from its external system, to be produced to Kafka.
public struct SourceRecord: Sendable, Hashable {
    /// The record to produce. Transforms may modify it.
    public var record: ConnectRecord
    /// The record's origin, such as a table, which is the key of the stored offset. Schemaless,
    /// with primitive values only.
    public let sourcePartition: ConnectMap
    /// The position to resume from after this record, stored once Kafka acknowledges it.
    /// Schemaless, with primitive values only.
    public let sourceOffset: ConnectMap

    public init(_ record: ConnectRecord, sourcePartition: ConnectMap, sourceOffset: ConnectMap) {
        self.record = record
        self.sourcePartition = sourcePartition
        self.sourceOffset = sourceOffset
    }
}

public import KafkaRecords
public import KafkaWire

/// A record that is to be written to a group's dead-letter topic (KIP-1191).
public struct DeadLetter: Equatable, Sendable {
    /// The header that states why a dead letter lacks the key and value that the group requested.
    public static let omissionHeader = "martlet.dlq.omitted"

    /// The record's offset in its source partition.
    public let offset: Int64
    /// The number of deliveries of the record.
    public let deliveryCount: Int16
    /// Whether a member rejected the record, as opposed to exhausting its deliveries.
    public let isRejected: Bool

    /// Returns the headers that describe the dead letter's origin, as Kafka writes them.
    public func headers(group: String, source: TopicPartition) -> [RecordHeader] {
        let cause =
            isRejected
            ? "Offset rejected by client." : "Offset delivery count exceeded the threshold."
        let values: [(String, String)] = [
            ("topic", source.topic), ("partition", "\(source.partition)"), ("offset", "\(offset)"),
            ("group", group), ("delivery.count", "\(deliveryCount)"), ("message", cause),
        ]
        return values.map { RecordHeader(key: "__dlq.errors.\($0)", value: Array($1.utf8)) }
    }
}

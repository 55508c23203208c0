import KafkaRecords
import KafkaWire

/// The headers of the record that is passing through the steps, and the position of the input
/// record that it derives from.
///
/// A task keeps the origin in its context instead of in each message, so steps that do not use it
/// never copy it. A step that delays a record saves its origin and restores it later.
@usableFromInline struct RecordOrigin: Sendable {
    /// An input partition, shared by the origins of all its records.
    @usableFromInline final class Source: Sendable {
        @usableFromInline let partition: TopicPartition

        @usableFromInline init(topic: String, partition: Int32) {
            self.partition = TopicPartition(topic: topic, partition: partition)
        }
    }

    /// `nil` in a timer.
    @usableFromInline var source: Source?
    @usableFromInline var offset: Int64 = -1
    @usableFromInline var headers: [RecordHeader] = []

    @inlinable init() {}
}

extension RecordOrigin {
    /// Appends the origin as Kafka Streams serializes a record context in its buffers: timestamp,
    /// offset, topic, partition, and the number of headers followed by their keys and values.
    @usableFromInline func write(timestamp: Int64, _ bytes: inout [UInt8]) {
        bytes.append(bigEndian: timestamp)
        bytes.append(bigEndian: offset)
        bytes.append(field: Array((source?.partition.topic ?? "").utf8))
        bytes.append(bigEndian: source?.partition.partition ?? -1)
        bytes.append(bigEndian: Int32(clamping: headers.count))
        for header in headers {
            bytes.append(field: Array(header.key.utf8))
            bytes.append(field: header.value)
        }
    }

    /// Removes a serialized record context from the front of `bytes`, and returns its contents.
    @usableFromInline static func read(
        _ bytes: inout ArraySlice<UInt8>
    ) throws(FormatError) -> (origin: RecordOrigin, timestamp: Int64) {
        var origin = RecordOrigin()
        let timestamp: Int64 = try bytes.removeInteger()
        origin.offset = try bytes.removeInteger()
        let topic = String(decoding: try bytes.removeLengthPrefixedField(), as: UTF8.self)
        let partition: Int32 = try bytes.removeInteger()
        if !topic.isEmpty { origin.source = Source(topic: topic, partition: partition) }
        let count: Int32 = try bytes.removeInteger()
        // Each header consumes at least eight bytes, so the input's size limits the loop.
        for _ in 0..<max(0, count) {
            let key = String(decoding: try bytes.removeLengthPrefixedField(), as: UTF8.self)
            origin.headers.append(RecordHeader(key: key, value: try bytes.removeNullableField()))
        }
        return (origin, timestamp)
    }
}

import ClientCore
import KafkaRecords
import KafkaWire

/// The parsers of stored bytes, for fuzz targets. Unless stated otherwise, each function parses its
/// input and returns it serialized again, and throws if the input is invalid.
package enum StoredBytes {
    /// A record context, as in the buffers of Kafka Streams.
    package static func recordContext(_ bytes: [UInt8]) throws -> [UInt8] {
        var rest = bytes[...]
        var written = [UInt8]()
        let (origin, timestamp) = try RecordOrigin.read(&rest)
        origin.write(timestamp: timestamp, &written)
        return written
    }

    /// A value in the store of `settled`.
    package static func heldChange(_ bytes: [UInt8]) throws -> [UInt8] {
        try rewrite(bytes, Format<HeldChange<[UInt8]>>.held(.bytes))
    }

    /// Returns a value in the changelog of Kafka Streams' `suppress` as `settled` stores it.
    package static func convertSuppressed(_ bytes: [UInt8]) throws -> [UInt8]? {
        let record = ProducerRecord(
            topic: "t", value: bytes, headers: [RecordHeader(key: "v", value: [3])])
        let batch = ConsumerBatch(
            [record], of: TopicPartition(topic: "t", partition: 0), from: Offset(0))
        return try JavaSuppression.convert(batch.records[0]).value
    }

    /// A key in the buffer of a stream-table join with a grace period.
    package static func bufferKey(_ bytes: [UInt8]) throws -> [UInt8] {
        try rewrite(bytes, Format<BufferKey<[UInt8]>>.buffer(.bytes))
    }

    /// A value in the buffer of a stream-table join with a grace period.
    package static func bufferedValue(_ bytes: [UInt8]) throws -> [UInt8] {
        try rewrite(bytes, Format<BufferedValue<[UInt8]>>.buffered(.bytes))
    }

    /// Returns the values in an entry of Kafka Streams' store of unmatched records.
    package static func unmatchedValues(_ bytes: [UInt8]) throws -> [[UInt8]] {
        try JavaUnmatched.values(in: bytes)
    }

    /// The metadata of a committed offset. Returns `nil` for metadata in another format.
    package static func offsetMetadata(_ metadata: String) -> String? {
        TaskTimes(metadata: metadata)?.metadata
    }

    private static func rewrite<Value>(_ bytes: [UInt8], _ format: Format<Value>) throws -> [UInt8]
    {
        try format.bytes(try format.value(bytes))
    }
}

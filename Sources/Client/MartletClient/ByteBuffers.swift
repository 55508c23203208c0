public import ClientCore
public import NIOCore

extension ProducerRecord {
    /// Creates a record from the readable bytes of buffers, which it copies.
    // A `nil` value must keep resolving to the initializer for arrays.
    @_disfavoredOverload
    public init(
        topic: String, partition: Int32? = nil, key: ByteBuffer? = nil, value: ByteBuffer?,
        headers: [RecordHeader] = [], timestamp: Int64? = nil
    ) {
        self.init(
            topic: topic, partition: partition, key: key.map { [UInt8](buffer: $0) },
            value: value.map { [UInt8](buffer: $0) }, headers: headers, timestamp: timestamp)
    }
}

extension ConsumerRecord {
    /// A copy of the key.
    public var keyBuffer: ByteBuffer? { withKey(Self.buffer) }
    /// A copy of the value; `nil` is a tombstone in a compacted topic.
    public var valueBuffer: ByteBuffer? { withValue(Self.buffer) }

    private static func buffer(_ bytes: Span<UInt8>) -> ByteBuffer {
        bytes.withUnsafeBytes { ByteBuffer(bytes: $0) }
    }
}

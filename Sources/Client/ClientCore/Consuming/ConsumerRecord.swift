public import KafkaRecords
public import KafkaWire

/// A consumed record.
///
/// Its bytes stay in the fetch buffer. `key`, `value` and `headers` copy them on each access, while
/// `withValue` and `withKey` do not. A record keeps its whole fetch response in memory, so copy the
/// fields you need if you retain them for long.
public struct ConsumerRecord: Sendable {
    @usableFromInline let source: RecordSource
    @usableFromInline let layout: RecordLayout

    @inlinable init(_ source: RecordSource, _ layout: RecordLayout) {
        self.source = source
        self.layout = layout
    }

    @inlinable public var topic: String { source.partition.topic }
    @inlinable public var partition: Int32 { source.partition.partition }
    @inlinable public var offset: Offset { layout.offset }
    /// The epoch of the leader that appended the record; `nil` for message formats before Kafka
    /// 0.11.
    @inlinable public var leaderEpoch: Int32? { source.leaderEpoch }
    /// Milliseconds since the epoch, -1 for none.
    @inlinable public var timestamp: Int64 { layout.timestamp }
    @inlinable public var timestampType: TimestampType { source.timestampType }

    /// A copy of the key.
    public var key: [UInt8]? { withKey { $0.copy() } }
    /// A copy of the value; `nil` is a tombstone in a compacted topic.
    public var value: [UInt8]? { withValue { $0.copy() } }
    /// A copy of the headers.
    public var headers: [RecordHeader] {
        guard layout.headerCount > 0 else { return [] }
        do throws(BatchError) {
            let range = Int(layout.headersStart)..<Int(layout.headersEnd)
            return try source.with(range) { span throws(BatchError) in
                // Safe because `UInt8` has no padding.
                try RecordCursor.headers(unsafe span.bytes, count: Int(layout.headerCount))
            }
        } catch {
            preconditionFailure(
                "cannot decode record headers that were already validated: \(error)")
        }
    }

    /// The key's size in bytes; `nil` for a null key.
    @inlinable public var keySize: Int? { layout.keySize < 0 ? nil : Int(layout.keySize) }
    /// The value's size in bytes; `nil` for a null value.
    @inlinable public var valueSize: Int? { layout.valueSize < 0 ? nil : Int(layout.valueSize) }

    /// Calls `body` with the key, without copying it. Returns `nil` for a null key.
    @inlinable public func withKey<Result, Failure: Error>(
        _ body: (Span<UInt8>) throws(Failure) -> Result
    ) throws(Failure) -> Result? {
        guard let size = keySize else { return nil }
        return try source.with(Int(layout.keyStart)..<Int(layout.keyStart) + size, body)
    }

    /// Calls `body` with the value, without copying it. Returns `nil` for a null value.
    @inlinable public func withValue<Result, Failure: Error>(
        _ body: (Span<UInt8>) throws(Failure) -> Result
    ) throws(Failure) -> Result? {
        guard let size = valueSize else { return nil }
        return try source.with(Int(layout.valueStart)..<Int(layout.valueStart) + size, body)
    }
}

extension ConsumerRecord: Hashable {
    public static func == (a: ConsumerRecord, b: ConsumerRecord) -> Bool {
        a.source.partition == b.source.partition && a.offset == b.offset
            && a.leaderEpoch == b.leaderEpoch && a.timestamp == b.timestamp
            && a.timestampType == b.timestampType && a.key == b.key && a.value == b.value
            && a.headers == b.headers
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(source.partition)
        hasher.combine(offset)
    }
}

/// The fields that the records of a batch share, and the buffer that contains their bytes.
@usableFromInline final class RecordSource: Sendable {
    @usableFromInline let partition: TopicPartition
    @usableFromInline let leaderEpoch: Int32?
    @usableFromInline let timestampType: TimestampType
    @usableFromInline let bytes: [UInt8]
    /// See `FetchedChunk.generation`.
    let generation: UInt64

    init(
        _ partition: TopicPartition, leaderEpoch: Int32?, timestampType: TimestampType,
        bytes: [UInt8], generation: UInt64 = 0
    ) {
        self.generation = generation
        self.partition = partition
        self.leaderEpoch = leaderEpoch
        self.timestampType = timestampType
        self.bytes = bytes
    }

    @inlinable func with<Result, Failure: Error>(
        _ range: Range<Int>, _ body: (Span<UInt8>) throws(Failure) -> Result
    ) throws(Failure) -> Result {
        let bytes = bytes
        return try body(bytes.span.extracting(range))
    }
}

/// The positions of a record's key, value and headers in its batch's buffer. They fit in 32 bits,
/// because a batch is smaller than 2 GiB.
@usableFromInline struct RecordLayout: Sendable {
    @usableFromInline var offset: Offset
    @usableFromInline var timestamp: Int64
    @usableFromInline var keyStart: Int32 = 0
    /// The key's size in bytes; -1 for a null key.
    @usableFromInline var keySize: Int32 = -1
    @usableFromInline var valueStart: Int32 = 0
    /// The value's size in bytes; -1 for a null value.
    @usableFromInline var valueSize: Int32 = -1
    var headersStart: Int32 = 0
    var headersEnd: Int32 = 0
    var headerCount: Int32 = 0

    init(offset: Offset, timestamp: Int64) {
        self.offset = offset
        self.timestamp = timestamp
    }

    /// - Parameter base: the position in the buffer at which the batch's records start.
    init(_ fields: RecordFields, _ header: RecordBatchHeader, at base: Int) {
        self.init(offset: fields.offset(in: header), timestamp: fields.timestamp(in: header))
        if let key = fields.key {
            keyStart = Int32(base + key.lowerBound)
            keySize = Int32(key.count)
        }
        if let value = fields.value {
            valueStart = Int32(base + value.lowerBound)
            valueSize = Int32(value.count)
        }
        guard fields.headerCount > 0 else { return }
        headersStart = Int32(base + fields.headers.lowerBound)
        headersEnd = Int32(base + fields.headers.upperBound)
        headerCount = Int32(fields.headerCount)
    }
}

extension Span<UInt8> {
    fileprivate func copy() -> [UInt8] { unsafe withUnsafeBufferPointer { unsafe [UInt8]($0) } }
}

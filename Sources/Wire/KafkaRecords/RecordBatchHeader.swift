public import KafkaWire

/// The meaning of a record's timestamp (KIP-32).
public enum TimestampType: Int8, CaseIterable, Sendable {
    /// Set by the producer.
    case createTime = 0
    /// Set by the broker on append.
    case logAppendTime = 1

    /// The type's name in Kafka, as in `message.timestamp.type`.
    public var name: String { self == .createTime ? "CreateTime" : "LogAppendTime" }
}

/// The header of a format-2 record batch (KIP-98), or its equivalent for message formats 0 and 1.
///
/// The format-2 layout is big endian, with these sizes in bytes: base offset 8, length 4 (of the
/// bytes after it), partition leader epoch 4, magic 1, CRC-32C 4 (from the attributes to the end),
/// attributes 2, last offset delta 4, base timestamp 8, max timestamp 8, producer id 8, producer
/// epoch 2, base sequence 4, record count 4.
///
/// For a format 0 or 1 message, `baseOffset` is the message's offset, `lastOffsetDelta` is 0 and
/// `recordCount` is 1. A compressed message has the offset of its last record; only `BatchReader`
/// can determine the first offset and the count.
public struct RecordBatchHeader: Equatable, Sendable {
    public var baseOffset: Offset
    /// The size of the batch in bytes, excluding the base offset and this length field.
    public var batchLength: Int32
    public var partitionLeaderEpoch: LeaderEpoch
    /// The message format version: 0, 1 or 2.
    public var magic: Int8
    /// CRC-32C in format 2, CRC-32 in the others.
    public var crc: UInt32
    public var attributes: Int16
    /// The last record's offset minus `baseOffset`. It is preserved when compaction removes that
    /// record.
    public var lastOffsetDelta: Int32
    /// The timestamp that record timestamp deltas are relative to, in milliseconds since the epoch.
    /// It is the delete horizon if that attribute is set (KIP-534).
    public var baseTimestamp: Int64
    /// The largest record timestamp in milliseconds since the epoch, or -1 for none. With
    /// log-append time, it applies to all records.
    public var maxTimestamp: Int64
    public var producerID: ProducerID
    public var producerEpoch: Int16
    public var baseSequence: Int32
    public var recordCount: Int32

    /// The size of a format-2 header in bytes.
    public static let byteCount = 61
    /// The number of leading bytes that `batchLength` does not count.
    public static let logOverhead = 12
    /// The sentinel for a missing timestamp.
    public static let noTimestamp: Int64 = -1
    /// The sentinel for a missing sequence number or producer epoch.
    public static let noSequence: Int32 = -1
    public static let noProducerEpoch: Int16 = -1

    public init(
        baseOffset: Offset = .zero, batchLength: Int32 = 49,
        partitionLeaderEpoch: LeaderEpoch = .none, magic: Int8 = 2, crc: UInt32 = 0,
        attributes: Int16 = 0, lastOffsetDelta: Int32 = 0, baseTimestamp: Int64 = noTimestamp,
        maxTimestamp: Int64 = noTimestamp, producerID: ProducerID = .none,
        producerEpoch: Int16 = noProducerEpoch, baseSequence: Int32 = noSequence,
        recordCount: Int32 = 0
    ) {
        self.baseOffset = baseOffset
        self.batchLength = batchLength
        self.partitionLeaderEpoch = partitionLeaderEpoch
        self.magic = magic
        self.crc = crc
        self.attributes = attributes
        self.lastOffsetDelta = lastOffsetDelta
        self.baseTimestamp = baseTimestamp
        self.maxTimestamp = maxTimestamp
        self.producerID = producerID
        self.producerEpoch = producerEpoch
        self.baseSequence = baseSequence
        self.recordCount = recordCount
    }
}

/// The byte positions of the fields in a batch.
enum BatchLayout {
    static let length = 8
    static let partitionLeaderEpoch = 12
    static let magic = 16
    static let crc = 17
    static let attributes = 21
    static let lastOffsetDelta = 23
    static let baseTimestamp = 27
    static let maxTimestamp = 35
    static let producerID = 43
    static let producerEpoch = 51
    static let baseSequence = 53
    static let recordCount = 57
    /// The number of bytes up to and including `magic`, the minimum needed to determine the format.
    static let byteCountToMagic = 17
}

/// The bits of `RecordBatchHeader.attributes`.
enum BatchAttributes {
    static let compressionMask: Int16 = 0x07
    static let logAppendTime: Int16 = 0x08
    static let transactional: Int16 = 0x10
    static let control: Int16 = 0x20
    static let deleteHorizon: Int16 = 0x40
}

extension RecordBatchHeader {
    /// The size of the whole batch, including its header.
    @inlinable public var sizeInBytes: Int { Int(batchLength) + Self.logOverhead }
    /// The offset of the last record (also after compaction has removed it).
    @inlinable public var lastOffset: Offset { baseOffset + Int64(lastOffsetDelta) }
    /// The offset immediately after this batch.
    @inlinable public var nextOffset: Offset { lastOffset + 1 }

    /// The compression codec. Traps if the attributes specify an unknown codec, which is possible
    /// only for a header not parsed from bytes.
    public var compression: CompressionType {
        let id = Int8(attributes & BatchAttributes.compressionMask)
        guard let type = CompressionType(rawValue: id) else {
            preconditionFailure("the batch attributes have the unknown compression type \(id)")
        }
        return type
    }
    public var timestampType: TimestampType {
        attributes & BatchAttributes.logAppendTime == 0 ? .createTime : .logAppendTime
    }
    public var isTransactional: Bool { attributes & BatchAttributes.transactional != 0 }
    /// Returns whether the batch at `position` is transactional, reading only its attributes. Its
    /// header must be complete.
    public static func isTransactional(_ bytes: RawSpan, at position: Int) -> Bool {
        bytes.load(Int16.self, at: position + 21) & BatchAttributes.transactional != 0
    }
    /// Whether the batch contains control records, which are not for consumers.
    public var isControl: Bool { attributes & BatchAttributes.control != 0 }
    /// When the cleaner may drop the tombstones and markers in the batch, in milliseconds since the
    /// epoch; `nil` until it has been set (KIP-534).
    public var deleteHorizonMs: Int64? {
        attributes & BatchAttributes.deleteHorizon == 0 ? nil : baseTimestamp
    }
    /// Whether an idempotent producer wrote the batch.
    public var hasProducerID: Bool { producerID > .none }
    /// The sequence of the last record, which wraps after `Int32.max` to 0; -1 when there is none.
    public var lastSequence: Int32 {
        baseSequence == Self.noSequence
            ? Self.noSequence : Self.sequence(baseSequence, plus: lastOffsetDelta)
    }

    /// Returns `sequence` advanced by `count`, wrapping from `Int32.max` to 0. Both must be
    /// non-negative.
    public static func sequence(_ sequence: Int32, plus count: Int32) -> Int32 {
        Int32(truncatingIfNeeded: (Int64(sequence) + Int64(count)) & 0x7FFF_FFFF)
    }
}

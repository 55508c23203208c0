public import KafkaWire

/// A header of a record (KIP-82).
public struct RecordHeader: Hashable, Sendable {
    public var key: String
    public var value: [UInt8]?
    public init(key: String, value: [UInt8]?) {
        self.key = key
        self.value = value
    }

    /// Compares the keys by their UTF-8 bytes, not by canonical equivalence.
    public static func == (a: RecordHeader, b: RecordHeader) -> Bool {
        a.key.utf8.elementsEqual(b.key.utf8) && a.value == b.value
    }
}

/// One record, decoded.
public struct Record: Hashable, Sendable {
    public var offset: Offset
    /// The record's timestamp in milliseconds since the epoch, or -1 for none.
    public var timestamp: Int64
    public var key: [UInt8]?
    /// The record's value. In a compacted topic, `nil` is a tombstone.
    public var value: [UInt8]?
    /// The record's headers. Message formats 0 and 1 have none.
    public var headers: [RecordHeader]

    public init(
        offset: Offset = .zero, timestamp: Int64 = RecordBatchHeader.noTimestamp, key: [UInt8]?,
        value: [UInt8]?, headers: [RecordHeader] = []
    ) {
        self.offset = offset
        self.timestamp = timestamp
        self.key = key
        self.value = value
        self.headers = headers
    }
}

/// A record header with its converted value.
public struct ConnectHeader: Sendable, Hashable {
    public var key: String
    public var content: SchemaAndValue

    public init(_ key: String, _ content: SchemaAndValue) {
        self.key = key
        self.content = content
    }
}

/// The fields common to source and sink records, which transforms operate on.
public struct ConnectRecord: Sendable, Hashable {
    public var topic: String
    /// Nil lets the producer choose.
    public var partition: Int32?
    public var key: SchemaAndValue
    public var value: SchemaAndValue
    /// Milliseconds since the epoch. Nil uses the time of sending.
    public var timestamp: Int64?
    /// The headers, in order. Keys may repeat.
    public var headers: [ConnectHeader]
    /// The offset that a sink record was consumed from. Nil for a source record.
    public let offset: Int64?

    public init(
        topic: String, partition: Int32? = nil, key: SchemaAndValue = .null,
        value: SchemaAndValue, timestamp: Int64? = nil, headers: [ConnectHeader] = [],
        offset: Int64? = nil
    ) {
        self.topic = topic
        self.partition = partition
        self.key = key
        self.value = value
        self.timestamp = timestamp
        self.headers = headers
        self.offset = offset
    }

    /// Whether the record has neither a value nor a value schema. It deletes its key in a compacted
    /// topic.
    public var isTombstone: Bool { value.value.isNull && value.schema == nil }
}

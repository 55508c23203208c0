public import KafkaRecords
public import KafkaWire

/// A record to be sent.
public struct ProducerRecord: Sendable, Equatable {
    public var topic: String
    /// The destination partition; `nil` lets the producer choose.
    public var partition: Int32?
    /// Records with equal keys go to the same partition.
    public var key: [UInt8]?
    /// `nil` is a tombstone in a compacted topic.
    public var value: [UInt8]?
    public var headers: [RecordHeader]
    /// Milliseconds since the epoch; `nil` uses the current time.
    public var timestamp: Int64?

    public init(
        topic: String, partition: Int32? = nil, key: [UInt8]? = nil, value: [UInt8]?,
        headers: [RecordHeader] = [], timestamp: Int64? = nil
    ) {
        self.topic = topic
        self.partition = partition
        self.key = key
        self.value = value
        self.headers = headers
        self.timestamp = timestamp
    }

    /// Creates a record from strings, encoded as UTF-8.
    public init(topic: String, key: String? = nil, value: String) {
        self.init(topic: topic, key: key.map { Array($0.utf8) }, value: Array(value.utf8))
    }

    /// Creates a tombstone for a string key: `ProducerRecord(topic: "birds", key: "dodo", value:
    /// nil)`.
    public init(topic: String, key: String, value: Never?) {
        self.init(topic: topic, key: Array(key.utf8), value: nil)
    }

    /// The approximate size of the record in a batch, at most a dozen bytes too low.
    package var estimatedSize: Int {
        var size = 12 + (key?.count ?? 0) + (value?.count ?? 0)
        for header in headers { size += 4 + header.key.utf8.count + (header.value?.count ?? 0) }
        return size
    }
}

/// Where a record was written.
public struct RecordMetadata: Sendable, Hashable {
    public var topic: String
    public var partition: Int32
    /// `nil` if the broker returned no offset: with `acks=0`, or for a duplicate of a record that
    /// an earlier attempt wrote long before.
    public var offset: Offset?
    /// The record's timestamp in milliseconds since the epoch. It is the broker's time if the topic
    /// uses `LogAppendTime`.
    public var timestamp: Int64

    /// Creates record metadata, for example to test a callback.
    public init(topic: String, partition: Int32, offset: Offset?, timestamp: Int64) {
        self.topic = topic
        self.partition = partition
        self.offset = offset
        self.timestamp = timestamp
    }
}

public import KafkaRecords
import KafkaWire

/// A record as the steps of a topology see it.
public struct Record<Key: Sendable, Value: Sendable>: Sendable {
    /// `nil` for a record without a key.
    public var key: Key?
    public var value: Value
    /// Event time in milliseconds since the epoch.
    public var timestamp: Int64
    @usableFromInline var origin: RecordOrigin

    @inlinable public init(key: Key?, value: Value, timestamp: Int64) {
        self.init(key: key, value: value, timestamp: timestamp, origin: RecordOrigin())
    }

    @inlinable init(key: Key?, value: Value, timestamp: Int64, origin: RecordOrigin) {
        self.key = key
        self.value = value
        self.timestamp = timestamp
        self.origin = origin
    }

    /// The headers, in order. A key may occur more than once.
    @inlinable public var headers: [RecordHeader] {
        get { origin.headers }
        set { origin.headers = newValue }
    }

    /// The topic that the task read the record from, which is a repartition topic after a
    /// repartition. `nil` for a record that a timer emitted.
    @inlinable public var topic: String? { origin.source?.partition.topic }
    /// The record's partition of `topic`.
    @inlinable public var partition: Int32? { origin.source?.partition.partition }
    /// The record's offset in `partition`.
    @inlinable public var offset: Int64? { origin.source == nil ? nil : origin.offset }
}

extension Record: Equatable where Key: Equatable, Value: Equatable {
    /// Compares the keys, values, timestamps and headers, but not the records' positions.
    @inlinable public static func == (a: Record, b: Record) -> Bool {
        a.key == b.key && a.value == b.value && a.timestamp == b.timestamp && a.headers == b.headers
    }
}

/// A record without its value, which may be a tombstone.
///
/// The compiler passes this type instead of `Record` to a closure of `filter`, `split`, `rekey` or
/// `to` that does not read `value`. Such a closure is therefore also called for tombstones.
public struct RecordEnvelope<Key: Sendable>: Sendable {
    /// `nil` for a record without a key.
    public let key: Key?
    /// Event time in milliseconds since the epoch.
    public let timestamp: Int64
    @usableFromInline let origin: RecordOrigin

    @inlinable init<Value>(_ record: Record<Key, Value>) {
        key = record.key
        timestamp = record.timestamp
        origin = record.origin
    }

    /// The headers, in order. A key may occur more than once.
    @inlinable public var headers: [RecordHeader] { origin.headers }

    /// The topic that the task read the record from, which is a repartition topic after a
    /// repartition. `nil` for a record that a timer emitted.
    @inlinable public var topic: String? { origin.source?.partition.topic }
    /// The record's partition of `topic`.
    @inlinable public var partition: Int32? { origin.source?.partition.partition }
    /// The record's offset in `partition`.
    @inlinable public var offset: Int64? { origin.source == nil ? nil : origin.offset }
}

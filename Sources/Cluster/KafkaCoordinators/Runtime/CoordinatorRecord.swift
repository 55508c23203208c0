public import KafkaProtocol
public import KafkaWire

/// A decoded key and value of a coordinator's log.
public protocol CoordinatorRecord: Sendable {
    /// The key: the record type as an int16, then the key's fields in version 0.
    func encodedKey() throws(WireError) -> [UInt8]
    /// The value: its version as an int16, then its fields; `nil` for a tombstone.
    func encodedValue() throws(WireError) -> [UInt8]?
    /// Decodes a record. Returns `nil` for a type that this build does not know, which is skipped.
    static func decode(key: RawSpan, value: RawSpan?) throws(WireError) -> Self?
}

extension CoordinatorRecordKey {
    /// Returns the key encoded for the log.
    public func coordinatorKey() throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        writer.write(Self.recordType)
        try encode(to: &writer, version: 0)
        return writer.toArray()
    }
}

extension CoordinatorRecordValue {
    /// Returns the value encoded for the log in `version`.
    public func coordinatorValue(version: Int16) throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        writer.write(version)
        try encode(to: &writer, version: version)
        return writer.toArray()
    }

    /// Decodes a value from the log. Returns `nil` for a tombstone.
    public static func read(_ bytes: RawSpan?) throws(WireError) -> Self? {
        guard let bytes else { return nil }
        var reader = WireReader(bytes)
        let version = try reader.readInt16()
        return try Self(from: &reader, version: version)
    }
}

/// Converts record keys or values to and from bytes. Each instance belongs to one task and may
/// cache schemas.
///
/// It is created from its properties with the prefix (`key.converter.`, `value.converter.`)
/// removed, and with `converter.type` set to `key`, `value` or `header`.
public protocol Converter: Sendable {
    /// Serializes data for Kafka. Returns nil for a tombstone.
    ///
    /// - Throws: `DataError` naming the value that does not match its schema or the format.
    mutating func fromConnect(
        topic: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]?

    /// Deserializes bytes from Kafka.
    ///
    /// - Throws: `DataError` if the bytes are not in the expected format.
    mutating func toConnect(topic: String, _ bytes: [UInt8]?) throws(DataError) -> SchemaAndValue

    /// Returns the schema lookup that the last failed conversion needs, or nil if it failed for
    /// another reason. Retry the conversion after passing the result to `applyLookup`.
    mutating func takeLookup() -> SchemaLookup?
    mutating func applyLookup(_ lookup: SchemaLookup, _ answer: SchemaLookupResult)
        throws(DataError)
}

extension Converter {
    public mutating func takeLookup() -> SchemaLookup? { nil }
    public mutating func applyLookup(
        _ lookup: SchemaLookup, _ answer: SchemaLookupResult
    ) throws(DataError) {}
}

/// Converts header values to and from bytes.
public protocol HeaderConverter: Sendable {
    /// Serializes a header value. Returns nil for null.
    mutating func fromConnect(
        topic: String, header: String, _ data: SchemaAndValue
    ) throws(DataError) -> [UInt8]?

    /// Deserializes a header value.
    mutating func toConnect(
        topic: String, header: String, _ bytes: [UInt8]?
    ) throws(DataError) -> SchemaAndValue
}

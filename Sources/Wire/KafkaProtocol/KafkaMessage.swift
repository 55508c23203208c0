import KafkaWire

/// An independently versioned structure of the protocol or of a log.
public protocol KafkaMessage: WireStruct {
    /// Versions that can be read and written; the newest may still be unstable (see `APIKey`).
    static var validVersions: ClosedRange<Int16> { get }
    /// Creates a message with all fields at their defaults.
    init()
}

/// A request from a client.
public protocol KafkaRequest: KafkaMessage {
    associatedtype Response: KafkaResponse
    static var apiKey: APIKey { get }
}

/// A response from a server.
public protocol KafkaResponse: KafkaMessage {
    static var apiKey: APIKey { get }
}

/// A response that carries the time for which a quota throttles the client (KIP-219).
public protocol ThrottledResponse: KafkaResponse {
    var throttleTimeMs: Int32 { get set }
}

/// The key of a record in a coordinator's log (`__consumer_offsets`, `__transaction_state`,
/// `__share_group_state`): the record type as an int16, then the body in version 0.
public protocol CoordinatorRecordKey: KafkaMessage {
    /// The number that identifies the type of both key and value. It is unique only within one log.
    static var recordType: Int16 { get }
}

/// The value of a record in a coordinator's log: the version as an int16, then the body.
public protocol CoordinatorRecordValue: KafkaMessage {
    /// The record type of the corresponding key.
    static var recordType: Int16 { get }
}

/// The body of a record that names its type and version in its value (see `KafkaRecordUnion`).
public protocol KafkaRecordBody: KafkaMessage {
    static var recordType: Int16 { get }
}

extension KafkaMessage {
    /// Decodes a message from all of `bytes`. Throws `trailingBytes` if any remain.
    public init(decoding bytes: RawSpan, version: Int16) throws(WireError) {
        var reader = WireReader(bytes)
        try self.init(from: &reader, version: version)
        try reader.finish()
    }

    /// Decodes a message from all of `bytes`. Throws `trailingBytes` if any remain.
    public init(decoding bytes: [UInt8], version: Int16) throws(WireError) {
        // Bytes have no padding, so all of the raw span is initialized.
        try unsafe self.init(decoding: bytes.span.bytes, version: version)
    }

    /// Returns the message encoded in `version`.
    public func encoded(version: Int16) throws(WireError) -> [UInt8] {
        var writer = WireWriter()
        try encode(to: &writer, version: version)
        return writer.toArray()
    }

    /// Throws `unsupportedVersion` for a version that the schema does not have.
    @inline(__always) static func check(_ version: Int16) throws(WireError) {
        guard validVersions.contains(version) else { throw .unsupportedVersion(version) }
    }
}

/// Returns the error for a field that is set but does not exist in `version`.
@inline(never) func unsupportedField(_ field: StaticString, _ version: Int16) -> WireError {
    .badValue("\(field) cannot be sent in version \(version)")
}

/// Returns the error for a null field that is not nullable in `version`.
@inline(never) func nullField(_ field: StaticString, _ version: Int16) -> WireError {
    .badValue("\(field) must not be null in version \(version)")
}

extension RecordsField {
    /// The field with null replaced by empty bytes, for versions in which it is not nullable.
    var orEmpty: RecordsField { self == .null ? .bytes([]) : self }
}

public import ClientCore
import KafkaText

/// The parsed body of a v2 produce request: `{"records":[{"key":…,"value":…,"partition":…}]}`.
public struct ProduceBody: Sendable {
    /// The maximum number of records in one request.
    package static let maxRecords = 250_000

    /// The records to produce. If the format uses schemas, their keys and values are still the
    /// request's JSON, and are encoded later.
    public private(set) var records: [ProducerRecord] = []
    public private(set) var keySchema: SchemaChoice?
    public private(set) var valueSchema: SchemaChoice?

    /// - Parameters:
    ///   - partition: the partition in the path, if any. Records must then not specify one.
    /// - Throws: 400 for invalid JSON, 422 for an invalid record, 413 for more than `maxRecords`
    ///   records.
    public init(
        _ bytes: [UInt8], _ format: EmbeddedFormat, to topic: String, partition: Int32?
    ) throws(RESTError) {
        let format: DataFormat = format == .binary ? .binary : .json
        var reader = JSONReader(bytes.span)
        var found: [ProducerRecord] = []
        var key: SchemaChoice?
        var value: SchemaChoice?
        try reader.members { reader, name throws(RESTError) in
            switch name {
            case "records":
                try reader.elements { reader, index throws(RESTError) in
                    guard found.count < Self.maxRecords else {
                        throw RESTError(
                            413,
                            "The request body has more than \(Self.maxRecords) records. Split "
                                + "them into several requests")
                    }
                    found.append(
                        try Self.record(
                            &reader, format,
                            ProducerRecord(topic: topic, partition: partition, value: nil),
                            "records[\(index)]"))
                }
            case "key_schema", "key_schema_id": try SchemaChoice.read(&reader, name, into: &key)
            case "value_schema", "value_schema_id":
                try SchemaChoice.read(&reader, name, into: &value)
            default: throw RESTError(422, "Unrecognized field \(name): expected records")
            }
        }
        try reader.finish()
        guard !found.isEmpty else {
            throw RESTError(
                422, "records must not be empty. Example: {\"records\":[{\"value\":\"…\"}]}")
        }
        records = found
        keySchema = key
        valueSchema = value
    }

    private static func record(
        _ reader: inout JSONReader, _ format: DataFormat, _ empty: ProducerRecord, _ path: String
    ) throws(RESTError) -> ProducerRecord {
        var record = empty
        try reader.members { reader, name throws(RESTError) in
            switch name {
            case "value": record.value = try format.read(&reader, "\(path).value")
            case "key": record.key = try format.read(&reader, "\(path).key")
            case "partition" where empty.partition == nil:
                record.partition = try reader.id("\(path).partition")
            default:
                throw RESTError(
                    422, "Unrecognized field \(path).\(name): expected key, value or partition")
            }
        }
        return record
    }
}

/// Helpers for parsing bodies with records. JSON syntax errors are reported as 400.
extension JSONReader {
    /// Reads an object; `take` has to consume the value of each member.
    mutating func members(
        _ take: (inout JSONReader, String) throws(RESTError) -> Void
    ) throws(RESTError) {
        do throws(DataError) { try open(UInt8(ascii: "{")) } catch {
            throw Self.malformedJSON(error)
        }
        var isFirst = true
        while let name = try nextName(&isFirst) { try take(&self, name) }
    }

    private mutating func nextName(_ isFirst: inout Bool) throws(RESTError) -> String? {
        do throws(DataError) {
            return try next(until: UInt8(ascii: "}"), isFirst: &isFirst) ? try name() : nil
        } catch { throw Self.malformedJSON(error) }
    }

    /// Reads an array. `take` must consume each element.
    mutating func elements(
        _ take: (inout JSONReader, Int) throws(RESTError) -> Void
    ) throws(RESTError) {
        do throws(DataError) { try open(UInt8(ascii: "[")) } catch {
            throw Self.malformedJSON(error)
        }
        var isFirst = true
        var index = 0
        while try hasElement(&isFirst) {
            try take(&self, index)
            index += 1
        }
    }

    private mutating func hasElement(_ isFirst: inout Bool) throws(RESTError) -> Bool {
        do throws(DataError) { return try next(until: UInt8(ascii: "]"), isFirst: &isFirst) } catch
        {
            throw Self.malformedJSON(error)
        }
    }

    mutating func ignore() throws(RESTError) {
        do throws(DataError) { try skip() } catch { throw Self.malformedJSON(error) }
    }

    mutating func finish() throws(RESTError) {
        do throws(DataError) { try end() } catch { throw Self.malformedJSON(error) }
    }

    /// The size in bytes of the largest array or object that `scalar` parses.
    private static var maxQuotedBytes: Int { 4096 }

    /// Reads a value where a string, number, boolean or null is expected. A small array or object
    /// is returned too, so that the caller can quote it in its error message.
    ///
    /// - Throws: `DataError` for a larger array or object, which is never built in memory.
    mutating func scalar() throws(DataError) -> JSONValue {
        let first = peek()
        guard first == .bracket || first == .brace else { return try anyValue() }
        let start = position
        try skip()
        let size = position - start
        position = start
        guard size <= Self.maxQuotedBytes else {
            let kind = first == .bracket ? "an array" : "an object"
            throw failure("expected a string or a number, found \(kind) of \(size) bytes")
        }
        return try anyValue()
    }

    /// Reads a small value and validates it against `shape`.
    mutating func plain(_ shape: Shape, _ path: String) throws(RESTError) -> JSONValue {
        let found: JSONValue
        do throws(DataError) { found = try scalar() } catch { throw Self.malformedJSON(error) }
        try shape.check(found, at: path)
        return found
    }

    /// Reads an integer literal in `range`, without building a value. For anything else, it returns
    /// nil and consumes nothing.
    mutating func integer(in range: ClosedRange<Int64>) -> Int64? {
        guard peek() &- UInt8(ascii: "0") < 10 else { return nil }
        let start = position
        // On a malformed number, rewind, so that the caller parses it again and reports the error.
        if let value = try? number().small, range.contains(value) { return value }
        position = start
        return nil
    }

    /// Reads a partition number, schema ID or schema version. Returns nil for null.
    mutating func id(_ path: String) throws(RESTError) -> Int32? {
        if null() { return nil }
        if let number = integer(in: 0...Int64(Int32.max)) { return Int32(number) }
        return try plain(.nullable(.id), path).integerValue.flatMap { Int32(exactly: $0) }
    }

    /// Reads a string, or a number or Boolean as a string. Returns nil for null if `isNullable`.
    mutating func text(_ path: String, isNullable: Bool = false) throws(RESTError) -> String? {
        guard peek() == .quote else {
            return try plain(isNullable ? .nullable(.text) : .text, path).scalarText
        }
        do throws(DataError) { return try string() } catch { throw Self.malformedJSON(error) }
    }

    private static func malformedJSON(_ error: DataError) -> RESTError {
        RESTError(400, "The request body is not valid JSON: \(error)")
    }
}

import Foundation
import KafkaText
import MartletRegistryClient
import MartletTopology
import SchemaLanguages
public import StreamsCore

extension Format where Value: Codable & SendableMetatype {
    /// JSON in the wire format of Confluent's JSON Schema serializers: a zero byte, the schema's
    /// registry ID, and the value, encoded through `Codable`. Dates are RFC 3339 strings.
    ///
    /// Writing fails for a value that violates the schema. Reading needs no lookup, and accepts any
    /// schema ID.
    ///
    /// - Parameters:
    ///   - subject: the registry subject: the topic name plus `-value` or `-key`.
    ///   - schema: the JSON Schema, which is registered if it is new. Defaults to the subject's
    ///     latest schema, which may have references.
    /// - Throws: `SchemaRegistryError`; `FormatError` for a schema that is not a JSON Schema.
    public static func registeredJSON(
        _: Value.Type = Value.self, subject: String, schema: String? = nil,
        in registry: SchemaRegistry
    ) async throws -> Format {
        let found = try await registry.ask {
            try await $0.writerSchema(schema, .json, under: subject)
        }
        let rules: JSONSchema
        do {
            rules = try JSONSchema(found.text, imports: found.schemaImports, checks: .structure)
        } catch { throw FormatError("schema \(found.id) is not a valid JSON Schema: \(error)") }
        let id = found.id
        let prefix = MessagePrefix(schemaID: found.id).bytes
        return Format(
            encodingVersion: Int64(id),
            write: { value, bytes in
                let json = try registryJSON(value)
                do throws(DataError) { try rules.check(try JSONValue(parsing: json)) } catch {
                    throw FormatError("the value violates schema \(id): \(error)")
                }
                bytes += prefix + json
            },
            read: { bytes in
                let decoder = JSONDecoder()
                decoder.dateDecodingStrategy = .custom {
                    try Date(rfc3339: try $0.singleValueContainer().decode(String.self))
                }
                let payload = try MessagePrefix.split(bytes, hasIndexes: false).payload
                return try decoder.decode(Value.self, from: Data(payload))
            })
    }
}

/// Returns a value as JSON with sorted fields and sets, and with dates as RFC 3339 strings.
///
/// - Parameter allowsNonFinite: whether to write infinities and NaN as Protobuf's strings.
func registryJSON(_ value: some Encodable, allowsNonFinite: Bool = false) throws -> [UInt8] {
    let encoder = JSONEncoder()
    encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
    encoder.dateEncodingStrategy = .custom { date, encoder in
        var container = encoder.singleValueContainer()
        guard let milliseconds = Int64(exactly: (date.timeIntervalSince1970 * 1000).rounded())
        else { throw FormatError("the date \(date.timeIntervalSince1970) s is out of range") }
        try container.encode(ISOInstant(milliseconds: milliseconds).text(.milliseconds))
    }
    if allowsNonFinite {
        encoder.nonConformingFloatEncodingStrategy = .convertToString(
            positiveInfinity: "Infinity", negativeInfinity: "-Infinity", nan: "NaN")
    }
    return Array(try encoder.encode(CanonicalValue(value)))
}

extension Date {
    /// Parses a date and time, with or without fractional seconds.
    init(rfc3339 text: String) throws(FormatError) {
        guard let instant = ISOInstant(text, .rfc3339) else {
            throw FormatError("expected an RFC 3339 date and time, got \(text.prefix(40))")
        }
        self.init(
            timeIntervalSince1970: Double(instant.seconds) + Double(instant.nanoseconds) / 1e9)
    }
}

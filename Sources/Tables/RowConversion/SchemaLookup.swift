import KafkaRecords
import KafkaText
import SchemaLanguages

/// The reference to a registered schema at the start of a key or value, or in a header.
package enum SchemaID: Hashable, Sendable, CustomStringConvertible {
    case number(Int32)
    case guid(UInt128)

    /// The headers in which Confluent's serializers can send the reference.
    package static let keyHeader = "__key_schema_id", valueHeader = "__value_schema_id"

    /// Parses a zero byte and a number, or the byte 1 and a GUID.
    init?(prefixOf bytes: [UInt8]) {
        switch bytes.first {
        case 0 where bytes.count >= 5:
            self = .number((1..<5).reduce(0) { $0 << 8 | Int32(bytes[$1]) })
        case 1 where bytes.count >= 17:
            self = .guid((1..<17).reduce(0) { $0 << 8 | UInt128(bytes[$1]) })
        default: return nil
        }
    }

    /// The number of bytes of the reference.
    var length: Int { if case .number = self { 5 } else { 17 } }

    package var description: String {
        switch self {
        case .number(let number): "\(number)"
        case .guid(let bits):
            Hex.uuid((0..<16).reversed().map { UInt8(truncatingIfNeeded: bits >> ($0 * 8)) })
        }
    }
}

/// The schema registry's response for a schema ID.
package enum SchemaLookupResult: Sendable {
    case found(ParsedSchema)
    /// The registry has no such ID, or the schema cannot be parsed, so the record is bad.
    case invalid(String)
    /// The schema is not registered for the topic's keys.
    case unrelated
    /// The registry did not respond, or denied the request.
    case unavailable(String)
}

/// A source of registered schemas.
package protocol SchemaLookup {
    /// Returns the schema with this ID. It may block. `RowMapper` caches only `found`.
    ///
    /// - Parameter isKey: whether the ID is that of a key. A binary key can look like one with an
    ///   ID, so a schema that is not registered for the topic's keys must be `unrelated`.
    func schema(_ id: SchemaID, isKey: Bool) -> SchemaLookupResult
}

extension [RecordHeader] {
    /// Returns the value of the last header with this name.
    @inline(__always) package func lastValue(named name: String) -> [UInt8]? {
        isEmpty ? nil : last { $0.key.hasSameBytes(as: name) }?.value
    }
}

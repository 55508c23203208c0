import KafkaText
import KafkaWire

/// Decodes bytes by a `RecordSchema` to the JSON that Kafka prints for them.
package struct RecordDecoder {
    private let schema: RecordSchema
    private let version: Int
    private let isFlexible: Bool

    /// Decodes the fields of `schema` in `version`. Trailing bytes are ignored.
    package static func decode(
        _ schema: RecordSchema, _ version: Int, from reader: inout WireReader
    ) throws(WireError) -> JSONValue {
        guard schema.versions.contains(version) else {
            throw .unsupportedVersion(Int16(clamping: version))
        }
        let decoder = RecordDecoder(
            schema: schema, version: version,
            isFlexible: schema.flexible?.contains(version) ?? false)
        return try decoder.object(schema.fields, &reader)
    }

    private func object(
        _ fields: [RecordSchema.Field], _ reader: inout WireReader
    ) throws(WireError) -> JSONValue {
        let present = fields.filter { $0.versions.contains(version) }
        var values: [Int: JSONValue] = [:]
        for (index, field) in present.enumerated() where field.tag == nil {
            values[index] = try value(field, &reader)
        }
        if isFlexible { try tagged(present, &values, &reader) }
        var members: [(String, JSONValue)] = []
        for (index, field) in present.enumerated() {
            guard let value = values[index] else { continue }
            if field.tag != nil, value == defaultValue(field) { continue }
            members.append((field.jsonName, value))
        }
        return .object(JSONObject(members))
    }

    private func tagged(
        _ fields: [RecordSchema.Field], _ values: inout [Int: JSONValue], _ reader: inout WireReader
    ) throws(WireError) {
        var previous = -1
        for _ in 0..<(try reader.readTaggedFieldCount()) {
            let (tag, size) = try reader.readTag(after: previous)
            previous = tag
            let start = reader.offset
            if let index = fields.firstIndex(where: { $0.tag == tag }) {
                values[index] = try value(fields[index], &reader)
            }
            let used = reader.offset - start
            guard used <= size else { throw .badTaggedFields }
            _ = try reader.take(size - used)
        }
    }

    private func value(
        _ field: RecordSchema.Field, _ reader: inout WireReader
    ) throws(WireError) -> JSONValue {
        let isNullable = field.nullable?.contains(version) ?? false
        switch field.type {
        case .array(let element):
            guard
                let count = try reader.readArrayCount(compact: isFlexible, minimumElementSize: 1)
            else { return .null }
            var elements: [JSONValue] = []
            for _ in 0..<count { elements.append(try single(element, &reader)) }
            return .array(elements)
        case .structure:
            if isNullable {
                // Null is encoded as a negative byte, or as zero within a tagged field.
                if field.tag == nil, try reader.readInt8() < 0 { return .null }
                if field.tag != nil, try reader.readUnsignedVarint() == 0 { return .null }
            }
            return try single(field.type, &reader)
        case .scalar: return try single(field.type, &reader)
        }
    }

    private func single(
        _ type: RecordSchema.FieldType, _ reader: inout WireReader
    ) throws(WireError) -> JSONValue {
        switch type {
        case .array: throw .badValue("nested arrays are not supported")
        case .structure(let name): return try object(schema.structs[name] ?? [], &reader)
        case .scalar(let name):
            switch name {
            case "bool": return .boolean(try reader.readBool())
            case "int8": return .integer(try reader.readInt8())
            case "int16": return .integer(try reader.readInt16())
            case "uint16": return .integer(try reader.readUInt16())
            case "int32": return .integer(try reader.readInt32())
            case "uint32": return .integer(try reader.readUInt32())
            case "int64": return .integer(try reader.readInt64())
            case "float64": return .double(try reader.readFloat64())
            case "uuid": return .string(try reader.readUUID().description)
            case "bytes":
                let bytes = try reader.readNullableBytes(compact: isFlexible)
                return bytes.map { .string(Base64.encode($0)) } ?? .null
            default:
                return try reader.readNullableString(compact: isFlexible).map(JSONValue.string)
                    ?? .null
            }
        }
    }

    /// Returns the field's default value. A tagged field with this value is omitted from the JSON.
    private func defaultValue(_ field: RecordSchema.Field) -> JSONValue? {
        if field.defaultText == "null" { return .null }
        switch field.type {
        case .array: return .array([])
        case .structure: return nil
        case .scalar("bool"): return .boolean(field.defaultText == "true")
        case .scalar("string"), .scalar("bytes"): return .string(field.defaultText ?? "")
        case .scalar("uuid"): return .string(KafkaUUID.zero.description)
        case .scalar("float64"): return .double(Double(field.defaultText ?? "0") ?? 0)
        case .scalar: return .integer(Int64(field.defaultText ?? "0") ?? 0)
        }
    }
}

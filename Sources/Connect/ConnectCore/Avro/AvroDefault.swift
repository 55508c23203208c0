import KafkaText

/// Converts default values to and from Avro's JSON encoding, in which bytes are a string with one
/// character per byte.
enum AvroDefault {
    static func json(_ value: ConnectValue, _ schema: ConnectSchema) -> JSONValue {
        switch value {
        case .null: .null
        case .boolean(let value): .boolean(value)
        case .int8, .int16, .int32, .int64: .integer(value.integer ?? 0)
        case .float32(let value): .number("\(value)")
        case .float64(let value): .number("\(value)")
        case .string(let value): .string(value)
        case .bytes(let value): text(value)
        case .decimal(let value): text(value.unscaled)
        case .date(let value):
            .integer((try? schema.logicalType?.number(ofDate: value)) ?? value)
        case .array(let elements):
            .array(elements.map { json($0, schema.valueSchema ?? schema) })
        case .map(let map):
            .object(
                JSONObject(
                    map.entries.map {
                        ($0.key.string ?? "", json($0.value, schema.valueSchema ?? schema))
                    }))
        case .struct(let fields):
            .object(
                JSONObject(
                    zip(fields.schema.fields, fields.values).map {
                        ($0.name, json($1, $0.schema))
                    }))
        }
    }

    private static func text(_ bytes: [UInt8]) -> JSONValue {
        var text = ""
        for byte in bytes { text.unicodeScalars.append(Unicode.Scalar(byte)) }
        return .string(text)
    }

    /// Converts an Avro default to a Connect value. Returns null for a map, a struct, or a default
    /// that does not match the schema.
    static func value(_ json: JSONValue, _ schema: ConnectSchema) -> ConnectValue {
        switch schema.logicalType {
        case .decimal?:
            guard let bytes = bytes(json), let scale = try? schema.decimalScale else {
                return .null
            }
            return .decimal(ConnectDecimal(unscaled: bytes, scale: scale))
        case .date?: return json.integer.map { .date(days: Int32(truncatingIfNeeded: $0)) } ?? .null
        case .time?, .timestamp?: return json.integer.map { .date(Int64($0)) } ?? .null
        case nil: break
        }
        let number = json.integer
        let value: ConnectValue? =
            switch schema.type {
            case .int8: number.flatMap { Int8(exactly: $0) }.map { .int8($0) }
            case .int16: number.flatMap { Int16(exactly: $0) }.map { .int16($0) }
            case .int32: number.flatMap { Int32(exactly: $0) }.map { .int32($0) }
            case .int64: number.map { .int64(Int64($0)) }
            case .float32: json.double.map { .float32(Float($0)) }
            case .float64: json.double.map { .float64($0) }
            case .boolean: json.boolean.map { .boolean($0) }
            case .string: json.string.map { .string($0) }
            case .bytes: bytes(json).map { .bytes($0) }
            case .array:
                schema.valueSchema.flatMap { items in
                    json.array.map { .array($0.map { AvroDefault.value($0, items) }) }
                }
            case .map, .struct: nil
            }
        return value ?? .null
    }

    private static func bytes(_ json: JSONValue) -> [UInt8]? {
        json.string.map { $0.unicodeScalars.map { UInt8(truncatingIfNeeded: $0.value) } }
    }
}

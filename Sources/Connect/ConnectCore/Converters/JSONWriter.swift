import KafkaSecurity
import KafkaText

/// How decimals are written in JSON.
enum DecimalFormat {
    /// The unscaled value's bytes in base64. Decoding needs the schema's scale.
    case base64
    /// A JSON number that keeps its trailing zeros.
    case numeric
}

/// Writes JSON that is byte-identical to the Java converter's: the same member order, no
/// whitespace, Java's number format, and minimal escaping.
struct JSONWriter {
    private(set) var bytes: [UInt8] = []
    let decimalFormat: DecimalFormat
    /// Whether to replace null with the schema's default value, if any.
    let fillsDefaults: Bool

    mutating func append(_ text: String) { bytes += text.utf8 }

    mutating func append(raw other: [UInt8]) { bytes += other }

    mutating func reserve(_ count: Int) { bytes.reserveCapacity(count) }

    /// Appends a value of `schema`, or a schemaless value if it is nil.
    mutating func append(_ value: ConnectValue, _ schema: ConnectSchema?) throws(DataError) {
        if value.isNull { return try appendNull(schema) }
        if let schema {
            if let type = schema.logicalType { return try append(value, type, schema) }
            guard value.type == schema.type else {
                throw DataError(
                    "expected a value of schema \(schema), got a value of type \(value.typeName)")
            }
        }
        switch value {
        case .null: append("null")
        case .boolean(let value): append(value ? "true" : "false")
        case .int8(let value): JavaNumbers.append(Int64(value), to: &bytes)
        case .int16(let value): JavaNumbers.append(Int64(value), to: &bytes)
        case .int32(let value): JavaNumbers.append(Int64(value), to: &bytes)
        case .int64(let value): JavaNumbers.append(value, to: &bytes)
        case .float32(let value): append(number: value)
        case .float64(let value): append(number: value)
        case .string(let value): bytes.append(quoted: value)
        case .bytes(let value): append(base64: value)
        case .decimal(let value): value.append(to: &bytes)
        case .date: throw DataError("cannot serialize a date to JSON without a schema")
        case .array(let elements): try append(elements, schema?.valueSchema)
        case .map(let map): try append(map, schema)
        case .struct(let value): try append(value, schema)
        }
    }

    private mutating func appendNull(_ schema: ConnectSchema?) throws(DataError) {
        if let schema {
            if fillsDefaults, !schema.defaultValue.isNull {
                return try append(schema.defaultValue, schema)
            }
            guard schema.isOptional else {
                throw DataError("the value is null, but its schema (\(schema)) is not optional")
            }
        }
        append("null")
    }

    /// Appends a float. NaN and the infinities are written as strings.
    private mutating func append(number value: some BinaryFloatingPoint & CustomStringConvertible) {
        if !value.isFinite { bytes.append(.quote) }
        JavaNumbers.append(value, to: &bytes)
        if !value.isFinite { bytes.append(.quote) }
    }

    private mutating func append(base64 value: [UInt8]) {
        bytes.append(.quote)
        Base64.encode(value, into: &bytes)
        bytes.append(.quote)
    }

    private mutating func append(
        _ value: ConnectValue, _ type: LogicalType, _ schema: ConnectSchema
    ) throws(DataError) {
        switch (type, value) {
        case (.decimal, .decimal(let value)) where decimalFormat == .numeric:
            value.append(to: &bytes)
        case (.decimal, .decimal(let value)):
            append(base64: try schema.unscaled(value))
        case (_, .date(let milliseconds)):
            JavaNumbers.append(try type.number(ofDate: milliseconds), to: &bytes)
        default:
            throw DataError(
                "expected a value of schema \(schema), got a value of type \(value.typeName)")
        }
    }

    private mutating func append(
        _ elements: [ConnectValue], _ schema: ConnectSchema?
    ) throws(DataError) {
        bytes.append(.bracket)
        for (index, element) in elements.enumerated() {
            if index > 0 { bytes.append(.comma) }
            try append(element, schema)
        }
        bytes.append(.closingBracket)
    }

    /// Appends a map as an object, or as an array of pairs if its keys are not strings.
    private mutating func append(_ map: ConnectMap, _ schema: ConnectSchema?) throws(DataError) {
        let isObject =
            schema.map { $0.keySchema?.type == .string }
            ?? map.entries.allSatisfy { $0.key.string != nil }
        bytes.append(isObject ? .brace : .bracket)
        for (index, entry) in map.entries.enumerated() {
            if index > 0 { bytes.append(.comma) }
            if isObject {
                guard let key = entry.key.string else {
                    throw DataError("expected a map key of type string, got \(entry.key.typeName)")
                }
                bytes.append(quoted: key)
                bytes.append(.colon)
                try append(entry.value, schema?.valueSchema)
            } else {
                bytes.append(.bracket)
                try append(entry.key, schema?.keySchema)
                bytes.append(.comma)
                try append(entry.value, schema?.valueSchema)
                bytes.append(.closingBracket)
            }
        }
        bytes.append(isObject ? .closingBrace : .closingBracket)
    }

    private mutating func append(
        _ value: ConnectStruct, _ schema: ConnectSchema?
    ) throws(DataError) {
        guard schema == nil || value.schema == schema else {
            throw DataError(
                "the struct's own schema differs from the expected schema (\(value.schema))")
        }
        bytes.append(.brace)
        for field in value.schema.fields {
            if field.index > 0 { bytes.append(.comma) }
            bytes += field.quotedName
            bytes.append(.colon)
            do throws(DataError) {
                try append(value.values[field.index], field.schema)
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        bytes.append(.closingBrace)
    }
}

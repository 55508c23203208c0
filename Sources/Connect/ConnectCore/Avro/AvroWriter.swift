import SchemaLanguages

/// Encodes Connect data in Avro, using the schema that `AvroSchemaGenerator` derives.
package enum AvroWriter {
    /// - Throws: `DataError` naming the field that does not match its schema.
    package static func write(
        _ value: ConnectValue, _ schema: ConnectSchema?, _ options: AvroOptions = AvroOptions(),
        to bytes: inout [UInt8]
    ) throws(DataError) {
        guard let schema else { return try writeAnything(value, to: &bytes) }
        var value = value
        if schema.isOptional, !schema.isAvroUnion(options) {
            let isNullFirst = schema.defaultValue.isNull
            bytes.append(zigZag: value.isNull == isNullFirst ? 0 : 1)
            if value.isNull { return }
        } else if value.isNull {
            value = schema.defaultValue
        }
        switch value {
        case .null where schema.isAvroUnion(options) && schema.isOptional:
            bytes.append(zigZag: 0)
        case .boolean(let value) where schema.type == .boolean: bytes.append(value ? 1 : 0)
        case .int8, .int16, .int32, .int64:
            guard schema.type.isPrimitive else { throw mismatch(value, schema) }
            bytes.append(zigZag: value.integer ?? 0)
        case .float32(let value) where schema.type == .float32: bytes.append(bits: value.bitPattern)
        case .float64(let value) where schema.type == .float64: bytes.append(bits: value.bitPattern)
        case .string(let text) where schema.type == .string:
            guard let symbols = schema.avroSymbols(options) else {
                return bytes.append(data: Array(text.utf8))
            }
            guard let index = symbols.firstIndex(of: text) else {
                throw DataError("\(text) is not a symbol of the enum \(schema)")
            }
            bytes.append(zigZag: Int64(index))
        case .bytes(let data) where schema.type == .bytes:
            guard let size = schema.avroFixedSize else { return bytes.append(data: data) }
            guard data.count == size else {
                throw DataError("expected \(size) bytes for \(schema), got \(data.count)")
            }
            bytes += data
        case .decimal(let value): bytes.append(data: try schema.unscaled(value))
        case .date(let milliseconds):
            let number = try schema.logicalType?.number(ofDate: milliseconds)
            bytes.append(zigZag: number ?? milliseconds)
        case .array(let elements) where schema.type == .array:
            try write(elements, schema, options, to: &bytes)
        case .map(let map) where schema.type == .map: try write(map, schema, options, to: &bytes)
        case .struct(let fields) where schema.type == .struct:
            try write(fields, schema, options, to: &bytes)
        default: throw mismatch(value, schema)
        }
    }

    private static func mismatch(_ value: ConnectValue, _ schema: ConnectSchema) -> DataError {
        DataError("a value of type \(value.typeName) does not match its schema, \(schema)")
    }

    private static func write(
        _ elements: [ConnectValue], _ schema: ConnectSchema, _ options: AvroOptions,
        to bytes: inout [UInt8]
    ) throws(DataError) {
        if !elements.isEmpty { bytes.append(zigZag: Int64(elements.count)) }
        for element in elements { try write(element, schema.valueSchema, options, to: &bytes) }
        bytes.append(0)
    }

    /// Writes a map as one block of keys and values. The bytes are the same whether the Avro schema
    /// is a map or an array of key-value records.
    private static func write(
        _ map: ConnectMap, _ schema: ConnectSchema, _ options: AvroOptions,
        to bytes: inout [UInt8]
    ) throws(DataError) {
        if !map.isEmpty { bytes.append(zigZag: Int64(map.count)) }
        let keys: ConnectSchema? = schema.isAvroMap(options) ? .string : schema.keySchema
        for entry in map.entries {
            if entry.key.isNull, schema.isAvroMap(options) {
                throw DataError("an Avro map cannot have a null key; unset allow.optional.map.keys")
            }
            try write(entry.key, keys, options, to: &bytes)
            try write(entry.value, schema.valueSchema, options, to: &bytes)
        }
        bytes.append(0)
    }

    private static func write(
        _ fields: ConnectStruct, _ schema: ConnectSchema, _ options: AvroOptions,
        to bytes: inout [UInt8]
    ) throws(DataError) {
        if schema.isAvroUnion(options) {
            guard let index = fields.values.firstIndex(where: { !$0.isNull }) else {
                throw DataError("all branches of a union are null, but one must have a value")
            }
            let isNullFirst = schema.isOptional && schema.defaultValue.isNull
            bytes.append(zigZag: Int64(index + (isNullFirst ? 1 : 0)))
            let branch = ConnectSchema.required(fields.schema.fields[index].schema)
            return try write(fields.values[index], branch, options, to: &bytes)
        }
        for field in fields.schema.fields {
            do throws(DataError) {
                let value = fields.value(of: field, fillsDefault: !options.ignoresDefaults)
                try write(value, field.schema, options, to: &bytes)
            } catch { throw DataError("field \(field.name): \(error)") }
        }
    }

    /// Writes schemaless data as a record with one field per type, of which at most one is
    /// non-null.
    private static func writeAnything(
        _ value: ConnectValue, to bytes: inout [UInt8]
    ) throws(DataError) {
        let place: Int? =
            switch value {
            case .null: nil
            case .boolean: 0
            case .bytes: 1
            case .float64: 2
            case .float32: 3
            case .int8, .int16, .int32: 4
            case .int64: 5
            case .string: 6
            case .array: 7
            case .map: 8
            case .struct, .decimal, .date:
                throw DataError(
                    "cannot serialize a value of type \(value.typeName) to Avro without a schema")
            }
        for index in 0..<9 {
            bytes.append(zigZag: index == place ? 1 : 0)
            guard index == place else { continue }
            switch value {
            case .boolean(let value): bytes.append(value ? 1 : 0)
            case .bytes(let data): bytes.append(data: data)
            case .float64(let value): bytes.append(bits: value.bitPattern)
            case .float32(let value): bytes.append(bits: value.bitPattern)
            case .string(let text): bytes.append(data: Array(text.utf8))
            case .array(let elements):
                if !elements.isEmpty { bytes.append(zigZag: Int64(elements.count)) }
                for element in elements { try writeAnything(element, to: &bytes) }
                bytes.append(0)
            case .map(let map):
                if !map.isEmpty { bytes.append(zigZag: Int64(map.count)) }
                for entry in map.entries {
                    try writeAnything(entry.key, to: &bytes)
                    try writeAnything(entry.value, to: &bytes)
                }
                bytes.append(0)
            default: bytes.append(zigZag: value.integer ?? 0)
            }
        }
    }
}

extension [UInt8] {
    /// Appends Avro's `bytes`: the length, then the data.
    package mutating func append(data: [UInt8]) {
        append(zigZag: Int64(data.count))
        self += data
    }

    /// Appends `bits` in little-endian order.
    fileprivate mutating func append(bits: some FixedWidthInteger) {
        for shift in stride(from: 0, to: bits.bitWidth, by: 8) {
            append(UInt8(truncatingIfNeeded: bits >> shift))
        }
    }
}

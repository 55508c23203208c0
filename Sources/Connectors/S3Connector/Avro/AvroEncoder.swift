import MartletConnect

/// Encodes data in Avro's binary format, matching the schema that `AvroSchema` generates.
struct AvroEncoder {
    private(set) var bytes: [UInt8] = []

    mutating func append(_ value: ConnectValue, _ schema: ConnectSchema) throws(DataError) {
        let value = value.isNull ? schema.defaultValue : value
        if schema.isOptional {
            append(value.isNull ? 0 : 1)
            if value.isNull { return }
        }
        switch (schema.type, value) {
        case (_, .date(let milliseconds)):
            append(schema.logicalType == .date ? milliseconds / 86_400_000 : milliseconds)
        case (_, .decimal(let decimal)): append(counted: try schema.unscaled(decimal))
        case (.boolean, .boolean(let flag)): bytes.append(flag ? 1 : 0)
        case (.float32, .float32(let number)): bytes.append(fixed: number.bitPattern)
        case (.float64, .float64(let number)): bytes.append(fixed: number.bitPattern)
        case (.string, .string(let text)): append(counted: Array(text.utf8))
        case (.bytes, .bytes(let data)): append(counted: data)
        case (.array, .array(let elements)):
            let schema = schema.valueSchema ?? .optionalString
            if !elements.isEmpty { append(Int64(elements.count)) }
            for element in elements { try append(element, schema) }
            append(0)
        case (.map, .map(let map)):
            let keys = schema.keySchema ?? .string
            let values = schema.valueSchema ?? .optionalString
            if !map.isEmpty { append(Int64(map.count)) }
            for entry in map.entries {
                try append(entry.key, keys)
                try append(entry.value, values)
            }
            append(0)
        case (.struct, .struct(let value)):
            for field in schema.fields {
                do throws(DataError) { try append(value.value(of: field), field.schema) } catch {
                    throw DataError("field \(field.name): \(error)")
                }
            }
        default:
            guard let number = value.integer, schema.type.isPrimitive else {
                throw DataError("a value of another type where \(schema) is expected")
            }
            append(number)
        }
    }

    /// Appends a zigzag varint.
    mutating func append(_ number: Int64) { bytes.append(zigZag: number) }

    /// Appends length-prefixed bytes.
    mutating func append(counted data: [UInt8]) {
        append(Int64(data.count))
        bytes += data
    }
}

/// The framing of Avro object container files.
enum AvroFile {
    /// Returns the file header.
    ///
    /// - Parameter marker: the 16-byte sync marker that ends each block.
    static func header(schema: String, deflates: Bool, marker: [UInt8]) -> [UInt8] {
        var encoder = AvroEncoder()
        let entries = [("avro.schema", schema), ("avro.codec", deflates ? "deflate" : "null")]
        encoder.append(Int64(entries.count))
        for (name, value) in entries {
            encoder.append(counted: Array(name.utf8))
            encoder.append(counted: Array(value.utf8))
        }
        encoder.append(0)
        return Array("Obj\u{1}".utf8) + encoder.bytes + marker
    }

    static func block(_ content: [UInt8], count: Int, marker: [UInt8]) -> [UInt8] {
        var encoder = AvroEncoder()
        encoder.append(Int64(count))
        encoder.append(counted: content)
        return encoder.bytes + marker
    }
}

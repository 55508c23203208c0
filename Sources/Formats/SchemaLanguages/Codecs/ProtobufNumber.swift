import KafkaText
import KafkaWire

/// A number, Boolean or enum in its wire representation.
package enum ProtobufNumber {
    case varint(UInt64)
    case fixed64(UInt64)
    case fixed32(UInt32)

    package var bits: UInt64 {
        switch self {
        case .varint(let bits), .fixed64(let bits): bits
        case .fixed32(let bits): UInt64(bits)
        }
    }

    package init?(_ value: ProtobufReader.Value) {
        switch value {
        case .varint(let bits): self = .varint(bits)
        case .fixed64(let bits): self = .fixed64(bits)
        case .fixed32(let bits): self = .fixed32(bits)
        case .range: return nil
        }
    }

    package init(
        packed kind: ProtobufLayout.Kind, _ reader: inout ProtobufReader
    ) throws(DataError) {
        switch kind {
        case .scalar(.double), .scalar(.fixed64), .scalar(.sfixed64):
            self = .fixed64(try reader.fixed64())
        case .scalar(.float), .scalar(.fixed32), .scalar(.sfixed32):
            self = .fixed32(try reader.fixed32())
        default: self = .varint(try reader.varint())
        }
    }

    package func fits(_ kind: ProtobufLayout.Kind) -> Bool {
        switch (self, kind) {
        case (.fixed64, .scalar(.double)), (.fixed64, .scalar(.fixed64)),
            (.fixed64, .scalar(.sfixed64)), (.fixed32, .scalar(.float)),
            (.fixed32, .scalar(.fixed32)), (.fixed32, .scalar(.sfixed32)), (.varint, .enumeration):
            true
        case (.varint, .scalar(let scalar)):
            switch scalar {
            case .int32, .int64, .uint32, .uint64, .sint32, .sint64, .bool: true
            default: false
            }
        default: false
        }
    }

    package func append(to writer: inout ProtobufWriter) {
        switch self {
        case .varint(let bits): writer.append(varint: bits)
        case .fixed64(let bits): writer.append(fixed64: bits)
        case .fixed32(let bits): writer.append(fixed32: bits)
        }
    }

    package func write(_ field: Int, to writer: inout ProtobufWriter) {
        switch self {
        case .varint(let bits): writer.varint(field, bits)
        case .fixed64(let bits): writer.fixed64(field, bits)
        case .fixed32(let bits): writer.fixed32(field, bits)
        }
    }

    // MARK: JSON

    init(_ value: JSONValue, _ scalar: ProtobufScalar) throws(DataError) {
        switch scalar {
        case .bool:
            // Map keys are given as strings.
            guard let flag = value.boolean ?? value.string.flatMap(Bool.init) else {
                throw DataError("\(value) is not a boolean")
            }
            self = .varint(flag ? 1 : 0)
        case .double: self = .fixed64(try Self.double(value).bitPattern)
        case .float: self = .fixed32(Float(try Self.double(value)).bitPattern)
        case .int32, .sfixed32, .sint32:
            let number: Int32 = try Self.integer(value, scalar)
            self = ProtobufNumber(Int64(number), scalar)
        case .int64, .sfixed64, .sint64:
            let number: Int64 = try Self.integer(value, scalar)
            self = ProtobufNumber(number, scalar)
        case .uint32: self = .varint(UInt64(try Self.integer(value, scalar) as UInt32))
        case .fixed32: self = .fixed32(try Self.integer(value, scalar))
        case .uint64: self = .varint(try Self.integer(value, scalar))
        case .fixed64: self = .fixed64(try Self.integer(value, scalar))
        case .string, .bytes: throw DataError("\(value) is not a number")
        }
    }

    private static func integer<Value: FixedWidthInteger>(
        _ value: JSONValue, _ scalar: ProtobufScalar
    ) throws(DataError) -> Value {
        let text: String? =
            switch value {
            case .number(let text), .string(let text): text
            default: nil
            }
        if let number = text.flatMap({ Value($0) }) { return number }
        // 1.0 and 1e3 are integers too.
        if let number = text.flatMap(Double.init).flatMap({ Value(exactly: $0) }) { return number }
        throw DataError("\(value) is not a valid \(scalar)")
    }

    private static func double(_ value: JSONValue) throws(DataError) -> Double {
        switch value {
        case .string("NaN"): return .nan
        case .string("Infinity"): return .infinity
        case .string("-Infinity"): return -.infinity
        case .number(let text), .string(let text):
            if let number = Double(text), number.isFinite { return number }
        default: break
        }
        throw DataError("\(value) is not a number")
    }

    func json(_ scalar: ProtobufScalar) -> JSONValue {
        switch scalar {
        case .bool: .boolean(bits != 0)
        case .int32, .sfixed32: .integer(Int32(truncatingIfNeeded: bits))
        case .uint32, .fixed32: .integer(UInt32(truncatingIfNeeded: bits))
        case .sint32:
            .integer(Int32(truncatingIfNeeded: bits >> 1) ^ -Int32(truncatingIfNeeded: bits & 1))
        case .int64, .sfixed64: .string("\(Int64(bitPattern: bits))")
        case .uint64, .fixed64: .string("\(bits)")
        case .sint64: .string("\(Int64(zigZag: bits))")
        case .double: Self.json(Double(bitPattern: bits))
        case .float: Self.json(Float(bitPattern: UInt32(truncatingIfNeeded: bits)))
        case .string, .bytes: .null
        }
    }

    /// Converts a float to JSON. NaN and the infinities become strings.
    static func json(_ value: some BinaryFloatingPoint & CustomStringConvertible) -> JSONValue {
        if value.isNaN { return .string("NaN") }
        if value.isInfinite { return .string(value < 0 ? "-Infinity" : "Infinity") }
        return .number(value.description)
    }

    // MARK: Bytes

    /// Decodes base64 in either the standard or the URL-safe alphabet.
    static func data(_ value: JSONValue) throws(DataError) -> [UInt8] {
        guard let text = value.string else {
            throw DataError("expected a base64 string, got \(value.kind)")
        }
        guard let data = Base64.decodeAnyVariant(text) else {
            throw DataError("the string is not valid base64")
        }
        return data
    }

    static func json(data: [UInt8]) -> JSONValue { .string(Base64.encode(data)) }
}

// MARK: Integers

extension ProtobufNumber {
    /// Encodes an integer, truncated to the width of its type.
    package init(_ value: Int64, _ scalar: ProtobufScalar) {
        let short = Int32(truncatingIfNeeded: value)
        switch scalar {
        case .sint32: self = .varint(UInt64(UInt32(bitPattern: short << 1 ^ short >> 31)))
        case .uint32: self = .varint(UInt64(UInt32(bitPattern: short)))
        case .fixed32, .sfixed32: self = .fixed32(UInt32(bitPattern: short))
        case .sint64: self = .varint(UInt64(bitPattern: value << 1 ^ value >> 63))
        case .fixed64, .sfixed64: self = .fixed64(UInt64(bitPattern: value))
        default: self = .varint(UInt64(bitPattern: value))
        }
    }

    /// Returns the integer value. Unsigned 64-bit values are reinterpreted as signed.
    package func integer(_ scalar: ProtobufScalar) -> Int64 {
        switch scalar {
        case .int32, .sfixed32: Int64(Int32(truncatingIfNeeded: bits))
        case .uint32, .fixed32: Int64(UInt32(truncatingIfNeeded: bits))
        case .sint32, .sint64: Int64(zigZag: bits)
        default: Int64(bitPattern: bits)
        }
    }
}

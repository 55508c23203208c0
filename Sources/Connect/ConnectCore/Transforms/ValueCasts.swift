import KafkaText

extension ConnectValue {
    /// Casts the value by Java's rules: narrowing keeps the low bits, fractions are truncated, and
    /// out-of-range floats saturate.
    ///
    /// - Throws: `DataError` for a string that is not a valid number of the type, and for bytes,
    ///   arrays, maps and structs.
    func cast(to type: SchemaType, from schema: ConnectSchema?) throws(DataError) -> ConnectValue {
        if isNull { return .null }
        if type == .string { return .string(try castToString) }
        var value = self
        if case .date(let milliseconds) = self {
            value = .int64(try (schema?.logicalType ?? .timestamp).number(ofDate: milliseconds))
        }
        switch type {
        case .int8: return .int8(try value.whole(Int8.self))
        case .int16: return .int16(try value.whole(Int16.self))
        case .int32: return .int32(try value.whole(Int32.self))
        case .int64: return .int64(try value.whole(Int64.self))
        case .float32:
            if case .string(let text) = value {
                return .float32(try parsed(text, JavaNumbers.float(text), type))
            }
            if case .decimal(let decimal) = value {
                return .float32(Float(decimal.description) ?? .nan)
            }
            if let integer = value.integer { return .float32(Float(integer)) }
            return .float32(Float(try value.real()))
        case .float64: return .float64(try value.real())
        case .boolean: return .boolean(try value.truth)
        default: throw DataError("Cast: cannot cast to the type \(type.rawValue)")
        }
    }

    private func parsed<Number>(
        _ text: String, _ number: Number?, _ type: SchemaType
    ) throws(DataError) -> Number {
        guard let number else { throw DataError("cannot cast \"\(text)\" to \(type.rawValue)") }
        return number
    }

    private var castToString: String {
        get throws(DataError) {
            switch self {
            case .bytes, .date: return headerText
            case .array, .map, .struct:
                throw DataError("Cast: cannot cast a value of type \(typeName) to a string")
            default: return try javaText
            }
        }
    }

    private func whole<Number: FixedWidthInteger>(_: Number.Type) throws(DataError) -> Number {
        switch self {
        case .string(let text):
            guard let number = Number(text) else {
                throw DataError("cannot cast \"\(text)\" to a \(Number.bitWidth)-bit integer")
            }
            return number
        case .float32, .float64:
            let real = try real()
            // Java converts through a 32-bit integer unless the target has 64 bits.
            if Number.bitWidth == 64 {
                return Number(truncatingIfNeeded: saturated(real, Int64.self))
            }
            return Number(truncatingIfNeeded: saturated(real, Int32.self))
        case .boolean(let value): return value ? 1 : 0
        case .decimal(let value): return Number(truncatingIfNeeded: value.truncated)
        default:
            guard let integer else {
                throw DataError("Cast: cannot cast a value of type \(typeName) to a number")
            }
            return Number(truncatingIfNeeded: integer)
        }
    }

    private func real() throws(DataError) -> Double {
        switch self {
        case .float32(let value): return Double(value)
        case .float64(let value): return value
        case .boolean(let value): return value ? 1 : 0
        case .decimal(let value): return Double(value.description) ?? .nan
        case .string(let text): return try parsed(text, JavaNumbers.double(text), .float64)
        default:
            guard let integer else {
                throw DataError("Cast: cannot cast a value of type \(typeName) to a number")
            }
            return Double(integer)
        }
    }

    /// The value as a boolean: true for a number whose integer part is not zero, and for the string
    /// `true` in any case.
    private var truth: Bool {
        get throws(DataError) {
            if case .string(let text) = self { return text.lowercased() == "true" }
            return try whole(Int64.self) != 0
        }
    }
}

/// Returns the integer part, clamped to the type's range. NaN becomes 0.
private func saturated<Number: FixedWidthInteger>(_ value: Double, _: Number.Type) -> Number {
    if value.isNaN { return 0 }
    // Compare with `-min`, which equals `max + 1`: `Double` represents it exactly, but may round
    // `max`.
    if value >= -Double(Number.min) { return .max }
    return value <= Double(Number.min) ? .min : Number(value)
}

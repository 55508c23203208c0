import KafkaSecurity
import KafkaText

/// The state for decoding one JSON value: whether nulls are replaced with defaults, and how many
/// more values the record may decode to.
private struct PayloadOptions {
    let fillsDefaults: Bool
    var budget: ValueBudget

    init(_ fillsDefaults: Bool, byteCount: Int) {
        self.fillsDefaults = fillsDefaults
        budget = ValueBudget(byteCount: byteCount)
    }
}

/// Decodes Connect data from JSON, with or without a schema.
extension JSONReader {
    /// Reads a schemaless value. Integers become int64, or decimals if they overflow; other numbers
    /// become float64.
    package mutating func value() throws(DataError) -> ConnectValue {
        switch peek() {
        case .brace:
            var options = PayloadOptions(false, byteCount: 0)
            return .map(try object(nil, &options))
        case .bracket:
            try open(.bracket)
            var elements: [ConnectValue] = []
            var isFirst = true
            while try next(until: .closingBracket, isFirst: &isFirst) {
                elements.append(try value())
            }
            return .array(elements)
        case .quote: return .string(try string())
        case UInt8(ascii: "t"), UInt8(ascii: "f"): return .boolean(try boolean())
        case UInt8(ascii: "n") where null(): return .null
        default:
            let number = try number()
            if let small = number.small { return .int64(small) }
            if number.isWhole { return .decimal(try decimal(number)) }
            return .float64(double(number))
        }
    }

    /// Reads a value of `schema`, or a schemaless value if it is nil.
    ///
    /// - Parameter fillsDefaults: whether to replace null with the schema's default value, if any.
    mutating func value(
        _ schema: ConnectSchema?, fillsDefaults: Bool
    ) throws(DataError) -> ConnectValue {
        var options = PayloadOptions(fillsDefaults, byteCount: bytes.count)
        return try value(schema, &options)
    }

    private mutating func value(
        _ schema: ConnectSchema?, _ options: inout PayloadOptions
    ) throws(DataError) -> ConnectValue {
        guard let schema else { return try value() }
        if null() { return try absent(schema, &options) }
        if let type = schema.logicalType { return try logical(type, schema) }
        switch schema.type {
        case .boolean: return .boolean(try boolean())
        case .int8: return .int8(try integer(schema))
        case .int16: return .int16(try integer(schema))
        case .int32: return .int32(try integer(schema))
        case .int64: return .int64(try integer(schema))
        case .float32:
            if let value: Float = try notFinite() { return .float32(value) }
            let number = try number()
            return .float32(float(number))
        case .float64:
            if let value: Double = try notFinite() { return .float64(value) }
            let number = try number()
            return .float64(double(number))
        case .string: return .string(try string())
        case .bytes: return .bytes(try binary())
        case .array:
            try open(.bracket)
            var elements: [ConnectValue] = []
            var isFirst = true
            while try next(until: .closingBracket, isFirst: &isFirst) {
                elements.append(try value(schema.valueSchema, &options))
            }
            return .array(elements)
        case .map:
            if schema.keySchema?.type == .string {
                return .map(try object(schema.valueSchema, &options))
            }
            return .map(try pairs(schema, &options))
        case .struct: return .struct(try structure(schema, &options))
        }
    }

    /// Converts a number without loss of precision.
    private func decimal(_ number: JSONNumber) throws(DataError) -> ConnectDecimal {
        if let small = number.small { return ConnectDecimal(small) }
        guard let decimal = ConnectDecimal(text(number)) else {
            throw failure("the number \(text(number)) is out of range")
        }
        return decimal
    }

    /// Returns the value of a null or missing field.
    private func absent(
        _ schema: ConnectSchema, _ options: inout PayloadOptions
    ) throws(DataError) -> ConnectValue {
        // Count the default against the record's limit on decoded values even if the field stays
        // null, since a later read of the struct substitutes the default.
        try options.budget.charge(schema.defaultWeight)
        if options.fillsDefaults, !schema.defaultValue.isNull { return schema.defaultValue }
        guard schema.isOptional else {
            throw failure("the value is null, but its schema (\(schema)) is not optional")
        }
        return .null
    }

    /// Reads an integer that `Value` can represent exactly.
    private mutating func integer<Value: FixedWidthInteger>(
        _ schema: ConnectSchema
    ) throws(DataError) -> Value {
        let number = try number()
        if let small = number.small, let value = Value(exactly: small) { return value }
        let decimal = try decimal(number)
        guard let whole = decimal.exactInteger, let value = Value(exactly: whole) else {
            throw failure("\(decimal) is not a valid value for the schema \(schema)")
        }
        return value
    }

    /// Reads NaN or an infinity, which are encoded as JSON strings. Returns nil if the next token
    /// is not a string.
    private mutating func notFinite<Value: BinaryFloatingPoint>() throws(DataError) -> Value? {
        guard peek() == .quote else { return nil }
        switch try string() {
        case "NaN": return .nan
        case "Infinity": return .infinity
        case "-Infinity": return -.infinity
        case let text: throw failure("expected a number, got \"\(text)\"")
        }
    }

    /// Reads base64-encoded bytes.
    private mutating func binary() throws(DataError) -> [UInt8] {
        let text = try string()
        let hasWhitespace = text.utf8.contains { $0 <= 0x20 }
        let digits = hasWhitespace ? text.filter { !$0.isWhitespace } : text
        guard let bytes = Base64.decode(digits) else {
            throw failure("expected bytes, but the string is not valid Base64")
        }
        return bytes
    }

    private mutating func logical(
        _ type: LogicalType, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectValue {
        if type == .decimal {
            guard peek() == .quote else {
                let number = try number()
                return .decimal(try decimal(number))
            }
            return .decimal(ConnectDecimal(unscaled: try binary(), scale: try schema.decimalScale))
        }
        guard let number = try number().small else {
            throw failure("expected an integer for the schema \(schema)")
        }
        switch type {
        case .date:
            if let days = Int32(exactly: number) { return .date(days: days) }
        case .time:
            if (0...LogicalType.millisecondsPerDay).contains(number) { return .date(number) }
        case .timestamp, .decimal: return .date(number)
        }
        throw failure("\(number) is out of range for \(schema)")
    }
}

// MARK: Objects

extension JSONReader {
    /// Reads an object as a map. For a duplicate name, the last value wins.
    private mutating func object(
        _ valueSchema: ConnectSchema?, _ options: inout PayloadOptions
    ) throws(DataError) -> ConnectMap {
        var entries = UniqueEntries()
        try open(.brace)
        var isFirst = true
        while try next(until: .closingBrace, isFirst: &isFirst) {
            let name = try name()
            entries.set(.string(name), try value(valueSchema, &options))
        }
        if keepsOrder { return ConnectMap(uniqueEntries: entries.entries) }
        return JavaHashOrder.filled(entries.entries)
    }

    /// Reads a map with non-string keys, encoded as an array of key-value pairs.
    private mutating func pairs(
        _ schema: ConnectSchema, _ options: inout PayloadOptions
    ) throws(DataError) -> ConnectMap {
        var entries = UniqueEntries()
        try open(.bracket)
        var isFirst = true
        while try next(until: .closingBracket, isFirst: &isFirst) {
            try open(.bracket)
            let key = try value(schema.keySchema, &options)
            try expect(.comma)
            let value = try value(schema.valueSchema, &options)
            var isFirst = false
            if try next(until: .closingBracket, isFirst: &isFirst) {
                throw failure("a map entry must be an array of exactly one key and one value")
            }
            entries.set(key, value)
        }
        return JavaHashOrder.filled(entries.entries)
    }

    /// Reads a struct's fields in any order, ignoring unknown members.
    private mutating func structure(
        _ schema: ConnectSchema, _ options: inout PayloadOptions
    ) throws(DataError) -> ConnectStruct {
        try options.budget.charge(schema.fields.count)
        var values = [ConnectValue](repeating: .null, count: schema.fields.count)
        try open(.brace)
        var isFirst = true
        var expected = 0
        while try next(until: .closingBrace, isFirst: &isFirst) {
            guard let field = try field(of: schema, expected) else {
                try skip()
                continue
            }
            expected = field.index + 1
            if null() {
                values[field.index] = .null
                continue
            }
            do throws(DataError) {
                values[field.index] = try value(field.schema, &options)
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        for field in schema.fields where values[field.index].isNull {
            do throws(DataError) {
                values[field.index] = try absent(field.schema, &options)
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        return ConnectStruct(schema, values)
    }

    /// Reads a member's name, with a fast path for members in schema order.
    private mutating func field(
        of schema: ConnectSchema, _ expected: Int
    ) throws(DataError) -> ConnectField? {
        if peek() == .quote, expected < schema.fields.count {
            let field = schema.fields[expected]
            if starts(with: field.quotedName) {
                position += field.quotedName.count
                try expect(.colon)
                return field
            }
        }
        return schema.field(try name())
    }
}

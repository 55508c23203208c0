import KafkaConfig
import KafkaText

/// Infers a typed value from a string, by the rules of Connect's `Values`. It recognizes null,
/// booleans, numbers (in the narrowest type), ISO 8601 dates and times, and arrays and maps of
/// these and of quoted strings. Anything else is a string.
///
/// Java parses `12,34` and `12:30` as 12 and ignores the rest. Here, input that is not entirely one
/// value stays a string, and so does a nonexistent date.
struct TypeInference {
    /// The input is not a valid array or map.
    private struct NotACollection: Error {}

    /// Maximum nesting depth. Deeper input is treated as a string.
    static let maxDepth = 100

    private var tokens: ValueTokens

    /// Returns the value and schema inferred from a string.
    static func value(_ text: String) -> SchemaAndValue {
        guard !text.isEmpty else { return SchemaAndValue(.string, .string(text)) }
        var inference = TypeInference(tokens: ValueTokens(text))
        do throws(NotACollection) {
            let found = try inference.value(depth: 0) ?? .null
            if inference.tokens.isAtEnd { return found }
        } catch {
            // The text is not a valid literal, so it is returned as a string below.
        }
        return SchemaAndValue(.string, .string(text))
    }

    /// Parses the next value. Returns nil for null.
    private mutating func value(depth: Int) throws(NotACollection) -> SchemaAndValue? {
        guard depth <= Self.maxDepth else { throw NotACollection() }
        if depth > 0, tokens.take("\"") { return quoted() }
        if tokens.take("null") { return nil }
        if tokens.take("true") { return SchemaAndValue(.boolean, .boolean(true)) }
        if tokens.take("false") { return SchemaAndValue(.boolean, .boolean(false)) }
        if tokens.take("[") { return try array(depth) }
        if tokens.take("{") { return try map(depth) }
        let token = tokens.next().javaTrimmed
        guard let first = token.utf8.first else { throw NotACollection() }
        let isDigit = (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(first)
        if isDigit, let date = temporal(from: token) { return date }
        if isDigit || first == UInt8(ascii: "+") || first == UInt8(ascii: "-"),
            let decimal = ConnectDecimal(token)
        {
            return Self.number(decimal)
        }
        throw NotACollection()
    }

    /// Parses a quoted string up to its closing quote. Returns a date value if the whole string is
    /// an ISO 8601 date, time or timestamp.
    private mutating func quoted() -> SchemaAndValue {
        var text = ""
        while !tokens.isAtEnd, !tokens.take("\"", skipsBlanks: false) { text += tokens.next() }
        return Self.temporal(text) ?? SchemaAndValue(.string, .string(text))
    }

    /// Parses an ISO 8601 date, time or timestamp that starts with `token`. The tokenizer splits at
    /// colons, so a time such as `12:30:00.000Z` spans five tokens.
    private mutating func temporal(from token: String) -> SchemaAndValue? {
        let start = tokens
        var text = token
        for _ in 0..<4 where !tokens.isAtEnd { text += tokens.next() }
        if let date = Self.temporal(text) { return date }
        tokens = start
        return Self.temporal(token)
    }

    private static func temporal(_ text: String) -> SchemaAndValue? {
        let isEscaped = text.utf8.contains(.backslash)
        let text = isEscaped ? text.replacing("\\:", with: ":") : text
        let known: (DatePattern, ConnectSchema)? =
            switch text.utf8.count {
            case 10: (.day, .date)
            case 13: (.time, .time)
            case 24: (.timestamp, .timestamp)
            default: nil
            }
        guard let (format, schema) = known else { return nil }
        guard let date = format.milliseconds(text), format.string(date) == text else { return nil }
        return SchemaAndValue(schema, .date(date))
    }

    /// Returns an integer in the narrowest type that fits. Other numbers become floats, or decimals
    /// if out of range.
    private static func number(_ decimal: ConnectDecimal) -> SchemaAndValue {
        if let whole = decimal.exactInteger {
            if let value = Int8(exactly: whole) { return SchemaAndValue(.int8, .int8(value)) }
            if let value = Int16(exactly: whole) { return SchemaAndValue(.int16, .int16(value)) }
            if let value = Int32(exactly: whole) { return SchemaAndValue(.int32, .int32(value)) }
            return SchemaAndValue(.int64, .int64(whole))
        }
        let text = decimal.description
        if decimal.scale != 0 {
            if let value = Float(text), value.isFinite {
                return SchemaAndValue(.float32, .float32(value))
            }
            if let value = Double(text), value.isFinite {
                return SchemaAndValue(.float64, .float64(value))
            }
        }
        return SchemaAndValue(.decimal(scale: decimal.scale), .decimal(decimal))
    }
}

// MARK: Collections

extension TypeInference {
    private mutating func array(_ depth: Int) throws(NotACollection) -> SchemaAndValue {
        var elements: [ConnectValue] = []
        var common = CommonSchema()
        while !tokens.take("]") {
            if tokens.isAtEnd { throw NotACollection() }
            let element = try value(depth: depth + 1)
            common.merge(element?.schema)
            elements.append(element?.value ?? .null)
            if tokens.take("]") { break }
            if !tokens.take(",") { throw NotACollection() }
        }
        var builder = SchemaBuilder(.array)
        builder.valueSchema = common.schema
        if let schema = common.schema {
            for index in elements.indices {
                elements[index] = try convert(elements[index], to: schema)
            }
        }
        return SchemaAndValue(builder.unchecked, .array(elements))
    }

    private mutating func map(_ depth: Int) throws(NotACollection) -> SchemaAndValue {
        var entries: [ConnectMap.Entry] = []
        var keys = CommonSchema()
        var values = CommonSchema()
        while !tokens.take("}") {
            guard let key = try value(depth: depth + 1), tokens.take(":") else {
                throw NotACollection()
            }
            if tokens.isAtEnd { throw NotACollection() }
            let value = try value(depth: depth + 1)
            keys.merge(key.schema)
            values.merge(value?.schema)
            entries.append(ConnectMap.Entry(key.value, value?.value ?? .null))
            _ = tokens.take(",")
            if tokens.isAtEnd { throw NotACollection() }
        }
        var builder = SchemaBuilder(.map)
        builder.keySchema = keys.schema
        builder.valueSchema = keys.schema == nil ? nil : values.schema
        var result = UniqueEntries()
        for entry in entries {
            var key = entry.key
            var value = entry.value
            if let schema = builder.keySchema { key = try convert(key, to: schema) }
            if let schema = builder.valueSchema { value = try convert(value, to: schema) }
            result.set(key, value)
        }
        return SchemaAndValue(builder.unchecked, .map(ConnectMap(uniqueEntries: result.entries)))
    }

    /// Widens a number to the type that all elements have in common.
    private func convert(
        _ value: ConnectValue, to schema: ConnectSchema
    ) throws(NotACollection) -> ConnectValue {
        if value.isNull { throw NotACollection() }
        guard let number = value.integer else {
            switch (schema.type, value) {
            case (.float64, .float32(let value)): return .float64(Double(value))
            case (.int32, .date), (.int64, .date):
                if schema.logicalType == nil { throw NotACollection() }
                return value
            default: return value
            }
        }
        switch (schema.logicalType, schema.type) {
        case (.date, _): return .date(days: Int32(truncatingIfNeeded: number))
        case (.time, _):
            guard (0...LogicalType.millisecondsPerDay).contains(number) else {
                throw NotACollection()
            }
            return .date(number)
        case (.timestamp, _): return .date(number)
        case (_, .int16): return .int16(Int16(truncatingIfNeeded: number))
        case (_, .int32): return .int32(Int32(truncatingIfNeeded: number))
        case (_, .int64): return .int64(number)
        case (_, .float32): return .float32(Float(number))
        case (_, .float64): return .float64(Double(number))
        default: return value
        }
    }
}

/// Finds the common schema of a collection's elements.
private struct CommonSchema {
    private(set) var schema: ConnectSchema?
    private var isMixed = false

    private static let widths: [SchemaType] = [.int8, .int16, .int32, .int64, .float32, .float64]

    mutating func merge(_ latest: ConnectSchema?) {
        guard let latest, !isMixed else { return }
        guard let schema, schema.type != latest.type else {
            self.schema = latest
            return
        }
        guard let width = Self.widths.firstIndex(of: schema.type),
            let latestWidth = Self.widths.firstIndex(of: latest.type)
        else {
            self.schema = nil
            isMixed = true
            return
        }
        if latestWidth > width { self.schema = latest }
    }
}

import KafkaSecurity
import KafkaText

/// Converts JSON to Connect data of a schema built by `JSONSchemaStructs`.
struct JSONSchemaDataReader {
    private var budget: ValueBudget

    /// Converts a whole document of `byteCount` bytes.
    ///
    /// - Throws: `DataError` naming the member that does not match its schema, or if `ValueBudget`
    ///   is exceeded.
    static func read(
        _ json: JSONValue, _ schema: ConnectSchema, byteCount: Int
    ) throws(DataError) -> ConnectValue {
        var reader = JSONSchemaDataReader(budget: ValueBudget(byteCount: byteCount))
        return try reader.value(json, schema)
    }

    /// - Parameter json: nil for a missing member.
    private mutating func value(
        _ json: JSONValue?, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectValue {
        guard let json, json != .null else {
            try budget.charge(schema.defaultWeight)
            if !schema.defaultValue.isNull { return schema.defaultValue }
            // A missing member becomes null even if required; downstream code may reject it.
            if json == nil || schema.isOptional { return .null }
            throw DataError("the value is null, but its schema (\(schema)) is not optional")
        }
        if let type = schema.logicalType { return try logical(json, type, schema) }
        switch (schema.type, json) {
        case (.boolean, .boolean(let value)): return .boolean(value)
        case (.string, .string(let text)): return .string(text)
        case (.bytes, .string(let text)): return .bytes(try bytes(text))
        case (.int8, .number), (.int16, .number), (.int32, .number), (.int64, .number):
            return try whole(json, schema)
        case (.float32, _): if let value: Float = float(json) { return .float32(value) }
        case (.float64, _): if let value: Double = float(json) { return .float64(value) }
        case (.array, .array(let elements)):
            var values: [ConnectValue] = []
            for element in elements {
                values.append(try value(element, schema.valueSchema ?? .string))
            }
            return .array(values)
        case (.map, _): return .map(try map(json, schema))
        case (.struct, _):
            return .struct(
                JSONSchemaNames.isUnion(schema)
                    ? try union(json, schema) : try structure(json, schema))
        default: break
        }
        throw DataError("expected a value of schema \(schema), got \(json.kind)")
    }

    // MARK: Primitives

    private func whole(
        _ json: JSONValue, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectValue {
        guard
            let number = json.integer
                ?? ConnectDecimal(json.description)?.exactInteger.map({ Int($0) }),
            case let value = ConnectValue.integer(Int64(number), schema.type),
            value.integer == Int64(number)
        else { throw DataError("\(json) is not a valid value for the schema \(schema)") }
        return value
    }

    private func float<Value: BinaryFloatingPoint & LosslessStringConvertible>(
        _ json: JSONValue
    ) -> Value? {
        switch json {
        case .number(let text): Value(text)
        case .string("NaN"): Value.nan
        case .string("Infinity"): Value.infinity
        case .string("-Infinity"): -Value.infinity
        default: nil
        }
    }

    private func bytes(_ text: String) throws(DataError) -> [UInt8] {
        guard let bytes = Base64.decode(text) else {
            throw DataError("expected bytes, but the string is not valid Base64")
        }
        return bytes
    }

    private func logical(
        _ json: JSONValue, _ type: LogicalType, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectValue {
        if type == .decimal {
            switch json {
            case .number(let text): if let value = ConnectDecimal(text) { return .decimal(value) }
            case .string(let text):
                return .decimal(
                    ConnectDecimal(unscaled: try bytes(text), scale: try schema.decimalScale))
            default: break
            }
            throw DataError("\(json) is not a valid value for the schema \(schema)")
        }
        guard let number = json.integer else {
            throw DataError("\(json) is not a valid value for the schema \(schema)")
        }
        if type == .date, let days = Int32(exactly: number) { return .date(days: days) }
        guard type != .date, type != .time || 0...86_400_000 ~= number else {
            throw DataError("\(number) is out of range for \(schema)")
        }
        return .date(Int64(number))
    }

    // MARK: Maps and structs

    private mutating func map(
        _ json: JSONValue, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectMap {
        let keys = schema.keySchema ?? .string
        let values = schema.valueSchema ?? .string
        var entries = UniqueEntries()
        if keys.type == .string, !keys.isOptional, let object = json.object {
            for member in object.members {
                entries.set(.string(member.name), try value(member.value, values))
            }
        } else if keys.type != .string || keys.isOptional, let list = json.array {
            for entry in list {
                guard let key = entry["key"], let item = entry["value"] else {
                    throw DataError("expected a map entry with a key and a value, got \(entry)")
                }
                entries.set(try value(key, keys), try value(item, values))
            }
        } else {
            throw DataError("expected a value of schema \(schema), got \(json.kind)")
        }
        return JavaHashOrder.filled(entries.entries)
    }

    private mutating func structure(
        _ json: JSONValue, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectStruct {
        guard let object = json.object else {
            throw DataError("expected a value of schema \(schema), got \(json.kind)")
        }
        try budget.charge(schema.fields.count)
        var values: [ConnectValue] = []
        for field in schema.fields {
            do throws(DataError) {
                values.append(try value(object[field.name], field.schema))
            } catch {
                throw DataError("field \(field.name): \(error)")
            }
        }
        return ConnectStruct(schema, values)
    }

    /// Reads a `oneOf` value. Picks the first non-struct branch whose type matches the JSON, or
    /// else the struct branch with the most field names in common with it.
    private mutating func union(
        _ json: JSONValue, _ schema: ConnectSchema
    ) throws(DataError) -> ConnectStruct {
        try budget.charge(schema.fields.count)
        let simple = schema.fields.first { isSimple(json, $0.schema) }
        var best: ConnectField? = simple
        var most = 0
        for field in schema.fields where simple == nil {
            let count = try commonMembers(json, field.schema)
            if count > most {
                best = field
                most = count
            }
        }
        guard let best else {
            throw DataError("the value (\(json.kind)) matches none of the union's types")
        }
        var union = ConnectStruct(schema)
        union.set(best.index, try value(json, best.schema))
        return union
    }

    private func isSimple(_ json: JSONValue, _ schema: ConnectSchema) -> Bool {
        switch (schema.type, json) {
        case (.int8, .number(let text)), (.int16, .number(let text)), (.int32, .number(let text)),
            (.int64, .number(let text)):
            !text.contains { ".eE".contains($0) }
        case (.bytes, .number(let text)): text.contains { ".eE".contains($0) }
        case (.float32, .number), (.float64, .number), (.boolean, .boolean), (.string, .string),
            (.array, .array), (.map, .object), (.map, .array):
            true
        default: false
        }
    }

    private mutating func commonMembers(
        _ json: JSONValue, _ schema: ConnectSchema
    ) throws(DataError) -> Int {
        guard schema.type == .struct, let object = json.object else { return 0 }
        // Count only 1 per 16 fields against the record's limit on decoded values: matching member
        // names is cheaper than decoding, and allocates nothing.
        try budget.charge(schema.fields.count / 16)
        var count = 0
        for field in schema.fields {
            guard let member = object[field.name] else { continue }
            count += try 1 + commonMembers(member, field.schema)
        }
        return count
    }
}

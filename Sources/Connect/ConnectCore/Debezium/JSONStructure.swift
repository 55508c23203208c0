import KafkaText

/// Infers a schema from JSON. Objects become structs, and integers become int32 or int64.
package struct JSONStructure {
    /// Whether a null becomes an optional bytes field instead of being omitted.
    private let keepsNulls: Bool
    /// Whether an integer that fits becomes an int32.
    private let narrowsIntegers: Bool

    package init(keepsNulls: Bool, narrowsIntegers: Bool = true) {
        self.keepsNulls = keepsNulls
        self.narrowsIntegers = narrowsIntegers
    }

    /// Parses JSON and infers its schema. Returns nil for malformed JSON, and if no schema fits all
    /// of its values.
    package func data(_ text: String, name: String?) -> SchemaAndValue? {
        let bytes = Array(text.utf8)
        var reader = JSONReader(bytes.span)
        reader.keepsOrder = true
        guard let value = try? reader.value(), (try? reader.end()) != nil,
            let schema = try? schema(of: [value], name)
        else { return nil }
        return SchemaAndValue(schema, convert(value, schema))
    }

    /// Returns the schema that fits all values at one path, or nil if the field is omitted because
    /// they are nulls or empty arrays.
    ///
    /// - Parameter name: the name to give a struct, derived from its path.
    /// - Throws: `DataError` if the values have no common type.
    private func schema(
        of values: [ConnectValue], _ name: String?
    ) throws(DataError) -> ConnectSchema? {
        let present = values.filter { !$0.isNull }
        let types = Set(present.map(schemaType))
        switch types {
        case []: return keepsNulls ? .optionalBytes : nil
        case [.string]: return .optionalString
        case [.boolean]: return .optionalBoolean
        case [.int32]: return .optionalInt32
        case [.int64], [.int32, .int64]: return .optionalInt64
        case [.float64], [.int32, .float64]: return .optionalFloat64
        case [.map]: return try structure(of: present.compactMap(\.map), name)
        case [.array]: return try array(of: present.compactMap(\.array), name)
        default: throw DataError("the values have no common type")
        }
    }

    private func schemaType(_ value: ConnectValue) -> SchemaType? {
        narrowsIntegers && value.integer.flatMap { Int32(exactly: $0) } != nil ? .int32 : value.type
    }

    /// As in Debezium, the elements of each array must have one type, without widening numbers.
    private func array(
        of arrays: [[ConnectValue]], _ name: String?
    ) throws(DataError) -> ConnectSchema? {
        let elements = arrays.flatMap { $0 }
        if elements.isEmpty { return nil }
        let isUniform = arrays.allSatisfy {
            Set($0.filter { !$0.isNull }.map(schemaType)).count < 2
        }
        let hasObjects = elements.contains { $0.map != nil }
        guard isUniform, let schema = try schema(of: elements, hasObjects ? name : nil) else {
            throw DataError("the elements have no common type")
        }
        return .optional(.array(schema))
    }

    /// Returns a struct with the fields of all objects, in order of first appearance.
    private func structure(
        of maps: [ConnectMap], _ name: String?
    ) throws(DataError) -> ConnectSchema {
        var fields: [(name: String, values: [ConnectValue])] = []
        var indexes = UTF8Dictionary<Int>()
        for entry in maps.flatMap(\.entries) {
            guard let field = entry.key.string else { continue }
            if let index = indexes[field] {
                fields[index].values.append(entry.value)
            } else {
                indexes[field] = fields.count
                fields.append((field, [entry.value]))
            }
        }
        var builder = SchemaBuilder(.struct)
        builder.name = name
        builder.isOptional = true
        let prefix = name.map { $0.isEmpty ? "" : $0 + "." } ?? ""
        for field in fields {
            if let schema = try schema(of: field.values, prefix + field.name) {
                builder.field(field.name, schema)
            }
        }
        return try builder.build()
    }

    private func convert(_ value: ConnectValue, _ schema: ConnectSchema) -> ConnectValue {
        switch value {
        case .int64(let number) where schema.type == .int32: return .int32(Int32(clamping: number))
        case .int64(let number) where schema.type == .float64: return .float64(Double(number))
        case .array(let elements):
            guard let inner = schema.valueSchema else { return value }
            return .array(elements.map { convert($0, inner) })
        case .map(let map) where schema.type == .struct:
            var result = ConnectStruct(schema)
            for entry in map.entries {
                guard let field = entry.key.string.flatMap({ schema.field($0) }) else { continue }
                result.set(field.index, convert(entry.value, field.schema))
            }
            return .struct(result)
        default: return value
        }
    }
}

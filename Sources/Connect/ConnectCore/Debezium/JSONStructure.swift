import KafkaText

/// Infers a schema from JSON. Objects become structs, and integers become int32 or int64.
struct JSONStructure {
    /// Whether a null becomes an optional bytes field instead of being omitted.
    let keepsNulls: Bool

    /// Parses JSON and infers its schema. Returns nil for malformed JSON and for arrays of mixed
    /// types.
    func data(_ text: String, name: String) -> SchemaAndValue? {
        let bytes = Array(text.utf8)
        var reader = JSONReader(bytes.span)
        reader.keepsOrder = true
        guard let value = try? reader.value(), (try? reader.end()) != nil,
            let schema = schema(value, name)
        else { return nil }
        return SchemaAndValue(schema, convert(value, schema))
    }

    /// - Parameter name: the name to give a struct, derived from its path.
    private func schema(_ value: ConnectValue, _ name: String) -> ConnectSchema? {
        switch value {
        case .string: return .optionalString
        case .boolean: return .optionalBoolean
        case .int64(let number):
            return Int32(exactly: number) == nil ? .optionalInt64 : .optionalInt32
        case .float64: return .optionalFloat64
        case .null: return keepsNulls ? .optionalBytes : nil
        case .array(let elements):
            return elementSchema(elements, name).map { .optional(.array($0)) }
        case .map(let map): return structure(of: [map], name)
        default: return nil
        }
    }

    /// Returns the common schema of the elements. Objects may have different fields.
    private func elementSchema(_ elements: [ConnectValue], _ name: String) -> ConnectSchema? {
        let present = elements.filter { !$0.isNull }
        let maps = present.compactMap(\.map)
        if !maps.isEmpty { return maps.count == present.count ? structure(of: maps, name) : nil }
        let schemas = Set(present.map { schema($0, name) })
        return schemas.count == 1 ? schemas.first ?? nil : nil
    }

    /// Returns a struct with the fields of all objects, in order of first appearance.
    private func structure(of maps: [ConnectMap], _ name: String) -> ConnectSchema? {
        var builder = SchemaBuilder(.struct)
        builder.name = name
        builder.isOptional = true
        var places = UTF8Dictionary<Int>()
        for entry in maps.flatMap(\.entries) {
            guard let field = entry.key.string,
                let schema = schema(entry.value, name.isEmpty ? field : "\(name).\(field)")
            else { continue }
            if let place = places[field] {
                // If the field was null in an earlier object, it got the type bytes; replace that
                // with the type found here.
                if builder.fields[place].schema.type == .bytes {
                    builder.fields[place].schema = schema
                }
            } else {
                places[field] = builder.fields.count
                builder.field(field, schema)
            }
        }
        return try? builder.build()
    }

    private func convert(_ value: ConnectValue, _ schema: ConnectSchema) -> ConnectValue {
        switch value {
        case .int64(let number) where schema.type == .int32:
            return .int32(Int32(truncatingIfNeeded: number))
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

import KafkaConfig

/// Flattens nested structs or maps into one level, naming each field by its path.
struct Flatten: PartTransformation {
    private let part: RecordPart
    private let delimiter: String
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let delimiterKey = TypedKey(
        "delimiter", .string, default: ".",
        "The delimiter between the names of nested fields in a flattened field name.")

    static let keys: [PluginKey] = [delimiterKey.untyped]

    init(_ part: RecordPart, _ config: PluginConfig) {
        self.part = part
        delimiter = config[Self.delimiterKey]
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        if data.value.isNull { return .keep }
        guard data.schema != nil else {
            var entries = UniqueEntries()
            try addEntries(of: data.requireMap("Flatten"), "", to: &entries)
            record[part] = SchemaAndValue(nil, .map(ConnectMap(uniqueEntries: entries.entries)))
            return .keep
        }
        let old = try data.requireStruct("Flatten")
        let schema = try newSchema(old.schema)
        var values: [ConnectValue] = []
        values.reserveCapacity(schema.fields.count)
        addValues(of: old, old.schema, to: &values)
        record[part] = SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
        return .keep
    }

    private mutating func newSchema(_ schema: ConnectSchema) throws(DataError) -> ConnectSchema {
        if let known = schemas[schema] { return known }
        var builder = SchemaBuilder(.struct, basicsOf: schema)
        try addFields(of: schema, "", schema.isOptional, schema.defaultValue.struct, to: &builder)
        let new = try builder.build()
        schemas[schema] = new
        return new
    }

    private func path(_ prefix: String, _ name: String) -> String {
        prefix.isEmpty ? name : prefix + delimiter + name
    }

    private func addEntries(
        of map: ConnectMap, _ prefix: String, to entries: inout UniqueEntries
    ) throws(DataError) {
        for entry in map.entries {
            guard case .string(let name) = entry.key else {
                throw DataError("Flatten: map keys must be strings, but got \(entry.key.typeName)")
            }
            if case .map(let inner) = entry.value {
                try addEntries(of: inner, path(prefix, name), to: &entries)
            } else {
                entries.set(.string(path(prefix, name)), entry.value)
            }
        }
    }

    /// - Parameter defaults: the default value of the enclosing struct.
    private func addFields(
        of schema: ConnectSchema, _ prefix: String, _ isOptional: Bool, _ defaults: ConnectStruct?,
        to builder: inout SchemaBuilder
    ) throws(DataError) {
        for field in schema.fields {
            let name = path(prefix, field.name)
            let isOptional = isOptional || field.schema.isOptional
            let own = field.schema.defaultValue
            let defaultValue = own.isNull ? defaults?.value(of: field) ?? .null : own
            switch field.schema.type {
            case .struct:
                try addFields(
                    of: field.schema, name, isOptional, defaultValue.struct, to: &builder)
            case .map: throw DataError("Flatten: cannot flatten field \(name) because it is a map")
            default:
                var fieldBuilder = SchemaBuilder(field.schema)
                fieldBuilder.isOptional = isOptional
                fieldBuilder.defaultValue = defaultValue
                builder.field(name, try fieldBuilder.build())
            }
        }
    }

    /// Appends the flattened values. A null struct yields null for each of its fields.
    private func addValues(
        of value: ConnectStruct?, _ schema: ConnectSchema, to values: inout [ConnectValue]
    ) {
        for field in schema.fields {
            if field.schema.type == .struct {
                addValues(of: value?.values[field.index].struct, field.schema, to: &values)
            } else {
                values.append(value?.value(of: field) ?? .null)
            }
        }
    }
}

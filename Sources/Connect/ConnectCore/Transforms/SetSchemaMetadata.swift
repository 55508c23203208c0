import KafkaConfig

/// Sets the name or version of the key's or value's schema.
struct SetSchemaMetadata: PartTransformation {
    private let part: RecordPart
    private let name: String?
    private let version: Int32?
    private let fillsDefaults: Bool
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let schemaNameKey = TypedKey(
        optional: "schema.name", .string, importance: .high, "The schema name to set.")
    private static let schemaVersionKey = TypedKey(
        optional: "schema.version", .int, importance: .high, "The schema version to set.")

    static let keys: [PluginKey] = [
        schemaNameKey.untyped, schemaVersionKey.untyped, TransformKeys.replacesNull.untyped,
    ]

    init(_ part: RecordPart, _ config: PluginConfig) throws(ConfigError) {
        self.part = part
        name = config[Self.schemaNameKey]
        version = config[Self.schemaVersionKey].map { Int32(truncatingIfNeeded: $0) }
        fillsDefaults = config[TransformKeys.replacesNull]
        if name == nil, version == nil {
            throw .conflict("SetSchemaMetadata requires schema.name, schema.version or both")
        }
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        guard let schema = data.schema else {
            if data.value.isNull { return .keep }
            throw DataError("SetSchemaMetadata: the record's \(part) has no schema")
        }
        let newName = name
        let newVersion = version
        let updated = schemas.value(schema) { schema in
            var builder = SchemaBuilder(schema)
            builder.name = newName ?? schema.name
            builder.version = newVersion ?? schema.version
            return builder.unchecked
        }
        var value = data.value
        if case .struct(let old) = value {
            value = .struct(ConnectStruct(updated, old.values(fillsDefaults: fillsDefaults)))
        }
        record[part] = SchemaAndValue(updated, value)
        return .keep
    }
}

import KafkaConfig

/// Wraps the key or value in a struct or map with one field.
struct HoistField: PartTransformation {
    private let part: RecordPart
    private let field: String
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let fieldKey = TypedKey(
        required: "field", .string, importance: .medium,
        "The name of the single field in the resulting struct or map.")

    static let keys: [PluginKey] = [fieldKey.untyped]

    init(_ part: RecordPart, _ config: PluginConfig) {
        self.part = part
        field = config[Self.fieldKey]
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        guard let schema = data.schema else {
            let entry = ConnectMap.Entry(.string(field), data.value)
            record[part] = SchemaAndValue(nil, .map(ConnectMap(uniqueEntries: [entry])))
            return .keep
        }
        let name = field
        let updated = try schemas.value(schema) { schema throws(DataError) in
            var builder = SchemaBuilder(.struct)
            builder.field(name, schema)
            return try builder.build()
        }
        if data.value.isNull, !schema.isOptional, schema.defaultValue.isNull {
            throw DataError(
                "HoistField: the value is null, but its schema (\(schema)) is not optional")
        }
        record[part] = SchemaAndValue(updated, .struct(ConnectStruct(updated, [data.value])))
        return .keep
    }
}

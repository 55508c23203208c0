import KafkaConfig

/// Builds the key from fields of the value.
struct ValueToKey: Transformation {
    private let paths: [FieldPath]
    private let fillsDefaults: Bool
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let fieldsKey = TypedKey(
        required: "fields", .list, allowed: .list(of: [], allowsEmpty: false),
        "The fields of the record value from which the key is built.")

    static let keys: [PluginKey] = [
        fieldsKey.untyped, TransformKeys.replacesNull.untyped, FieldPath.versionKey.untyped,
    ]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        var paths: [FieldPath] = []
        for field in config[Self.fieldsKey] {
            paths.append(try FieldPath(field, config, key: Self.fieldsKey.name))
        }
        self.paths = paths
        fillsDefaults = config[TransformKeys.replacesNull]
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        guard record.value.schema != nil else {
            let value = try record.value.requireMap("ValueToKey")
            var entries: [ConnectMap.Entry] = []
            for path in paths {
                entries.append(ConnectMap.Entry(.string(path.text), try path.value(in: value)))
            }
            record.key = SchemaAndValue(nil, .map(JavaHashOrder.sized(paths.count)(entries)))
            return .keep
        }
        let value = try record.value.requireStruct("ValueToKey")
        let paths = paths
        let schema = try schemas.value(value.schema) { schema throws(DataError) in
            var builder = SchemaBuilder(.struct)
            for path in paths {
                guard let field = path.field(in: schema) else {
                    throw DataError("ValueToKey: the value has no field \(path.text)")
                }
                builder.field(path.text, field.schema)
            }
            return try builder.build()
        }
        var values: [ConnectValue] = []
        values.reserveCapacity(paths.count)
        for path in paths {
            values.append(try path.value(in: value, fillsDefault: fillsDefaults))
        }
        record.key = SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
        return .keep
    }
}

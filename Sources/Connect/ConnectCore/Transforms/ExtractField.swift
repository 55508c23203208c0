import KafkaConfig

/// Replaces the key or value with one of its fields.
struct ExtractField: PartTransformation {
    private let part: RecordPart
    private let path: FieldPath
    private let fillsDefault: Bool

    private static let fieldKey = TypedKey(
        required: "field", .string, importance: .medium, "The name of the field to extract.")

    static let keys: [PluginKey] = [
        fieldKey.untyped, TransformKeys.replacesNull.untyped, FieldPath.versionKey.untyped,
    ]

    init(_ part: RecordPart, _ config: PluginConfig) throws(ConfigError) {
        self.part = part
        path = try FieldPath(config[Self.fieldKey], config, key: Self.fieldKey.name)
        fillsDefault = config[TransformKeys.replacesNull]
    }

    func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        guard let schema = data.schema else {
            if data.value.isNull { return .keep }
            let map = try data.requireMap("ExtractField")
            record[part] = SchemaAndValue(nil, try path.value(in: map))
            return .keep
        }
        guard let field = path.field(in: schema) else {
            throw DataError("ExtractField: the schema \(schema) has no field \(path.text)")
        }
        var value = ConnectValue.null
        if !data.value.isNull {
            let old = try data.requireStruct("ExtractField")
            value = try path.value(in: old, fillsDefault: fillsDefault)
        }
        record[part] = SchemaAndValue(field.schema, value)
        return .keep
    }
}

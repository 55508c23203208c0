import KafkaConfig

/// Debezium's transform that lists the columns that an update changed, and those that it did not,
/// in headers.
struct ExtractChangedRecordState: Transformation {
    /// The headers to add, each with its schema and whether it lists the changed columns.
    private let headers: [(name: String, schema: ConnectSchema, listsChanged: Bool)]

    private static let changedKey = TypedKey(
        optional: "header.changed.name", .string,
        "The header that lists the columns that an update changed.")
    private static let unchangedKey = TypedKey(
        optional: "header.unchanged.name", .string,
        "The header that lists the columns that an update did not change.")

    static let keys: [PluginKey] = [changedKey.untyped, unchangedKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        headers = [(Self.changedKey, true), (Self.unchangedKey, false)].compactMap {
            key, listsChanged in
            guard let name = config.nonEmpty(key) else { return nil }
            var builder = SchemaBuilder(array: .optionalString)
            builder.isOptional = true
            builder.name = name
            return (name, builder.unchecked, listsChanged)
        }
    }

    func apply(_ record: inout ConnectRecord) -> TransformOutcome {
        guard let event = ChangeEvent(record.value) else { return .keep }
        var columns: [(name: String, isChanged: Bool)] = []
        if let before = event.row("before").value.struct,
            let after = event.row("after").value.struct
        {
            columns = after.schema.fields.map { field in
                let old = before.schema.field(field.name).map { before.values[$0.index] }
                return (field.name, old != after.values[field.index])
            }
        }
        for header in headers {
            let names = columns.filter { $0.isChanged == header.listsChanged }
            let list = ConnectValue.array(names.map { .string($0.name) })
            record.headers.append(ConnectHeader(header.name, SchemaAndValue(header.schema, list)))
        }
        return .keep
    }
}

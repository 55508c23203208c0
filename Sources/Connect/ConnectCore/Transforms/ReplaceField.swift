import KafkaConfig
import KafkaText

/// Filters and renames fields.
struct ReplaceField: PartTransformation {
    /// The output schema, and the index of the input field for each of its fields.
    private struct Plan {
        let schema: ConnectSchema
        let sources: [Int]
    }

    private let part: RecordPart
    private let excluded: UTF8Set
    private let included: UTF8Set
    private let renames: UTF8Dictionary<String>
    private let fillsDefaults: Bool
    private var plans = BoundedCache<ConnectSchema, Plan>(limit: 16)

    private static let excludeKey = TypedKey(
        "exclude", .list, default: [], allowed: .list(of: [], allowsEmpty: true),
        olderNames: ["blacklist"], "The fields to drop. Takes precedence over `include`.")
    private static let includeKey = TypedKey(
        "include", .list, default: [], allowed: .list(of: [], allowsEmpty: true),
        olderNames: ["whitelist"], "The fields to keep. If set, all other fields are dropped.")
    private static let renamesKey = TypedKey(
        "renames", .list, default: [], check: checkRenames,
        "The fields to rename, as pairs such as `old:new,a:b`.")

    static let keys: [PluginKey] = [
        excludeKey.untyped, includeKey.untyped, renamesKey.untyped,
        TransformKeys.replacesNull.untyped,
    ]

    init(_ part: RecordPart, _ config: PluginConfig) {
        self.part = part
        excluded = UTF8Set(config[Self.excludeKey])
        included = UTF8Set(config[Self.includeKey])
        let pairs = config[Self.renamesKey].map { $0.split(separator: ":").map(String.init) }
        renames = UTF8Dictionary(pairs.map { ($0[0], $0[1]) })
        fillsDefaults = config[TransformKeys.replacesNull]
    }

    private static func checkRenames(_ value: ConfigValue) -> String? {
        let isValid = (value.list ?? []).allSatisfy { $0.split(separator: ":").count == 2 }
        return isValid ? nil : "Expected pairs of old and new names, such as old:new,a:b"
    }

    /// Returns a field's new name, or nil if it is dropped.
    private func name(_ field: String) -> String? {
        guard !excluded.contains(field), included.isEmpty || included.contains(field) else {
            return nil
        }
        return renames[field] ?? field
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        if data.value.isNull { return .keep }
        guard data.schema != nil else {
            let map = try data.requireMap("ReplaceField")
            var entries = UniqueEntries()
            for entry in map.entries {
                guard case .string(let field) = entry.key, let name = name(field) else { continue }
                entries.set(.string(name), entry.value)
            }
            let order = JavaHashOrder.sized(map.count)
            record[part] = SchemaAndValue(nil, .map(order(entries.entries)))
            return .keep
        }
        let old = try data.requireStruct("ReplaceField")
        let plan = try plan(old.schema)
        let values = old.values(fillsDefaults: fillsDefaults)
        let new = ConnectStruct(plan.schema, plan.sources.map { values[$0] })
        record[part] = SchemaAndValue(plan.schema, .struct(new))
        return .keep
    }

    private mutating func plan(_ schema: ConnectSchema) throws(DataError) -> Plan {
        if let plan = plans[schema] { return plan }
        var builder = SchemaBuilder(.struct, basicsOf: schema)
        var sources: [Int] = []
        for field in schema.fields {
            guard let name = name(field.name) else { continue }
            builder.field(name, field.schema)
            sources.append(field.index)
        }
        let plan = Plan(schema: try builder.build(), sources: sources)
        plans[schema] = plan
        return plan
    }
}

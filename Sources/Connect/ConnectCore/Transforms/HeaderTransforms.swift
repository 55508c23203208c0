import KafkaConfig
import KafkaText

/// Copies or moves fields of the key or value into headers.
struct HeaderFrom: PartTransformation {
    private let part: RecordPart
    private let fields: [String]
    private let headers: [String]
    private let moves: Bool
    private let fillsDefaults: Bool
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let fieldsKey = TypedKey(
        required: "fields", .list, check: checkList,
        "The fields to copy or move, in the same order as `headers`.")
    private static let headersKey = TypedKey(
        required: "headers", .list, check: checkList,
        "The header names, in the same order as `fields`.")
    private static let operationKey = TypedKey(
        required: "operation", .string, allowed: .oneOf(["move", "copy"]),
        "Whether to `move` the fields, which removes them from the record, or to `copy` them.")

    static let keys: [PluginKey] = [
        fieldsKey.untyped, headersKey.untyped, operationKey.untyped,
        TransformKeys.replacesNull.untyped,
    ]

    private static func checkList(_ value: ConfigValue) -> String? {
        value.list?.isEmpty ?? true ? "Must not be empty" : nil
    }

    init(_ part: RecordPart, _ config: PluginConfig) throws(ConfigError) {
        self.part = part
        fields = config[Self.fieldsKey]
        headers = config[Self.headersKey]
        moves = config[Self.operationKey] == "move"
        fillsDefaults = config[TransformKeys.replacesNull]
        if fields.count != headers.count {
            throw .invalidList(
                name: Self.headersKey.name,
                reason:
                    "must have as many entries as 'fields': \(fields.count), not \(headers.count)")
        }
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        guard data.schema != nil else {
            let old = try data.requireMap("HeaderFrom")
            for (field, header) in zip(fields, headers) {
                let value = SchemaAndValue(nil, old[field] ?? .null)
                record.headers.append(ConnectHeader(header, value))
            }
            let map = try old.changed { map in
                for field in fields where moves { map[field] = nil }
            }
            record[part] = SchemaAndValue(nil, .map(map))
            return .keep
        }
        let old = try data.requireStruct("HeaderFrom")
        for (name, header) in zip(fields, headers) {
            guard let field = old.schema.field(name) else {
                throw DataError("HeaderFrom: the schema \(old.schema) has no field \(name)")
            }
            let value = old.value(of: field, fillsDefault: fillsDefaults)
            record.headers.append(ConnectHeader(header, SchemaAndValue(field.schema, value)))
        }
        if moves { record[part] = try remove(from: old) }
        return .keep
    }

    private mutating func remove(from old: ConnectStruct) throws(DataError) -> SchemaAndValue {
        let moved = UTF8Set(fields)
        let schema = try schemas.value(old.schema) { schema throws(DataError) in
            var builder = SchemaBuilder(.struct, basicsOf: schema)
            for field in schema.fields where !moved.contains(field.name) {
                builder.field(field.name, field.schema)
            }
            return try builder.build()
        }
        let values = old.schema.fields.filter { !moved.contains($0.name) }
            .map { old.value(of: $0, fillsDefault: fillsDefaults) }
        return SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
    }
}

/// Adds a header with a fixed value.
struct InsertHeader: Transformation {
    private let header: ConnectHeader

    private static let headerKey = TypedKey(
        required: "header", .string, "The name of the header to insert.")
    private static let valueLiteralKey = TypedKey(
        required: "value.literal", .string,
        "The header value. Literals such as `7`, `true` or `[1,2]` are parsed as a number, "
            + "boolean or array."
    )

    static let keys: [PluginKey] = [headerKey.untyped, valueLiteralKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        header = ConnectHeader(
            config[Self.headerKey],
            TypeInference.value(config[Self.valueLiteralKey]))
    }

    func apply(_ record: inout ConnectRecord) -> TransformOutcome {
        record.headers.append(header)
        return .keep
    }
}

/// Removes headers.
struct DropHeaders: Transformation {
    private let names: UTF8Set

    private static let headersKey = TypedKey(
        required: "headers", .list, allowed: .list(of: [], allowsEmpty: false),
        "The names of the headers to remove.")

    static let keys: [PluginKey] = [headersKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        names = UTF8Set(try PluginConfig(properties, Self.keys)[Self.headersKey])
    }

    func apply(_ record: inout ConnectRecord) -> TransformOutcome {
        record.headers.removeAll { names.contains($0.key) }
        return .keep
    }
}

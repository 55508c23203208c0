import KafkaConfig

/// Inserts record metadata or a static string as fields.
struct InsertField: PartTransformation {
    private enum Source: String, CaseIterable {
        case topic = "topic.field"
        case partition = "partition.field"
        case offset = "offset.field"
        case timestamp = "timestamp.field"
        case literal = "static.field"
    }

    private struct Insertion {
        let source: Source
        let name: String
        let isOptional: Bool
    }

    private let part: RecordPart
    private let insertions: [Insertion]
    private let literal: String
    private let fillsDefaults: Bool
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let fieldKeys = [
        key(.topic, "the topic"), key(.partition, "the partition"),
        key(.offset, "the offset (sink connectors only)"),
        key(.timestamp, "the record's timestamp"), key(.literal, "static.value"),
    ]
    private static let staticValueKey = TypedKey(
        optional: "static.value", .string,
        "The string value of the field named in static.field.")

    static let keys: [PluginKey] =
        fieldKeys.map(\.key.untyped) + [staticValueKey.untyped, TransformKeys.replacesNull.untyped]

    private static func key(_ source: Source, _ what: String)
        -> (source: Source, key: TypedKey<String?>)
    {
        let key = TypedKey(
            optional: source.rawValue, .string,
            "The name of the field to insert for \(what). Append ! to make the field required; it "
                + "is optional otherwise."
        )
        return (source, key)
    }

    init(_ part: RecordPart, _ config: PluginConfig) throws(ConfigError) {
        self.part = part
        literal = config[Self.staticValueKey] ?? ""
        fillsDefaults = config[TransformKeys.replacesNull]
        insertions = Self.fieldKeys.compactMap { source, key in
            guard let text = config[key] else { return nil }
            let hasSuffixMarker = text.hasSuffix("!") || text.hasSuffix("?")
            return Insertion(
                source: source, name: hasSuffixMarker ? String(text.dropLast()) : text,
                isOptional: !text.hasSuffix("!"))
        }
        if insertions.isEmpty {
            let names = Source.allCases.map(\.rawValue).joined(separator: ", ")
            throw .conflict("InsertField requires at least one of \(names)")
        }
        if insertions.contains(where: { $0.source == .literal }), config[Self.staticValueKey] == nil
        {
            throw .missing(name: Self.staticValueKey.name)
        }
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        if data.value.isNull { return .keep }
        guard data.schema != nil else {
            let inserted = try insertions.map { insertion throws(DataError) in
                (insertion, try value(insertion.source, record))
            }
            let map = try data.requireMap("InsertField").changed { map in
                for (insertion, value) in inserted where !value.isNull {
                    map[insertion.name] = value.withoutLogicalType
                }
            }
            record[part] = SchemaAndValue(nil, .map(map))
            return .keep
        }
        let old = try data.requireStruct("InsertField")
        let insertions = insertions
        let schema = try schemas.value(old.schema) { schema throws(DataError) in
            try Self.schema(schema, insertions)
        }
        var values = old.values(fillsDefaults: fillsDefaults)
        values.reserveCapacity(schema.fields.count)
        for insertion in insertions { values.append(try value(insertion.source, record)) }
        record[part] = SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
        return .keep
    }

    private func value(
        _ source: Source, _ record: ConnectRecord
    ) throws(DataError) -> ConnectValue {
        switch source {
        case .topic: return .string(record.topic)
        case .partition: return record.partition.map { .int32($0) } ?? .null
        case .offset:
            guard let offset = record.offset else {
                throw DataError("InsertField: offset.field is supported only in sink connectors")
            }
            return .int64(offset)
        case .timestamp: return record.timestamp.map { .date($0) } ?? .null
        case .literal: return .string(literal)
        }
    }

    private static func schema(
        _ schema: ConnectSchema, _ insertions: [Insertion]
    ) throws(DataError) -> ConnectSchema {
        var builder = SchemaBuilder(.struct, basicsOf: schema)
        for field in schema.fields { builder.field(field.name, field.schema) }
        for insertion in insertions {
            let type: ConnectSchema =
                switch insertion.source {
                case .topic, .literal: .string
                case .partition: .int32
                case .offset: .int64
                case .timestamp: .timestamp
                }
            builder.field(insertion.name, insertion.isOptional ? .optional(type) : type)
        }
        return try builder.build()
    }
}

extension ConnectValue {
    /// The value with a date converted to milliseconds, as schemaless data represents it.
    fileprivate var withoutLogicalType: ConnectValue {
        if case .date(let milliseconds) = self { .int64(milliseconds) } else { self }
    }
}

import KafkaConfig
import KafkaText

/// Changes the type of fields, or of a whole key or value.
struct Cast: PartTransformation {
    private let part: RecordPart
    /// The target type of each field, in config order.
    private let fields: [(name: String, type: SchemaType)]
    /// The target type of the whole key or value, used instead of `fields`.
    private let whole: SchemaType?
    private let fillsDefaults: Bool
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let specKey = TypedKey(
        required: "spec", .list, allowed: .list(of: [], allowsEmpty: false), check: checkSpec,
        "The fields to cast and their target types, such as `a:int32,b:string`, or a single "
            + "type to cast the entire key or value to."
    )

    static let keys: [PluginKey] = [specKey.untyped, TransformKeys.replacesNull.untyped]

    private static let targets: [SchemaType] = [
        .int8, .int16, .int32, .int64, .float32, .float64, .boolean, .string,
    ]

    private static func target(_ text: some StringProtocol) -> SchemaType? {
        let name = text.lowercased().filter { $0 != " " }
        return targets.first { $0.rawValue == name }
    }

    private static func checkSpec(_ value: ConfigValue) -> String? {
        let entries = value.list ?? []
        for entry in entries {
            let parts = entry.split(separator: ":")
            guard parts.count == 2 || parts.count == 1 && entries.count == 1 else {
                return "Expected a single type, or field:type pairs such as a:int32,b:string"
            }
            guard target(parts[parts.count - 1]) != nil else {
                let names = targets.map(\.rawValue).joined(separator: ", ")
                return "Unsupported type \(parts[parts.count - 1]); expected one of \(names)"
            }
        }
        return nil
    }

    init(_ part: RecordPart, _ config: PluginConfig) {
        self.part = part
        fillsDefaults = config[TransformKeys.replacesNull]
        let entries = config[Self.specKey].map { $0.split(separator: ":") }
        whole = entries.first.flatMap { $0.count == 1 ? Self.target($0[0]) : nil }
        fields = entries.compactMap { parts in
            guard parts.count == 2, let type = Self.target(parts[1]) else { return nil }
            return (String(parts[0]).javaTrimmed, type)
        }
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        if data.value.isNull { return .keep }
        guard let schema = data.schema else {
            record[part] = SchemaAndValue(nil, try castWithoutSchema(data))
            return .keep
        }
        let updated = try newSchema(schema)
        if let whole {
            record[part] = SchemaAndValue(updated, try data.value.cast(to: whole, from: schema))
            return .keep
        }
        let old = try data.requireStruct("Cast")
        var values = old.values(fillsDefaults: fillsDefaults)
        for field in fields {
            guard let place = schema.field(field.name) else { continue }
            do throws(DataError) {
                values[place.index] = try values[place.index].cast(
                    to: field.type, from: place.schema)
            } catch { throw DataError("field \(field.name): \(error)") }
        }
        record[part] = SchemaAndValue(updated, .struct(ConnectStruct(updated, values)))
        return .keep
    }

    private func castWithoutSchema(_ data: SchemaAndValue) throws(DataError) -> ConnectValue {
        if let whole { return try data.value.cast(to: whole, from: nil) }
        return .map(
            try data.requireMap("Cast").changed { map throws(DataError) in
                for field in fields {
                    do throws(DataError) {
                        map[field.name] = try (map[field.name] ?? .null).cast(
                            to: field.type, from: nil)
                    } catch { throw DataError("field \(field.name): \(error)") }
                }
            })
    }

    private mutating func newSchema(_ schema: ConnectSchema) throws(DataError) -> ConnectSchema {
        if let known = schemas[schema] { return known }
        var builder = SchemaBuilder(whole ?? .struct, basicsOf: schema)
        if whole != nil, schema.logicalType != nil {
            // Drop the schema name, which would mark the new type as the old logical type.
            builder = SchemaBuilder(builder.type)
        }
        for field in schema.fields where whole == nil {
            guard let type = fields.last(where: { $0.name.hasSameBytes(as: field.name) })?.type
            else {
                builder.field(field.name, field.schema)
                continue
            }
            var fieldBuilder = SchemaBuilder(type)
            fieldBuilder.isOptional = field.schema.isOptional
            fieldBuilder.defaultValue = try field.schema.defaultValue.cast(
                to: type, from: field.schema)
            builder.field(field.name, try fieldBuilder.build())
        }
        builder.isOptional = schema.isOptional
        if let whole {
            builder.defaultValue = try schema.defaultValue.cast(to: whole, from: schema)
        }
        let new = try builder.build()
        schemas[schema] = new
        return new
    }
}

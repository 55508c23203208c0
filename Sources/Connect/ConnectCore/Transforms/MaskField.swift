import KafkaConfig

/// Masks fields with their type's empty value, such as zero or an empty string, or with a custom
/// replacement.
struct MaskField: PartTransformation {
    private let part: RecordPart
    private let fields: [String]
    private let replacement: String?
    private let fillsDefaults: Bool

    private static let fieldsKey = TypedKey(
        required: "fields", .list, allowed: .list(of: [], allowsEmpty: false),
        "The names of the fields to mask.")
    private static let replacementKey = TypedKey(
        optional: "replacement", .string, allowed: .nonEmptyString, importance: .low,
        "The replacement value for all masked fields, which must be numbers or strings.")

    static let keys: [PluginKey] = [
        fieldsKey.untyped, replacementKey.untyped, TransformKeys.replacesNull.untyped,
    ]

    init(_ part: RecordPart, _ config: PluginConfig) {
        self.part = part
        fields = config[Self.fieldsKey]
        replacement = config[Self.replacementKey]
        fillsDefaults = config[TransformKeys.replacesNull]
    }

    func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let data = record[part]
        guard let schema = data.schema else {
            let map = try data.requireMap("MaskField").changed { map throws(DataError) in
                for field in fields { map[field] = try mask(map[field] ?? .null, field) }
            }
            record[part] = SchemaAndValue(nil, .map(map))
            return .keep
        }
        let old = try data.requireStruct("MaskField")
        var values = old.values(fillsDefaults: fillsDefaults)
        for name in fields {
            guard let field = old.schema.field(name) else { continue }
            values[field.index] = try mask(values[field.index], name)
        }
        record[part] = SchemaAndValue(schema, .struct(ConnectStruct(old.schema, values)))
        return .keep
    }

    private func mask(_ value: ConnectValue, _ field: String) throws(DataError) -> ConnectValue {
        if value.isNull { return .null }
        guard let masked = replacement.map({ replace(value, $0) }) ?? empty(value) else {
            let by = replacement.map { " with \"\($0)\"" } ?? ""
            throw DataError(
                "MaskField: cannot mask field \(field) of type \(value.typeName)\(by)")
        }
        return masked
    }

    private func empty(_ value: ConnectValue) -> ConnectValue? {
        switch value {
        case .boolean: .boolean(false)
        case .int8: .int8(0)
        case .int16: .int16(0)
        case .int32: .int32(0)
        case .int64: .int64(0)
        case .float32: .float32(0)
        case .float64: .float64(0)
        case .string: .string("")
        case .decimal(let value): .decimal(ConnectDecimal(0, scale: value.scale))
        case .date: .date(0)
        case .array: .array([])
        case .map: .map(ConnectMap())
        case .null, .bytes, .struct: nil
        }
    }

    private func replace(_ value: ConnectValue, _ text: String) -> ConnectValue? {
        if case .string = value { return .string(text) }
        guard let number = ConnectDecimal(text) else { return nil }
        return switch value {
        case .int8: .int8(Int8(truncatingIfNeeded: number.truncated))
        case .int16: .int16(Int16(truncatingIfNeeded: number.truncated))
        case .int32: .int32(Int32(truncatingIfNeeded: number.truncated))
        case .int64: .int64(number.truncated)
        case .float32: Float(number.description).map(ConnectValue.float32)
        case .float64: Double(number.description).map(ConnectValue.float64)
        case .decimal(let value): number.scaled(to: value.scale).map(ConnectValue.decimal)
        default: nil
        }
    }
}

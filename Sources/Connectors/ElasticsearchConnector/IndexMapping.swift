import KafkaText
import MartletConnect

/// Derives an index's field types from the schema of its records.
enum IndexMapping {
    /// Returns the mapping for a struct schema, or nil for other schemas, which do not describe
    /// documents.
    static func properties(
        of schema: ConnectSchema, compactsMaps: Bool
    ) -> JSONValue? {
        guard schema.type == .struct else { return nil }
        return field(schema, compactsMaps)
    }

    private static func field(_ schema: ConnectSchema, _ compactsMaps: Bool) -> JSONValue? {
        if let type = schema.logicalType {
            let name = type == .decimal ? "double" : "date"
            return .members(["type": .string(name), "null_value": nullValue(schema)])
        }
        switch schema.type {
        case .struct:
            let fields = schema.fields.compactMap { member in
                field(member.schema, compactsMaps).map { (member.name, $0) }
            }
            return .members(["properties": .object(JSONObject(fields))])
        // An array's type is that of its elements.
        case .array: return schema.valueSchema.flatMap { field($0, compactsMaps) }
        case .map:
            // Map it as a dynamic object, because its keys are not known in advance.
            if compactsMaps, schema.keySchema?.type == .string {
                return .members(["type": .string("object")])
            }
            return .members([
                "properties": .members([
                    "key": schema.keySchema.flatMap { field($0, compactsMaps) },
                    "value": schema.valueSchema.flatMap { field($0, compactsMaps) },
                ])
            ])
        case .string:
            return .members([
                "type": .string("text"),
                "fields": .members([
                    "keyword": .members([
                        "type": .string("keyword"), "ignore_above": .integer(256),
                    ])
                ]),
            ])
        default:
            return .members(["type": .string(name(schema.type)), "null_value": nullValue(schema)])
        }
    }

    /// Returns the value that is indexed for null: the default of a number, date or boolean.
    private static func nullValue(_ schema: ConnectSchema) -> JSONValue? {
        switch schema.defaultValue {
        case .boolean(let flag): .boolean(flag)
        case .date(let milliseconds): .integer(milliseconds)
        case .float32(let number): number.isFinite ? .number("\(number)") : nil
        case .float64(let number): number.isFinite ? .number("\(number)") : nil
        case .decimal(let number):
            Double(number.description).flatMap { $0.isFinite ? .number("\($0)") : nil }
        default: schema.defaultValue.integer.map { .integer($0) }
        }
    }

    private static func name(_ type: SchemaType) -> String {
        switch type {
        case .int8: "byte"
        case .int16: "short"
        case .int32: "integer"
        case .int64: "long"
        case .float32: "float"
        case .float64: "double"
        case .boolean: "boolean"
        case .bytes: "binary"
        default: "object"
        }
    }
}

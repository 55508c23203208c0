import KafkaConfig
import KafkaText

/// Confluent's transform that takes the topic from a record's key, value or header.
struct ExtractTopic: PartTransformation {
    /// Nil for the header variant.
    private let part: RecordPart?
    private let field: String
    private let skipsMissing: Bool

    private static let fieldKey = TypedKey(
        "field", .string, default: "",
        "The field or header that contains the topic. By default, the entire key or value is "
            + "the topic.")
    private static let skipMissingOrNullKey = TypedKey(
        "skip.missing.or.null", .boolean, default: false, importance: .low,
        "Whether a record keeps its topic if the field is missing or null, instead of failing.")

    static let keys: [PluginKey] = [
        fieldKey.untyped, skipMissingOrNullKey.untyped,
        .unsupported(
            "field.format", accepts: ["PLAIN"],
            instead: "Apply the Flatten transform first, and name a top-level field"),
    ]

    init(_ part: RecordPart, _ config: PluginConfig) { self.init(from: part, config) }

    /// Creates the variant that reads the last header that `field` names.
    init(header properties: [String: String]) throws(ConfigError) {
        self.init(from: nil, try PluginConfig(properties, Self.keys))
        if field.isEmpty { throw .missing(name: Self.fieldKey.name) }
    }

    private init(from part: RecordPart?, _ config: PluginConfig) {
        self.part = part
        field = config[Self.fieldKey]
        skipsMissing = config[Self.skipMissingOrNullKey]
    }

    func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        let place = field.isEmpty ? "the record's \(part == .key ? "key" : "value")" : field
        switch try topic(in: record) {
        case .string(let topic): record.topic = topic
        case .null where skipsMissing: break
        case .null:
            throw DataError(
                "ExtractTopic: \(place) is missing or null; set skip.missing.or.null=true to keep "
                    + "the topic of such records")
        case let other:
            throw DataError(
                "ExtractTopic: expected a string in \(place), got \(other.typeName); convert it "
                    + "with the Cast transform")
        }
        return .keep
    }

    private func topic(in record: ConnectRecord) throws(DataError) -> ConnectValue {
        guard let part else {
            return record.headers.last { $0.key.hasSameBytes(as: field) }?.content.value ?? .null
        }
        let data = record[part]
        if field.isEmpty || data.value.isNull { return data.value }
        if data.schema == nil { return try data.requireMap("ExtractTopic")[field] ?? .null }
        return try data.requireStruct("ExtractTopic")[field] ?? .null
    }
}

/// Confluent's transform that sets a record's key or value to null.
struct Drop: PartTransformation {
    private enum Behavior: String, CaseIterable {
        case nullify, retain, validate
        case forceOptional = "force_optional"
    }

    private let part: RecordPart
    private let behavior: Behavior
    private var schemas = BoundedCache<ConnectSchema, ConnectSchema>(limit: 16)

    private static let schemaBehaviorKey = TypedKey(
        "schema.behavior", .choice(Behavior.self), default: .nullify,
        "How to handle the schema: remove it (nullify), keep it (retain), keep it but fail "
            + "unless it is optional (validate), or make it optional (force_optional).")

    static let keys: [PluginKey] = [schemaBehaviorKey.untyped]

    init(_ part: RecordPart, _ config: PluginConfig) {
        self.part = part
        behavior = config[Self.schemaBehaviorKey]
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        record[part].value = .null
        guard let schema = record[part].schema else { return .keep }
        switch behavior {
        case .nullify: record[part].schema = nil
        case .forceOptional: record[part].schema = schemas.value(schema) { .optional($0) }
        case .validate where !schema.isOptional:
            throw DataError(
                "Drop: the schema \(schema) is not optional; set schema.behavior to nullify or "
                    + "force_optional")
        case .retain, .validate: break
        }
        return .keep
    }
}

/// Confluent's transform that drops or rejects records with a null value.
struct TombstoneHandler: Transformation {
    private let fails: Bool

    private static let behaviorKey = TypedKey(
        "behavior", .string, default: "warn",
        allowed: .oneOfIgnoringCase(["IGNORE", "WARN", "FAIL"]),
        "How to handle a tombstone: ignore and warn drop it without a log line, fail fails it.")

    static let keys: [PluginKey] = [behaviorKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        fails = try PluginConfig(properties, Self.keys)[Self.behaviorKey].lowercased() == "fail"
    }

    func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        guard record.value.value.isNull else { return .keep }
        guard fails else { return .drop }
        throw DataError(
            "TombstoneHandler: the record is a tombstone; set behavior=ignore to drop such records")
    }
}

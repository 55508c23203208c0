import KafkaConfig
import KafkaText

/// Drops every record that it is applied to. A predicate selects the records.
struct Filter: Transformation {
    init(_: [String: String]) {}

    func apply(_ record: inout ConnectRecord) -> TransformOutcome { .drop }
}

/// Matches records that have a header with a given name.
struct HasHeaderKey: Predicate {
    private let name: String

    private static let nameKey = TypedKey(
        required: "name", .string, allowed: .nonEmptyString, importance: .medium,
        "The name of the header to look for.")

    static let keys: [PluginKey] = [nameKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        name = try PluginConfig(properties, Self.keys)[Self.nameKey]
    }

    func test(_ record: ConnectRecord) -> Bool {
        record.headers.contains { $0.key.hasSameBytes(as: name) }
    }
}

/// Matches records with a null value.
struct RecordIsTombstone: Predicate {
    init(_: [String: String]) {}

    func test(_ record: ConnectRecord) -> Bool { record.value.value.isNull }
}

/// Matches records whose entire topic name matches a regular expression.
struct TopicNameMatches: Predicate {
    private let pattern: JavaPattern
    private var topics = BoundedCache<UTF8Key, Bool>(limit: 1000)

    private static let patternKey = TypedKey(
        required: "pattern", .string, allowed: .nonEmptyString, importance: .medium,
        check: JavaPattern.check,
        "The regular expression that the entire topic name must match.")

    static let keys: [PluginKey] = [patternKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        let text = try PluginConfig(properties, Self.keys)[Self.patternKey]
        pattern = try JavaPattern(text, of: Self.patternKey.name)
    }

    mutating func test(_ record: ConnectRecord) -> Bool {
        topics.value(UTF8Key(record.topic)) { [pattern] in pattern.matches($0.string) }
    }
}

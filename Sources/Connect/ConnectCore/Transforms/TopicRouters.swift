import KafkaConfig
import KafkaText

/// Rewrites the topic of records whose topic matches a regular expression.
struct RegexRouter: Transformation {
    private let pattern: JavaPattern
    private let replacement: String
    private var topics = BoundedCache<UTF8Key, String>(limit: 1000)

    private static let regexKey = TypedKey(
        required: "regex", .string, check: JavaPattern.check,
        "The regular expression that the entire topic name must match.")
    private static let replacementKey = TypedKey(
        required: "replacement", .string,
        "The new topic name. `$1` refers to the first capture group, `${name}` to a named "
            + "group."
    )

    static let keys: [PluginKey] = [regexKey.untyped, replacementKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        pattern = try JavaPattern(config[Self.regexKey], of: Self.regexKey.name)
        replacement = config[Self.replacementKey]
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        record.topic = try topics.value(UTF8Key(record.topic)) {
            [pattern, replacement] topic throws(DataError) in
            try pattern.replacingFirstMatch(in: topic.string, with: replacement)
        }
        return .keep
    }
}

/// Derives a record's topic from its original topic and its timestamp.
struct TimestampRouter: Transformation {
    /// `topic.format` split at `${topic}`, with each piece split at `${timestamp}`.
    private let pieces: [[String]]
    private let timestampFormat: DatePattern

    private static let topicFormatKey = TypedKey(
        "topic.format", .string, default: "${topic}-${timestamp}", importance: .high,
        "The new topic name. `${topic}` and `${timestamp}` are replaced with the record's "
            + "topic and timestamp."
    )
    private static let timestampFormatKey = TypedKey(
        "timestamp.format", .string, default: "yyyyMMdd", importance: .high,
        check: DatePattern.check,
        "The SimpleDateFormat pattern used to format the timestamp, in UTC.")

    static let keys: [PluginKey] = [topicFormatKey.untyped, timestampFormatKey.untyped]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        pieces = config[Self.topicFormatKey].split(
            separator: "${topic}", omittingEmptySubsequences: false
        )
        .map {
            $0.split(separator: "${timestamp}", omittingEmptySubsequences: false).map(String.init)
        }
        timestampFormat = try DatePattern(
            config[Self.timestampFormatKey], of: Self.timestampFormatKey.name)
    }

    func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        guard let timestamp = record.timestamp else {
            throw DataError("TimestampRouter: the record has no timestamp")
        }
        let time = timestampFormat.string(timestamp)
        record.topic = pieces.map { $0.joined(separator: time) }.joined(separator: record.topic)
        return .keep
    }
}

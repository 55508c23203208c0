import KafkaText
import KafkaConfig

/// Gives records whose topic matches a regular expression another topic.
struct RegexRouter: Transformation {
    private let pattern: JavaPattern
    private let replacement: String
    private var topics = RecentItems<UTF8Key, String>(limit: 1000)

    static let keys: [PluginKey] = [
        PluginKey(
            required: "regex", .string, check: JavaPattern.check, "Matches the whole topic."),
        PluginKey(
            required: "replacement", .string,
            "The new topic; `$1` stands for the first group, `${name}` for a named one."),
    ]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        pattern = try JavaPattern(config.text("regex") ?? "", of: "regex")
        replacement = config.text("replacement") ?? ""
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        record.topic = try topics.value(UTF8Key(record.topic)) {
            [pattern, replacement] topic throws(DataError) in
            try pattern.replacingFirstMatch(in: topic.string, with: replacement)
        }
        return .keep
    }
}

/// Makes the topic out of the old one and the record's timestamp.
struct TimestampRouter: Transformation {
    /// The topic's format, cut where the old topic goes, and each piece where the timestamp goes.
    private let pieces: [[String]]
    private let timestampFormat: DateFormat

    static let keys: [PluginKey] = [
        PluginKey(
            "topic.format", .string, default: "${topic}-${timestamp}", importance: .high,
            "The new topic, with `${topic}` and `${timestamp}` for the record's own."),
        PluginKey(
            "timestamp.format", .string, default: "yyyyMMdd", importance: .high,
            check: DateFormat.check,
            "Pattern of Java's SimpleDateFormat for the timestamp, in UTC."),
    ]

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        pieces = (config.text("topic.format") ?? "").split(
            separator: "${topic}", omittingEmptySubsequences: false
        )
        .map {
            $0.split(separator: "${timestamp}", omittingEmptySubsequences: false).map(String.init)
        }
        timestampFormat = try DateFormat(
            config.text("timestamp.format") ?? "", of: "timestamp.format")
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

import ConnectCore
import KafkaConfig
import KafkaText

/// The names of topics, schemas and fields.
package struct RecordNames: Sendable {
    /// `topic.prefix`, which is also the connector's logical name.
    package let prefix: String
    package let heartbeatTopic: String
    package let transactionTopic: String
    private let delimiter: String
    private let strategy: TopicStrategy
    private let includesNamespace: Bool
    private let schemas: NameAdjustment
    private let fields: NameAdjustment

    /// Kafka's limit on the length of a topic name.
    private static let maxTopicLength = 249

    init(_ values: PluginConfig, _ namespace: CaptureDialect.Namespace) {
        prefix = values[CaptureKeys.topicPrefix]
        delimiter = values[CaptureKeys.topicDelimiter]
        strategy = values[CaptureKeys.topicNamingStrategy(namespace)]
        includesNamespace = strategy.namespace == namespace
        schemas = values[CaptureKeys.schemaNameAdjustmentMode]
        fields = values[CaptureKeys.fieldNameAdjustmentMode]
        let heartbeats = values[CaptureKeys.topicHeartbeatPrefix] + delimiter + prefix
        heartbeatTopic = Self.legal(values.nonEmpty(CaptureKeys.topicHeartbeatName) ?? heartbeats)
        transactionTopic = Self.legal(prefix + delimiter + values[CaptureKeys.topicTransaction])
    }

    /// Returns the topic of a table's changes.
    package func topic(of table: TableName) -> String {
        let parts = [prefix, includesNamespace ? table.schema : "", table.name]
        let name = parts.filter { !$0.javaTrimmed.isEmpty }.joined(separator: delimiter)
        return Self.legal(name, escapes: strategy.escapes)
    }

    /// Returns a schema name as `schema.name.adjustment.mode` specifies.
    package func schema(_ name: String) -> String { schemas.apply(to: name, allowing: ".") }

    /// Returns a column's field name as `field.name.adjustment.mode` specifies.
    package func field(_ column: String) -> String { fields.apply(to: column, allowing: "") }

    /// Returns a topic name without the characters that Kafka does not allow.
    ///
    /// - Parameter escapes: whether they become `_uXXXX` instead of `_`.
    package static func legal(_ name: String, escapes: Bool = false) -> String {
        let adjustment: NameAdjustment = escapes ? .avroUnicode : .avro
        return String(adjustment.replacing(name.utf16, allowing: ".-").prefix(maxTopicLength))
    }
}

/// `topic.naming.strategy`. Raw values are Debezium's class names.
enum TopicStrategy: String, CaseIterable, Sendable {
    case schema = "io.debezium.schema.SchemaTopicNamingStrategy"
    case schemaUnicode = "io.debezium.schema.SchemaUnicodeTopicNamingStrategy"
    case database = "io.debezium.schema.DefaultTopicNamingStrategy"
    case databaseUnicode = "io.debezium.schema.DefaultUnicodeTopicNamingStrategy"

    /// Returns the default for a kind of database.
    static func standard(_ namespace: CaptureDialect.Namespace) -> TopicStrategy {
        namespace == .schema ? .schema : .database
    }

    /// The part of a table's name that precedes the table in its topic.
    var namespace: CaptureDialect.Namespace {
        self == .schema || self == .schemaUnicode ? .schema : .database
    }

    /// Whether illegal characters are escaped instead of replaced.
    var escapes: Bool { self == .schemaUnicode || self == .databaseUnicode }
}

/// How a name becomes a valid Avro name.
enum NameAdjustment: String, CaseIterable, Sendable {
    case none, avro
    /// Reversible: each other UTF-16 unit, `_` included, becomes `_u` and its hexadecimal value.
    case avroUnicode = "avro_unicode"

    /// Returns the adjusted name.
    ///
    /// - Parameter punctuation: the characters that are valid except at the start.
    func apply(to name: String, allowing punctuation: String) -> String {
        guard self != .none, let first = name.utf16.first else { return name }
        let isDigit = (48...57).contains(first)
        var start = replacing([first], allowing: "")
        if isDigit { start = self == .avro ? "_" + start : replacement(of: first) }
        return start + replacing(name.utf16.dropFirst(), allowing: punctuation)
    }

    /// Replaces everything but ASCII letters, digits and `punctuation`.
    func replacing(_ units: some Sequence<UInt16>, allowing punctuation: String) -> String {
        units.map { unit in
            let isValid =
                (97...122).contains(unit | 32) || (48...57).contains(unit)
                || punctuation.utf16.contains(unit)
            return isValid ? String(decoding: [unit], as: UTF16.self) : replacement(of: unit)
        }.joined()
    }

    private func replacement(of unit: UInt16) -> String {
        guard self == .avroUnicode else { return "_" }
        // Debezium pads only values of one or two digits, and always with two zeros.
        return (unit < 0x100 ? "_u00" : "_u") + String(unit, radix: 16)
    }
}

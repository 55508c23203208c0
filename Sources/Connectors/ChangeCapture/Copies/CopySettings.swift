import ConnectCore
import KafkaConfig
import KafkaText

/// The settings of copied tables: tables whose records always converge to the database's rows,
/// because the connector copies them again after each change without row events (ADR 86).
package struct CopySettings: Sendable {
    private static let allTablesKey = TypedKey(
        "martlet.table.copies", .boolean, default: false,
        "Whether each captured table is copied again after a change that has no row events, so "
            + "that its records always converge to the table's rows.")
    private static let tokenPrefix = "martlet.table.copy."

    /// The keys that both databases have.
    static let keys = [
        allTablesKey.untyped,
        PluginKey(
            tokenPrefix + "*", .string, default: nil,
            "Enables table copies for the topic that the key names. Each new value causes a new "
                + "copy of that table."),
    ]

    /// The prefixes of the keys that change the rows that a table's records describe.
    private static let contentPrefixes = [
        "bigint.unsigned.", "binary.handling.", "column.", "converters", "decimal.handling.",
        "errors.tolerance", "event.processing.failure.", "field.name.adjustment.",
        "hstore.handling.", "include.unknown.", "inconsistent.schema.", "interval.handling.",
        "message.key.columns", "predicates", "sanitize.field.names", "skipped.operations",
        "snapshot.select.statement.", "time.precision.", "transforms",
    ]

    /// The settings with which the records of every table can differ from its rows.
    private static let lossySettings: [(key: String, values: [String], effect: Caveat)] = [
        ("decimal.handling.mode", ["double"], Caveat("rounds decimals", isBlindSpot: true)),
        (
            "time.precision.mode", ["connect"],
            Caveat("truncates times to milliseconds", isBlindSpot: true)
        ),
        ("errors.tolerance", ["all"], Caveat("skips records that cannot be converted")),
        ("event.processing.failure.handling.mode", ["warn", "skip", "ignore"], skipsChanges),
        ("inconsistent.schema.handling.mode", ["warn", "skip", "ignore"], skipsChanges),
    ]
    private static let skipsChanges = Caveat("skips changes", isBlindSpot: true)

    /// Whether every captured table is copied.
    package let includesAll: Bool
    private var tokens: [String: String] = [:]
    private let content: [String]
    /// The caveats that apply to all tables.
    private(set) var caveats: [Caveat] = []

    /// Reads the keys, and records an error if the snapshot mode does not stream.
    init(_ values: inout PluginConfig, _ mode: SnapshotMode) {
        let properties = values.properties
        let names = properties.keys.sortedByBytes()
        includesAll = values[Self.allTablesKey]
        content = names.filter {
            Self.contentPrefixes.contains(where: $0.hasBytePrefix) || $0.hasSuffix(".selector")
        }.map { "\($0)=\(properties[$0] ?? "")" }
        let tokenKeys = names.filter { $0.hasBytePrefix(Self.tokenPrefix) }
        for key in tokenKeys {
            let topic = String(key.dropFirst(Self.tokenPrefix.count))
            if topic.isEmpty || RecordNames.legal(topic) != topic {
                values.reject(name: key, "expected a topic name after \(Self.tokenPrefix)")
            }
            tokens[topic] = properties[key]
        }
        if !mode.streams, let key = includesAll ? Self.allTablesKey.name : tokenKeys.first {
            values.reject(
                name: key,
                "table copies require streaming, which snapshot.mode=\(mode.name) disables")
        }
        if let key = includesAll ? Self.allTablesKey.name : tokenKeys.first,
            let transform = names.first(where: { Self.isUnfitTransform($0, properties) })
        {
            values.reject(
                name: key,
                "table copies need one topic for each table, and unchanged envelopes, which "
                    + "\(transform) prevents")
        }
        for (key, lossy, effect) in Self.lossySettings {
            guard let value = properties[key]?.javaTrimmed.lowercased(), lossy.contains(value)
            else { continue }
            caveats.append(
                Caveat("\(key)=\(value) \(effect.text)", isBlindSpot: effect.isBlindSpot))
        }
        if properties["transforms"]?.javaTrimmed.isEmpty == false {
            caveats.append(Caveat("the connector's transforms can change or drop records"))
        }
    }

    /// Returns whether a key is the type of a transform that routes or unwraps events. A copy would
    /// then replace the rows of other tables, or lack its markers.
    private static func isUnfitTransform(_ key: String, _ properties: [String: String]) -> Bool {
        let aliases = (properties["transforms"] ?? "").split(separator: ",")
        guard aliases.contains(where: { "transforms.\(String($0).javaTrimmed).type" == key }),
            let type = properties[key]
        else { return false }
        return ["Router", "Routing", "ExtractTopic", "ExtractNewRecordState"].contains {
            type.contains($0)
        }
    }

    /// Whether any table may be copied.
    package var isEnabled: Bool { includesAll || !tokens.isEmpty }

    /// The topics that have their own key, sorted.
    package var namedTopics: [String] { tokens.keys.sorted() }

    /// Returns whether the table with this topic is copied.
    package func includes(topic: String) -> Bool { includesAll || tokens[topic] != nil }

    /// Returns a hash that changes whenever a table needs a new copy after a restart.
    ///
    /// - Parameter definition: the parts of the table's definition that the log does not report.
    package func fingerprint(topic: String, definition: [String] = []) -> String {
        let text = ([tokens[topic] ?? ""] + content + definition).joined(separator: "\0")
        let digits = MessageDigest.sha256.hexDigits(of: Array(text.utf8))
        return String(decoding: digits.prefix(16), as: UTF8.self)
    }

    /// Returns a config in which every captured table is copied.
    package static func includingAll(_ config: [String: String]) -> [String: String] {
        config.merging([allTablesKey.name: "true"]) { $1 }
    }
}

extension CaptureSettings {
    /// Returns whether a captured table is copied. The signal table never is.
    package func isCopied(_ table: TableName) -> Bool {
        copies.isEnabled && table != signalTable && copies.includes(topic: names.topic(of: table))
    }

    /// Returns the ways in which the settings let a table's records differ from its rows.
    ///
    /// - Parameter hasPrimaryKey: whether the key of its records is the primary key.
    package func caveats(of table: TableName, hasPrimaryKey: Bool) -> [Caveat] {
        var caveats = copies.caveats
        let operations: [(ChangeOperation, String)] = [
            (.create, "inserts"), (.update, "updates"), (.delete, "deletes"),
        ]
        for (operation, name) in operations where skips(operation) {
            caveats.append(Caveat("skipped.operations omits \(name)"))
        }
        if filters.snapshotStatement(for: table) != nil {
            caveats.append(
                Caveat("copies have only the rows of snapshot.select.statement.overrides"))
        }
        if !hasPrimaryKey {
            caveats.append(
                Caveat("the key is not the primary key, so rows with equal keys become one"))
        }
        return caveats
    }
}

import KafkaText

/// A topic's `martlet.table.*` configs, parsed.
package struct TableSettings: Sendable, Equatable {
    /// The values of `martlet.table.mode`, except `none`.
    package enum Mode: String, Sendable { case append, upsert, cdc }

    /// An entry of `martlet.table.partition.by`.
    package struct PartitionTerm: Sendable, Equatable {
        /// The column's name. Periods may also separate the names of nested fields.
        package let column: String
        /// The transform, as Iceberg's metadata spells it: `identity`, `day` or `bucket[16]`.
        package let transform: String
    }

    /// What is appended to a table's namespace to name the namespace of its error table.
    package static let errorSuffix = "_errors"
    /// The maximum length in bytes of a table's name, and of its namespace.
    package static let maxNameLength = 249
    /// The maximum number of entries in `martlet.table.partition.by`.
    package static let maxPartitionTerms = 8

    package let mode: Mode
    /// The levels of the table's namespace, outermost first.
    package let namespace: [String]
    /// The table's name within its namespace.
    package let name: String
    /// Whether values are written as bytes, without decoding.
    package let isRaw: Bool
    package let commitIntervalMs: Int64
    /// The partitioning of a new table.
    package let partitioning: [PartitionTerm]
    /// Whether an existing table must have `partitioning` too, because the topic sets it.
    package let setsPartitioning: Bool
    package let request: TableRequest?
    /// Whether a bad record stops the table instead of going to the error table.
    package let stopsAtErrors: Bool

    /// Parses the configs that are set on a topic. Returns nil if its mode is `none`.
    ///
    /// - Throws: `ConfigError` for an invalid value, even if the mode is `none`.
    package init?(topic: String, configs: [String: String]) throws(ConfigError) {
        var parsed = TopicConfigs.defaultValues
        for definition in TableConfigs.topic {
            guard let text = configs[definition.name] else { continue }
            parsed[definition.name] = try definition.parse(text)
        }
        let values = KnownValues(values: parsed)
        let mode = Mode(rawValue: values.text(.martletTableMode) ?? "")
        let parts =
            try values.text(.martletTableName).map(Self.parts(ofName:))
            ?? ["kafka", String(topic.map { $0 == "." ? "_" : $0 })]
        partitioning = try Self.terms(
            values.text(.martletTablePartitionBy)
                ?? (mode == .append ? "day(_kafka_timestamp)" : ""))
        setsPartitioning = values.text(.martletTablePartitionBy) != nil
        request = try values.text(.martletTableRequest).map(TableRequest.init(parsing:))
        isRaw = values.text(.martletTableFormat) == "raw"
        guard let mode else { return nil }
        try require(
            !isRaw || mode != .cdc,
            "martlet.table.mode=cdc must decode each event, which martlet.table.format=raw "
                + "prevents. Use format auto, or mode upsert.")
        self.mode = mode
        namespace = parts.dropLast()
        name = parts[parts.count - 1]
        commitIntervalMs = values.number(.martletTableCommitIntervalMs)
        stopsAtErrors = values.text(.martletTableErrors) == "stop"
    }

    /// The table's name with its namespace: `kafka.orders`.
    package var fullName: String { (namespace + [name]).joined(separator: ".") }

    private static func parts(ofName text: String) throws(ConfigError) -> [String] {
        func invalid(_ reason: String) -> ConfigError {
            .invalidValue(name: ConfigKey.martletTableName.name, value: text, reason: reason)
        }
        let parts = text.split(separator: ".", omittingEmptySubsequences: false).map(String.init)
        let isLegal = text.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber) || "._-".contains($0)
        }
        guard isLegal, parts.count > 1, !parts.contains("") else {
            throw invalid("Expected NAMESPACE.TABLE, of ASCII letters, digits, '_' and '-'")
        }
        let length = parts[parts.count - 1].count
        guard length <= maxNameLength, text.count - length - 1 + errorSuffix.count <= maxNameLength
        else {
            throw invalid(
                "The table may have at most \(maxNameLength) characters, and its namespace "
                    + "\(maxNameLength - errorSuffix.count)")
        }
        guard !parts[parts.count - 2].hasSuffix(errorSuffix) else {
            throw invalid(
                "A namespace that ends in \(errorSuffix) is for error tables; use another")
        }
        return parts
    }

    private static func terms(_ text: String) throws(ConfigError) -> [PartitionTerm] {
        func invalid(_ reason: String) -> ConfigError {
            .invalidValue(name: ConfigKey.martletTablePartitionBy.name, value: text, reason: reason)
        }
        guard !text.isEmpty else { return [] }
        var entries = [""]
        var isInCall = false
        for character in text {
            if character == "(" || character == ")" { isInCall = character == "(" }
            if character == ",", !isInCall {
                entries.append("")
            } else {
                entries[entries.count - 1].append(character)
            }
        }
        guard entries.count <= maxPartitionTerms else {
            throw invalid("Expected at most \(maxPartitionTerms) entries")
        }
        var terms: [PartitionTerm] = []
        for entry in entries {
            guard let term = term(entry.javaTrimmed) else {
                throw invalid(
                    "'\(entry)' is not COLUMN, year(COLUMN), month(COLUMN), day(COLUMN), "
                        + "hour(COLUMN), bucket(COLUMN,COUNT) or truncate(COLUMN,WIDTH)")
            }
            guard !terms.contains(term) else { throw invalid("'\(entry)' occurs twice") }
            terms.append(term)
        }
        return terms
    }

    private static func term(_ text: String) -> PartitionTerm? {
        let pieces = text.split(omittingEmptySubsequences: false) { "(,)".contains($0) }
            .map { String($0).javaTrimmed }
        if pieces.count == 1 {
            return text.isEmpty ? nil : PartitionTerm(column: text, transform: "identity")
        }
        let marks = String(text.filter { "(,)".contains($0) })
        guard pieces[pieces.count - 1].isEmpty, !pieces[1].isEmpty else { return nil }
        if marks == "()" {
            let unit = ["year", "month", "day", "hour"].first {
                [$0, $0 + "s"].contains(pieces[0])
            }
            return unit.map { PartitionTerm(column: pieces[1], transform: $0) }
        }
        guard marks == "(,)", ["bucket", "truncate"].contains(pieces[0]),
            let count = Int32(pieces[2]), count > 0
        else { return nil }
        return PartitionTerm(column: pieces[1], transform: "\(pieces[0])[\(count)]")
    }
}

import KafkaConfig
import KafkaText
import PostgresWire

/// The tables, columns, rows and messages that the config selects.
extension PostgresSourceSettings {
    /// Whether the table passes the schema and table lists.
    func includes(_ table: TableName) -> Bool {
        Self.passes(table.schema, schemas, schemasExclude)
            && Self.passes(table.description, tables, tablesExclude)
    }

    /// Whether the column belongs in record values. Keys are not filtered.
    ///
    /// - Parameter ancestors: the partitioned tables above the table, whose exclusions apply too.
    func includes(column: String, of table: TableName, ancestors: [TableName]) -> Bool {
        Self.passes("\(table).\(column)", columns, columnsExclude)
            && ancestors.allSatisfy { Self.passes("\($0).\(column)", [], columnsExclude) }
    }

    /// A hash of the keys that select the tables of a filtered publication; nil in other modes.
    var tableFilterHash: String? {
        guard publications == .filtered else { return nil }
        let text = [[publication], schemas, schemasExclude, tables, tablesExclude]
            .map { $0.joined(separator: "\0") }.joined(separator: "\n")
        let digits = MessageDigest.sha256.hexDigits(of: Array(text.utf8))
        return String(decoding: digits.prefix(16), as: UTF8.self)
    }

    /// Whether logical decoding messages with this prefix are captured.
    func includes(messagePrefix: String) -> Bool {
        !skips("m") && Self.passes(messagePrefix, messagePrefixes, messagePrefixesExclude)
    }

    /// Whether the initial snapshot reads a captured table, by `snapshot.include.collection.list`.
    func wantsSnapshot(of table: TableName) -> Bool {
        Self.passes(table.description, snapshotTables, [])
    }

    /// Whether `skipped.operations` contains an operation, given in lowercase.
    func skips(_ operation: String) -> Bool { skipped.contains(operation) }

    /// Whether an exclude list names the table, as opposed to an include list omitting it.
    func excludes(_ table: TableName) -> Bool {
        !Self.passes(table.schema, [], schemasExclude)
            || !Self.passes(table.description, [], tablesExclude)
    }

    /// Returns the table under whose name changes are produced: the changed table itself, or else
    /// its nearest captured ancestor. Returns nil if the changes are not captured.
    ///
    /// - Parameter lineage: the changed table, then the partitioned tables above it.
    func destination(of lineage: [TableName]) -> TableName? {
        for table in lineage {
            if includes(table) { return table }
            if excludes(table), !publishesViaRoot { return nil }
        }
        return nil
    }

    private static func passes(_ name: String, _ wanted: [String], _ unwanted: [String]) -> Bool {
        (wanted.isEmpty || wanted.contains(where: name.matches))
            && !unwanted.contains(where: name.matches)
    }

    // MARK: Keys

    /// The entries of `message.key.columns`. A malformed entry has no column patterns.
    var messageKeyEntries: [(table: String, columns: [String])] {
        (messageKeys ?? "").split(separator: ";").map { String($0).javaTrimmed }
            .filter { !$0.isEmpty }
            .map { entry in
                let parts = entry.split(separator: ":", maxSplits: 1).map(String.init)
                return parts.count == 2 ? (parts[0], NamePattern.list(parts[1])) : (entry, [])
            }
    }

    /// Returns the columns that `message.key.columns` selects; nil if the primary key applies.
    func messageKey(of table: TableName, columns: [String]) -> [String]? {
        var key: [String] = []
        for entry in messageKeyEntries where table.description.matches(entry.table) {
            for pattern in entry.columns {
                key += columns.filter {
                    ($0.hasSameBytes(as: pattern) || $0.matches(pattern))
                        && !key.containsBytes(of: $0)
                }
            }
        }
        return key.isEmpty ? nil : key
    }

    // MARK: Snapshot statements

    /// Returns the SELECT that replaces the snapshot's own for a table; nil if there is none.
    func snapshotStatement(for table: TableName) -> String? {
        overriddenTables.first { TableName($0.replacing("\"", with: "")) == table }
            .flatMap { snapshotStatements[$0] }
    }
}

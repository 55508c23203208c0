import ChangeCapture
import ConnectCore
import ConnectWorkerCore
import KafkaConfig
import KafkaText
import Logging
import PostgresWire

/// The replica identities that `replica.identity.autoset.values` assigns to tables.
struct ReplicaIdentityRules: Sendable {
    private struct Rule: Sendable {
        let tables: NamePattern
        /// The value of `pg_class.relreplident`.
        let code: String
        /// The end of the ALTER TABLE statement.
        let clause: String
        let index: String?
    }

    static let key = TypedKey(
        optional: "replica.identity.autoset.values", .string,
        "The replica identities to set on captured tables at each start, as "
            + "pattern:identity,… The identity is DEFAULT, FULL, NOTHING or INDEX name.")
    private static let codes = ["DEFAULT": "d", "FULL": "f", "NOTHING": "n", "INDEX": "i"]
    private var rules: [Rule] = []

    init() {}

    /// Parses the key, and records an error for each malformed entry.
    init(_ values: inout PluginConfig) {
        for entry in (values[Self.key] ?? "").split(separator: ",") {
            let parts = String(entry).javaTrimmed.split(separator: ":", maxSplits: 1)
            let words = parts.dropFirst().flatMap { $0.split(separator: " ") }.map(String.init)
            guard let word = words.first?.uppercased(), let code = Self.codes[word],
                words.count == (code == "i" ? 2 : 1)
            else {
                values.reject(
                    Self.key,
                    "expected table:DEFAULT, table:FULL, table:NOTHING or table:INDEX name, got "
                        + "'\(entry)'")
                continue
            }
            guard let tables = values.pattern(String(parts[0]), of: Self.key.name) else { continue }
            // The name is not quoted in Debezium's statement, so the server folds it.
            let index = words.dropFirst().first?.lowercased()
            let clause = index.map { "USING INDEX \($0.asName)" } ?? word
            rules.append(Rule(tables: tables, code: code, clause: clause, index: index))
        }
    }

    /// Whether no identity is configured.
    var isEmpty: Bool { rules.isEmpty }

    /// Alters the tables whose identity differs from the configured one.
    ///
    /// - Throws: `RunFailure` if several rules match a table, or the table cannot be altered.
    func apply(to tables: [TableName], _ control: PostgresConnection, _ log: Logger) async throws {
        for table in tables {
            let matching = rules.filter { $0.tables.matches(table.description) }
            guard let rule = matching.first else { continue }
            guard matching.count == 1 else {
                throw RunFailure("several patterns of \(Self.key) match \(table): keep only one")
            }
            let current = try await control.query(
                """
                SELECT c.relreplident, x.relname FROM pg_class c
                LEFT JOIN pg_index i ON i.indrelid = c.oid AND i.indisreplident
                LEFT JOIN pg_class x ON x.oid = i.indexrelid
                WHERE c.oid = to_regclass(\(table.quoted.asText))
                """)
            guard let row = current.first, row[0].string != rule.code || row[1].string != rule.index
            else { continue }
            let statement = "ALTER TABLE \(table.quoted) REPLICA IDENTITY \(rule.clause)"
            do { try await control.query(statement) } catch let error as PostgresError
                where !error.isRetriable
            {
                throw RunFailure(
                    "cannot apply \(Self.key): \(error). As the table's owner, run \(statement)")
            }
            log.info("changed the replica identity: \(statement)")
        }
    }
}

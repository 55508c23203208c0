import KafkaText
import Logging
import MartletConnect
import PostgresWire

/// Finds the tables that a polling source reads.
struct TableSearch {
    let settings: PollingSettings
    let log: Logger

    /// The table types that PostgreSQL's JDBC driver reports, by `pg_class.relkind`. System tables
    /// are listed separately.
    private static let kinds = [
        "r": "TABLE", "p": "PARTITIONED TABLE", "v": "VIEW", "m": "MATERIALIZED VIEW",
        "f": "FOREIGN TABLE",
    ]
    private static let systemKinds = ["r": "SYSTEM TABLE", "v": "SYSTEM VIEW"]
    /// `table.types` values of other databases, which are accepted because portable configs may
    /// list them.
    private static let elsewhere = ["GLOBAL TEMPORARY", "LOCAL TEMPORARY", "ALIAS", "SYNONYM"]

    /// The maximum wait for the list of tables, unless the config has a `socketTimeout`.
    private static let timeoutSeconds: Int64 = 60

    static func supportsType(_ type: String) -> Bool {
        (ownTypes + elsewhere).contains(type.uppercased())
    }
    static var typeNames: String { ownTypes.joined(separator: ", ") }
    private static var ownTypes: [String] {
        (Array(kinds.values) + Array(systemKinds.values)).sorted()
    }

    /// Returns the tables, sorted by name.
    ///
    /// - Throws: `RetriableError` for an outage, which the worker reports and retries. A denial
    ///   prevents the connector from starting once `connection.attempts` have failed.
    func tables() async throws -> [TableName] {
        var address = try settings.address()
        address.socketTimeoutSeconds = address.socketTimeoutSeconds ?? Self.timeoutSeconds
        var attempt = 1
        while true {
            do {
                return try wanted(
                    try await found(try await PostgresConnection.open(address)))
            } catch let error as PostgresError {
                let reason = "cannot list the database's tables: \(error)"
                if error.isRetriable { throw RetriableError(reason) }
                guard error.isDenial, attempt < settings.attempts else { throw RunFailure(reason) }
                log.warning("cannot list the database's tables, retrying: \(error)")
                attempt += 1
                try await Task.sleep(for: .milliseconds(settings.backoffMs))
            }
        }
    }

    private func found(_ connection: PostgresConnection) async throws -> [TableName] {
        let schema = settings.schema ?? ""
        let rows = try await connection.query(
            """
            SELECT n.nspname, c.relname, c.relkind,
                n.nspname IN ('pg_catalog', 'information_schema')
            FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.relkind IN ('r', 'p', 'v', 'm', 'f')
                AND n.nspname !~ '^pg_(toast|temp)'
                AND n.nspname LIKE \((schema.isEmpty ? "%" : schema).asText)
            """)
        let types = Set(settings.types.map { $0.uppercased() })
        return rows.compactMap { row in
            let kinds = row.isTrue(3) ? Self.systemKinds : Self.kinds
            guard let type = kinds[row[2].string ?? ""], types.contains(type) else { return nil }
            return TableName(row)
        }.sorted()
    }

    /// Filters tables by the include and exclude lists.
    func wanted(_ tables: [TableName]) throws -> [TableName] {
        func isNamed(_ table: TableName, in list: [String]) -> Bool {
            [table.name, table.description, table.quoted].contains { list.containsBytes(of: $0) }
        }
        let rules = try TableRules(settings)
        let tables = tables.filter {
            (settings.tables.isEmpty || isNamed($0, in: settings.tables))
                && !isNamed($0, in: settings.tablesExclude) && rules.selects($0)
        }
        guard settings.qualifiesTables else {
            return Set(tables.map { TableName(schema: "", name: $0.name) }).sorted()
        }
        for (name, same) in Dictionary(grouping: tables, by: { UTF8Key($0.name) })
        where same.count > 1 {
            let names = same.map(\.description).joined(separator: " and ")
            throw JDBCError(
                "the tables \(names) would share the topic \(settings.prefix + name.string); "
                    + "select one of them with table.whitelist or schema.pattern"
            )
        }
        return tables
    }
}

extension TableName {
    /// Parses a comma-separated list of tables in the format of `quoted`.
    static func list(_ text: String) -> [TableName] {
        var names: [[String]] = [[]]
        var rest = text.unicodeScalars[...]
        while let next = rest.popFirst() {
            if next == "," { names.append([]) }
            guard next == "\"" else { continue }
            var name = ""
            while let character = rest.popFirst() {
                if character == "\"" {
                    guard rest.first == "\"" else { break }
                    rest.removeFirst()
                }
                name.unicodeScalars.append(character)
            }
            names[names.count - 1].append(name)
        }
        return names.compactMap { parts in
            parts.last.map { TableName(schema: parts.count > 1 ? parts[0] : "", name: $0) }
        }
    }
}

extension Array {
    /// Splits the array into at most `count` consecutive parts. If it does not divide evenly, the
    /// first parts get one more element.
    func parts(atMost count: Int) -> [ArraySlice<Element>] {
        let count = Swift.min(Swift.max(1, count), self.count)
        guard count > 0 else { return [] }
        let (size, larger) = self.count.quotientAndRemainder(dividingBy: count)
        return (0..<count).map { part in
            let start = part * size + Swift.min(part, larger)
            return self[start..<start + size + (part < larger ? 1 : 0)]
        }
    }
}

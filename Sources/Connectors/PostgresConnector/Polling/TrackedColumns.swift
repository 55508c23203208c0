import ConnectWorkerCore
import KafkaText
import PostgresWire

/// The columns by which new rows are detected.
struct TrackedColumns: Sendable, Equatable {
    /// The incrementing column.
    var number: String?
    /// The timestamp columns; the first non-null one applies.
    var times: [String] = []

    /// Takes the column names from the config without checking them, as for a custom query.
    init(_ settings: PollingSettings) {
        if settings.mode.hasNumbers { number = settings.incrementingColumn }
        if settings.mode.hasTimes { times = settings.timeColumns }
    }

    /// Resolves the configured columns against a table.
    ///
    /// - Throws: `RunFailure` naming a column that is missing or nullable.
    init(
        _ settings: PollingSettings, of table: TableName, _ connection: PostgresConnection
    ) async throws {
        self.init(settings)
        guard settings.mode != .bulk else { return }
        let rules = try TableRules(settings)
        if settings.mode.hasNumbers { number = try rules.incrementingColumn(of: table) ?? number }
        if settings.mode.hasTimes { times = try rules.timestampColumns(of: table) ?? times }
        let columns = try await TableColumns(table, connection).columns
        let names = columns.map(\.name)
        if number == "" { number = try await Self.automatic(table, connection) }
        number = try number.map { try Self.find($0, in: names, "the table \(table)") }
        times = try times.map { try Self.find($0, in: names, "the table \(table)") }
        guard settings.validates else { return }
        let required = UTF8Set(columns.filter(\.isRequired).map(\.name))
        if let number, !required.contains(number) {
            throw RunFailure(
                "the incrementing column \(number) of \(table) is nullable, and rows where it is "
                    + "null would never be read; make it NOT NULL, or set validate.non.null=false"
            )
        }
        if !times.isEmpty, !times.contains(where: required.contains) {
            throw RunFailure(
                "the timestamp columns of \(table) (\(times.joined(separator: ", "))) are "
                    + "nullable, and rows without a timestamp would never be read; make one NOT "
                    + "NULL, or set validate.non.null=false"
            )
        }
    }

    /// Returns the first identity or sequence-backed column.
    private static func automatic(
        _ table: TableName, _ connection: PostgresConnection
    ) async throws -> String {
        let rows = try await connection.query(
            """
            SELECT a.attname FROM pg_attribute a
            LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
            WHERE a.attrelid = to_regclass(\(table.quoted.asText))
                AND a.attnum > 0 AND NOT a.attisdropped
                AND (a.attidentity <> '' OR pg_get_expr(d.adbin, d.adrelid) LIKE 'nextval(%')
            ORDER BY a.attnum LIMIT 1
            """)
        guard let name = rows.first?[0].string else {
            throw RunFailure(
                "the table \(table) has no serial or identity column; set incrementing.column.name")
        }
        return name
    }

    /// Returns the entry of `names` that equals `name`, or else the only one that differs just in
    /// case.
    static func find(_ name: String, in names: [String], _ what: String) throws -> String {
        if names.containsBytes(of: name) { return name }
        let similar = names.filter { $0.lowercased().hasSameBytes(as: name.lowercased()) }
        guard similar.count == 1 else {
            throw RunFailure(
                "\(what) has no column \(name); its columns are \(names.joined(separator: ", "))")
        }
        return similar[0]
    }
}

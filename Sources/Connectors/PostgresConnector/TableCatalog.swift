import ChangeCapture
import KafkaText
import PostgresWire

/// The table name of change data capture, which the JDBC connectors use too.
typealias TableName = ChangeCapture.TableName

extension TableName {
    /// The name quoted for SQL. Without a schema, it is resolved through `search_path`.
    var quoted: String { schema.isEmpty ? name.asName : schema.asName + "." + name.asName }

    /// Reads the schema and the name from two adjacent columns of a catalog query.
    init(_ row: RowText, at index: Int = 0) {
        self.init(schema: row[index].string ?? "", name: row[index + 1].string ?? "")
    }
}

/// A table's columns, from the catalog.
struct TableColumns: Sendable {
    struct Column: Sendable {
        let name: String
        let type: UInt32
        let modifier: Int32
        let isRequired: Bool
        /// The expression of its default.
        let defaultValue: String?
        /// The column's position in the primary key, from 0.
        let keyIndex: Int?
    }

    /// The columns in table order; empty if the table does not exist.
    let columns: [Column]

    init(_ table: TableName, _ connection: PostgresConnection) async throws {
        let rows = try await connection.query(
            """
            SELECT a.attname, a.atttypid, a.atttypmod, a.attnotnull,
                pg_get_expr(d.adbin, d.adrelid),
                array_position((i.indkey::int2[])[0:i.indnkeyatts - 1], a.attnum) - 1
            FROM pg_attribute a
            LEFT JOIN pg_attrdef d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
            LEFT JOIN pg_index i ON i.indrelid = a.attrelid AND i.indisprimary
            WHERE a.attrelid = to_regclass(\(table.quoted.asText))
                AND a.attnum > 0 AND NOT a.attisdropped
            ORDER BY a.attnum
            """)
        columns = rows.map { row in
            Column(
                name: row[0].string ?? "", type: row[1].string.flatMap { UInt32($0) } ?? 0,
                modifier: row[2].string.flatMap { Int32($0) } ?? -1,
                isRequired: row.isTrue(3), defaultValue: row[4].string,
                keyIndex: row[5].string.flatMap { Int($0) })
        }
    }
}

extension TableColumns {
    /// Returns the position of a column in `columns`.
    func index(of name: String) -> Int? { columns.firstIndex { $0.name.hasSameBytes(as: name) } }

    /// The columns of the primary key, in its order.
    var key: [String] {
        columns.filter { $0.keyIndex != nil }
            .sorted { ($0.keyIndex ?? 0) < ($1.keyIndex ?? 0) }.map(\.name)
    }

    /// Returns the columns of record keys. As in Debezium, a table without a primary key uses the
    /// first of its unique indexes, by name, that has no expression.
    func recordKey(of table: TableName, _ connection: PostgresConnection) async throws -> [String] {
        guard key.isEmpty else { return key }
        return try await connection.query(
            """
            SELECT a.attname FROM (
                SELECT i.indrelid, (i.indkey::int2[])[0:i.indnkeyatts - 1] AS numbers
                FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid
                WHERE i.indrelid = to_regclass(\(table.quoted.asText))
                    AND i.indisunique AND i.indexprs IS NULL
                ORDER BY NOT i.indisclustered, c.relname LIMIT 1) chosen
            JOIN pg_attribute a ON a.attrelid = chosen.indrelid AND a.attnum = ANY (chosen.numbers)
            ORDER BY array_position(chosen.numbers, a.attnum)
            """
        ).compactMap { $0[0].string }
    }
}

extension TableName {
    /// Returns the table for a FROM clause that includes its partitions but not tables that inherit
    /// from it.
    func fromClause(_ connection: PostgresConnection) async throws -> String {
        let rows = try await connection.query(
            "SELECT relkind = 'p' FROM pg_class WHERE oid = to_regclass(\(quoted.asText))")
        return rows.first?[0].string == "t" ? quoted : "ONLY \(quoted)"
    }
}

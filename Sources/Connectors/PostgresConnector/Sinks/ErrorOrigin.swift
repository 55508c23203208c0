import PostgresWire

extension PostgresError {
    /// Whether a row's own values caused the error: they are out of range, have another type, or
    /// violate a constraint. Only such errors may be tolerated.
    var isCausedByRow: Bool {
        guard let code else { return false }
        // An exhausted sequence (2200H) rejects valid rows, too.
        return (code.hasPrefix("22") || code.hasPrefix("23")) && code != "2200H"
    }
}

/// The fields of an ErrorResponse that show where the error arose.
struct ErrorOrigin: Sendable {
    private var fields: [UInt8: String] = [:]

    /// - Parameter body: the body of an ErrorResponse.
    init(_ body: [UInt8]) {
        for field in body.split(separator: 0) {
            guard let kind = field.first else { continue }
            fields[kind] = String(decoding: field.dropFirst(), as: UTF8.self)
        }
    }

    private subscript(kind: Unicode.Scalar) -> String? { fields[UInt8(ascii: kind)] }

    /// Returns the cause of a data or constraint error that the row written to `table` is not
    /// responsible for, such as a failed trigger; nil if the row may be responsible.
    func causeOutsideRow(
        of table: TableName, _ connection: PostgresConnection
    ) async throws -> String? {
        let frames = ["PL/", "SQL function ", "SQL statement "]
        let context = (self["W"] ?? "").split(separator: "\n")
        if context.contains(where: { frames.contains(where: $0.hasPrefix) }) {
            return "a trigger or function failed"
        }
        let target = "to_regclass(\(table.quoted.asText))"
        // An overflow in these server routines, which cast a bigint to a smaller type, cannot come
        // from a record's value. Check whether it comes from a sequence default.
        if ["int84", "int82"].contains(self["R"]) {
            let sequences = try await connection.query(
                """
                SELECT 1 FROM pg_attrdef
                WHERE adrelid = \(target) AND pg_get_expr(adbin, adrelid) LIKE 'nextval(%'
                """)
            if !sequences.isEmpty { return "a sequence has exceeded the type of its column" }
        }
        // A foreign key violation names the referencing table, even if the row is a referenced one.
        guard let schema = self["s"], let name = self["t"], self["C"] != "23503" else { return nil }
        let other = TableName(schema: schema, name: name)
        // Errors of a view or a partitioned table name the table that stores the row.
        let rows = try await connection.query(
            """
            SELECT 1 FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.oid = \(target) AND c.relkind = 'r' AND NOT c.relhassubclass
                AND (n.nspname, c.relname) <> (\(schema.asText), \(name.asText))
            """)
        return rows.isEmpty ? nil : "a constraint of \(other) is violated"
    }
}

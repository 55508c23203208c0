import ChangeCapture
import Logging
import PostgresWire

extension PostgresSourceSettings {
    /// Logs the mask patterns that match no column, since a wrong one leaves values unmasked.
    func warnOfUnusedMasks(_ control: PostgresConnection, _ log: Logger) async throws {
        let patterns = capture.masks.patterns
        guard !patterns.isEmpty else { return }
        let rows = try await control.query(
            """
            SELECT concat_ws('.', n.nspname, c.relname, a.attname)
            FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid
            JOIN pg_namespace n ON n.oid = c.relnamespace
            WHERE c.relkind IN ('r', 'p') AND a.attnum > 0 AND NOT a.attisdropped
                AND n.nspname NOT IN ('pg_catalog', 'information_schema')
            """)
        let columns = rows.compactMap { $0[0].string }
        for pattern in patterns where !columns.contains(where: pattern.matches) {
            log.warning(
                "the mask pattern '\(pattern.text)' matches no column: expected schema.table.column"
            )
        }
    }
}

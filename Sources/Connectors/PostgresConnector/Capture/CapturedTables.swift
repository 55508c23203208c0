import ChangeCapture

/// How the include and exclude lists apply to partitions and publications.
extension PostgresSourceSettings {
    /// Returns whether the table passes the schema and table lists.
    func includes(_ table: TableName) -> Bool { capture.filters.includes(table) }

    /// A hash of the keys that select the tables of a filtered publication; nil in other modes.
    var tableFilterHash: String? {
        guard publications == .filtered else { return nil }
        let schemas = capture.filters.namespaces
        let tables = capture.filters.tables
        let lists = [schemas.included, schemas.excluded, tables.included, tables.excluded]
        let text = ([publication] + lists.map { $0.map(\.text).joined(separator: "\0") })
            .joined(separator: "\n")
        let digits = MessageDigest.sha256.hexDigits(of: Array(text.utf8))
        return String(decoding: digits.prefix(16), as: UTF8.self)
    }

    /// Returns the table under whose name changes are produced: the changed table itself, or else
    /// its nearest captured ancestor. Returns nil if the changes are not captured.
    ///
    /// - Parameter lineage: the changed table, then the partitioned tables above it.
    func destination(of lineage: [TableName]) -> TableName? {
        for table in lineage {
            if includes(table) { return table }
            if capture.filters.excludes(table), !publishesViaRoot { return nil }
        }
        return nil
    }
}

import KafkaText

/// The regular expressions that select tables and their tracked columns. Each must match the whole
/// of `schema.table`.
struct TableRules: Sendable {
    private typealias Mapping = (tables: JavaPattern, columns: [String])
    private typealias Key = PollingSettings.CodingKeys

    private let included: [JavaPattern]
    private let excluded: [JavaPattern]
    private let incrementing: [Mapping]
    private let timestamps: [Mapping]

    /// - Throws: `JDBCError` for an invalid pattern or mapping.
    init(_ settings: PollingSettings) throws(JDBCError) {
        included = try Self.patterns(settings.patterns, .patterns)
        excluded = try Self.patterns(settings.patternsExclude, .patternsExclude)
        incrementing = try Self.mappings(settings.incrementingMapping, .incrementingMapping)
        timestamps = try Self.mappings(settings.timestampMapping, .timestampMapping)
    }

    /// Whether `table.include.list` and `table.exclude.list` select a table.
    func selects(_ table: TableName) -> Bool {
        let name = table.description
        return (included.isEmpty || included.contains { $0.matches(name) })
            && !excluded.contains { $0.matches(name) }
    }

    /// Returns a table's incrementing column, or nil without `incrementing.column.mapping`.
    ///
    /// - Throws: `JDBCError` unless exactly one entry matches.
    func incrementingColumn(of table: TableName) throws(JDBCError) -> String? {
        try Self.columns(of: table, in: incrementing, .incrementingMapping)?.first
    }

    /// Returns a table's timestamp columns, or nil without `timestamp.columns.mapping`.
    ///
    /// - Throws: `JDBCError` unless exactly one entry matches.
    func timestampColumns(of table: TableName) throws(JDBCError) -> [String]? {
        try Self.columns(of: table, in: timestamps, .timestampMapping)
    }

    private static func columns(
        of table: TableName, in mappings: [Mapping], _ key: Key
    ) throws(JDBCError) -> [String]? {
        guard !mappings.isEmpty else { return nil }
        let matches = mappings.filter { $0.tables.matches(table.description) }
        guard matches.count == 1 else {
            throw JDBCError(
                "the table \(table) must match exactly one entry of \(key.rawValue), but matches "
                    + "\(matches.count)",
                key: key.rawValue)
        }
        return matches[0].columns
    }

    private static func patterns(_ texts: [String]?, _ key: Key) throws(JDBCError) -> [JavaPattern]
    {
        do throws(DataError) {
            return try (texts ?? []).map { text throws(DataError) in try JavaPattern(text) }
        } catch { throw JDBCError(error.description, key: key.rawValue) }
    }

    private static func mappings(_ entries: [String]?, _ key: Key) throws(JDBCError) -> [Mapping] {
        let isList = key == .timestampMapping
        var mappings: [Mapping] = []
        for entry in entries ?? [] {
            let parts = entry.listParts(separator: ":").map { String($0).javaTrimmed }
            let text = parts.last ?? ""
            let isBracketed = text.hasPrefix("[") && text.hasSuffix("]")
            let columns =
                isList
                ? String(text.dropFirst().dropLast()).listParts(separator: "|")
                    .map { String($0).javaTrimmed } : [text]
            guard parts.count == 2, isBracketed || !isList, !columns.contains("") else {
                throw JDBCError(
                    "expected \(isList ? "regex:[column|column]" : "regex:column"), got '\(entry)'",
                    key: key.rawValue)
            }
            mappings.append((try patterns([parts[0]], key)[0], columns))
        }
        return mappings
    }
}

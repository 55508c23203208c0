import ChangeCapture
import ConnectCore
import KafkaText
import Logging
import PostgresWire

/// Converts the rows of a table from PostgreSQL's text format.
final class RelationFormat: Sendable {
    let format: TableFormat
    /// The parser of each column of incoming rows; nil for a type that records omit.
    private let readers: [ColumnType.Reader?]
    /// The placeholder of each column, for a large value that is not in the WAL.
    private let placeholders: [ConnectValue]

    /// - Parameters:
    ///   - columns: the columns of streamed rows, matched by name with the catalog's columns in
    ///     `known`; nil for rows that are selected with all columns, in table order.
    ///   - ancestors: the partitioned tables above the table.
    ///   - key: the key's columns, unless `message.key.columns` selects others.
    init(
        _ table: TableName, streamed columns: [LogicalMessage.Relation.Column]?,
        known: TableColumns, ancestors: [TableName], key: [String],
        _ settings: PostgresSourceSettings, _ types: PostgresTypes, _ log: Logger
    ) throws(DataError) {
        let incoming =
            columns
            ?? known.columns.map {
                .init(isKey: false, name: $0.name, type: $0.type, modifier: $0.modifier)
            }
        var options = settings.types
        options.rejectsNestedArrays = settings.capture.isCopied(table)
        let columnTypes = incoming.map { ColumnType($0.type, $0.modifier, types, options) }
        var found: [(column: TableColumn, order: Int?)] = []
        for (index, column) in incoming.enumerated() {
            guard let type = columnTypes[index] else { continue }
            let order = known.index(of: column.name)
            let entry = order.map { known.columns[$0] }
            var schema = type.schema
            // A column that the catalog no longer has may have been nullable.
            if entry?.isRequired != true { schema.isOptional = true }
            if let expression = entry?.defaultValue {
                schema.defaultValue = type.defaultValue(expression)
            }
            let declared = DeclaredType(
                column.type, column.modifier, types, selected: columns == nil ? entry : nil)
            let described = TableColumn(
                index: index, name: column.name, type: declared, schema: schema, zero: type.zero,
                isRequired: entry?.isRequired ?? false)
            found.append((described, order))
        }
        // Sort the columns in the catalog's order: a partition can order them differently from the
        // parent table under whose name its changes are produced.
        if found.allSatisfy({ $0.order != nil }) {
            found.sort { ($0.order ?? 0) < ($1.order ?? 0) }
        }
        readers = columnTypes.map { $0?.read }
        placeholders = columnTypes.map { $0?.placeholder(settings.types.placeholder) ?? .null }
        format = try TableFormat(
            table, columns: found.map(\.column), primaryKey: key, ancestors: ancestors,
            settings.capture, log)
    }

    /// Reads the catalog, and creates the format for rows that `selectList` selects.
    static func selecting(
        _ table: TableName, _ known: TableColumns, _ connection: PostgresConnection,
        _ settings: PostgresSourceSettings, _ types: PostgresTypes, _ log: Logger
    ) async throws -> RelationFormat {
        try RelationFormat(
            table, streamed: nil, known: known,
            ancestors: try await connection.ancestors(of: table),
            key: try await known.recordKey(of: table, connection), settings, types, log)
    }

    /// Returns the expressions that select a table's columns. Columns that records do not contain
    /// are NULL, so that the user needs no privilege on them.
    ///
    /// - Parameter extra: columns to select in any case.
    func selectList(_ known: TableColumns, including extra: [String] = []) -> [String] {
        known.columns.enumerated().map { index, column in
            format.usesColumn(at: index) || extra.containsBytes(of: column.name)
                ? column.name.asName : "NULL"
        }
    }

    /// Converts a row without placeholders.
    ///
    /// - Parameter value: returns the value of the column at an index.
    /// - Throws: `DataError`, also for an unchanged large value.
    func row(_ value: (Int) -> RowText.Value) throws(DataError) -> TableFormat.Row {
        try format.row { index throws(DataError) in
            switch value(index) {
            case .text(let bytes):
                guard let read = readers[index] else { return .null }
                return try read(bytes)
            case .null: return .null
            case .unchanged: throw DataError("it is not in the WAL")
            }
        }
    }

    /// Converts a row. Unchanged large values are taken from `old`, if it has them.
    func row(_ text: RowText, old: RowText? = nil) throws(DataError) -> TableFormat.Row {
        try format.row { index throws(DataError) in
            guard index < text.count, let read = readers[index] else { return .null }
            switch text[index] {
            case .text(let bytes): return try read(bytes)
            case .null: return .null
            case .unchanged:
                guard let old, index < old.count, case .text(let bytes) = old[index] else {
                    return placeholders[index]
                }
                return try read(bytes)
            }
        }
    }
}

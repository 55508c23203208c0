import ChangeCapture
import ConnectCore
import Logging
import MySQLCore

/// A table's definition, with the conversion of its rows to records.
final class CapturedTable: Sendable {
    let id: TableID
    let definition: TableDefinition
    let format: TableFormat
    let isSignalTable: Bool
    private let converters: [ColumnConverter]

    /// - Parameter charsets: the character sets of the columns. Rows that the server has converted
    ///   to text need none.
    /// - Throws: `DataError` if records cannot represent the table.
    convenience init(
        _ id: TableID, _ definition: TableDefinition, _ context: CaptureContext,
        charsets: [String: Charset] = [:]
    ) throws(DataError) {
        try self.init(id, definition, context.config, context.log, charsets: charsets)
    }

    /// Creates the table outside of a task.
    init(
        _ id: TableID, _ definition: TableDefinition, _ config: MySQLConfig, _ log: Logger,
        charsets: [String: Charset] = [:]
    ) throws(DataError) {
        self.id = id
        self.definition = definition
        isSignalTable = TableName(id) == config.capture.signalTable
        var converters: [ColumnConverter] = []
        var columns: [TableColumn] = []
        for (index, column) in definition.columns.enumerated() {
            let converter = try ColumnConverter(
                column, of: id, config, charset: column.charset.flatMap { charsets[$0] } ?? .utf8)
            var schema = converter.schema
            schema.isOptional = schema.isOptional || column.isOptional
            // As in Debezium, a default that the field cannot represent is omitted.
            schema.defaultValue = (try? converter.defaultValue(of: column, config)) ?? .null
            let type = DeclaredType(
                name: column.typeName, isCharacterType: column.kind?.hasCharset == true,
                length: column.length, scale: column.scale)
            converters.append(converter)
            columns.append(
                TableColumn(
                    index: index, name: column.name, type: type, schema: schema,
                    zero: converter.zero,
                    comment: config.includesComments ? column.comment : nil,
                    isRequired: !column.isOptional))
        }
        if let name = definition.key.first(where: { definition.index(of: $0) == nil }) {
            throw DataError(
                "the schema history gives \(id) the key column \(name), which the table lacks; "
                    + "delete the history and set snapshot.mode=recovery")
        }
        self.converters = converters
        format = try TableFormat(
            TableName(id), columns: columns, primaryKey: definition.key, config.capture, log)
    }

    /// Converts a row that has a value for each column.
    func row(_ values: [ColumnValue]) throws(DataError) -> TableFormat.Row {
        try format.row { index throws(DataError) in
            if case .invalidDate = values[index], format.isCopied {
                throw DataError(
                    "it is a zero date; replace it with NULL or a valid date, or add the column "
                        + "to column.exclude.list")
            }
            return try converters[index].convert(values[index])
        }
    }

    /// Returns the values of a row's character columns, without masks; nil for other columns.
    func texts(_ values: [ColumnValue]) -> [String?] {
        zip(converters, values).map { (try? $0.convert($1))?.string }
    }
}

/// The columns that a SELECT reads from a table, and the conversion of its rows.
struct TableSelection: Sendable {
    let table: CapturedTable
    /// The indexes of the selected columns in the table.
    private let indexes: [Int]
    private let kinds: [TypeKind?]
    /// The indexes of the columns whose values must equal those of streamed rows.
    private let keyIndexes: [Int]

    /// - Parameters:
    ///   - available: the columns of a custom SELECT, if it replaces the table.
    ///   - key: the columns by which an incremental snapshot recognizes streamed rows.
    init(_ table: CapturedTable, available: [String]? = nil, key: [String] = []) {
        let columns = table.definition.columns
        self.table = table
        indexes = columns.indices.filter {
            table.format.usesColumn(at: $0)
                && available?.contains(where: columns[$0].isNamed) != false
        }
        keyIndexes = key.compactMap(table.definition.index(of:))
        kinds = indexes.map { columns[$0].kind }
    }

    /// The expressions to select. A TIMESTAMP is read as an instant, because its local time can be
    /// ambiguous.
    var expressions: [String] {
        let selected = zip(indexes, kinds).map { index, kind in
            let name = table.definition.columns[index].name.quotedName
            // The text of a FLOAT has only six digits, whereas the binlog has its exact value.
            if kind == .float, table.format.isCopied { return "\(name) + 0e0" }
            return kind == .timestamp ? "UNIX_TIMESTAMP(\(name))" : name
        }
        return selected.isEmpty ? ["1"] : selected
    }

    /// Converts a row that starts with the values of `expressions`.
    func row(_ row: TextRow) throws(DataError) -> TableFormat.Row {
        var values = [ColumnValue](repeating: .null, count: table.definition.columns.count)
        for (position, index) in indexes.enumerated() where position < row.values.count {
            guard let text = row.values[position] else { continue }
            values[index] = ColumnValue(result: text, kinds[position])
            // As in Debezium, only streamed timestamps have trailing zeros in their fraction.
            if case .time(let time) = values[index], kinds[position] == .timestamp,
                !keyIndexes.contains(index), !table.format.isCopied
            {
                values[index] = .text(ISOTime.text(instant: time, digits: nil))
            }
        }
        return try table.row(values)
    }
}

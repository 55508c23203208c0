import ConnectCore
import KafkaText

/// A column that a sink writes, and the field that supplies its values.
struct SinkColumn: Sendable {
    let name: String
    let schema: ConnectSchema
    /// The field's position in the key or value; nil if the column takes the entire primitive.
    let fieldIndex: Int?
    let encoding: ColumnEncoding
    /// Whether a new table has the column as NOT NULL.
    var isRequired: Bool
    /// Whether null is written as the schema's default value.
    var replacesNull = true

    /// Returns the column's parameter, given the record's key or value; nil for NULL.
    func text(in source: ConnectValue) throws(DataError) -> [UInt8]? {
        var value = source
        if let fieldIndex, case .struct(let fields) = source { value = fields.values[fieldIndex] }
        if value.isNull, replacesNull { value = schema.defaultValue }
        guard !value.isNull else { return nil }
        if let text = encoding.encode(value) { return text }
        throw DataError(
            encoding.type.map { "the value of the field \(name) is not a valid \($0)" }
                ?? missingType)
    }

    private var missingType: String {
        let remedy =
            schema.name == "io.debezium.data.VariableScaleDecimal"
            ? "set decimal.handling.mode=string or double in the source"
            : "flatten it with a transform"
        return "the field \(name) of type \(schema) has no SQL column type; \(remedy)"
    }

    /// Returns the column's definition for CREATE TABLE or ALTER TABLE.
    ///
    /// - Parameter isAdded: whether the table exists. Its rows then need a default or NULL.
    func definition(isAdded: Bool) throws(DataError) -> String {
        guard let type = encoding.type else { throw DataError(missingType) }
        let hasDefault = encoding.hasDefault && !schema.defaultValue.isNull
        guard hasDefault, let text = encoding.encode(schema.defaultValue) else {
            return "\(name.asName) \(type)\(isRequired && !isAdded ? " NOT NULL" : "")"
        }
        guard !text.contains(0) else {
            throw DataError("the default value of the field \(name) contains a NUL character")
        }
        let literal = String(decoding: text, as: UTF8.self).asText
        return "\(name.asName) \(type) DEFAULT \(literal)\(isRequired ? " NOT NULL" : "")"
    }
}

/// The table, operation and columns that rows with the same schemas share.
final class RowShape: Sendable {
    let table: TableName
    let operation: RowChange.Operation
    /// The primary key columns.
    let keys: [SinkColumn]
    /// The other columns; empty for a delete.
    let columns: [SinkColumn]
    /// All columns, in the order in which a new table has them.
    let tableOrder: [SinkColumn]

    /// - Parameter tableOrder: nil for the keys followed by the other columns.
    /// - Throws: `DataError` if no valid statement has these columns.
    init(
        _ table: TableName, _ operation: RowChange.Operation, keys: [SinkColumn],
        columns: [SinkColumn], tableOrder: [SinkColumn]? = nil
    ) throws(DataError) {
        var names = UTF8Set()
        for column in keys + columns where !names.insert(column.name).inserted {
            throw DataError("two fields map to the column \(column.name); rename one of them")
        }
        if keys.isEmpty, operation != .insert, operation != .truncate {
            throw DataError("the record has none of the configured primary key fields")
        }
        if columns.isEmpty, operation == .update || (operation == .insert && keys.isEmpty) {
            throw DataError("the record has no fields to write to the table \(table)")
        }
        self.table = table
        self.operation = operation
        self.keys = keys
        self.columns = columns
        self.tableOrder = tableOrder ?? keys + columns
    }

    /// Whether the operation only removes rows, so that its columns do not describe the table.
    var isRemoval: Bool { operation == .delete || operation == .truncate }

    /// Returns the statement that creates the table.
    func creation() throws(DataError) -> String {
        var parts: [String] = []
        for column in tableOrder { parts.append(try column.definition(isAdded: false)) }
        let keyNames = UTF8Set(keys.map(\.name))
        let key = tableOrder.map(\.name).filter { keyNames.contains($0) }.map(\.asName)
        if !key.isEmpty { parts.append("PRIMARY KEY (\(key.joined(separator: ", ")))") }
        return "CREATE TABLE IF NOT EXISTS \(table.quoted) (\(parts.joined(separator: ", ")))"
    }

    /// Returns the statement, with placeholders `$1`, `$2` and so on for a row's values.
    ///
    /// - Parameters:
    ///   - types: the base type of each column of the table.
    ///   - overridesIdentity: whether to write to GENERATED ALWAYS identity columns.
    func statement(types: UTF8Dictionary<String>, overridesIdentity: Bool) -> String {
        let all = keys + columns
        func parameter(_ index: Int, isComparison: Bool = false) -> String {
            guard let cast = all[index].encoding.parameterType,
                cast.applies(to: types[all[index].name] ?? "", isComparison: isComparison)
            else { return "$\(index + 1)" }
            return "$\(index + 1)::\(cast.rawValue)"
        }
        let names = all.map(\.name.asName)
        let others = keys.count..<all.count
        let isKey = keys.indices.map { "\(names[$0]) = \(parameter($0, isComparison: true))" }
            .joined(separator: " AND ")
        switch operation {
        case .truncate: return "TRUNCATE TABLE \(table.quoted)"
        case .delete: return "DELETE FROM \(table.quoted) WHERE \(isKey)"
        case .update:
            let sets = others.map { "\(names[$0]) = \(parameter($0))" }
            return "UPDATE \(table.quoted) SET \(sets.joined(separator: ", ")) WHERE \(isKey)"
        case .insert, .upsert: break
        }
        let values = all.indices.map { parameter($0) }.joined(separator: ", ")
        let insert =
            "INSERT INTO \(table.quoted) (\(names.joined(separator: ", "))) "
            + "\(overridesIdentity ? "OVERRIDING SYSTEM VALUE " : "")VALUES (\(values))"
        guard operation == .upsert else { return insert }
        let sets = others.map { "\(names[$0]) = EXCLUDED.\(names[$0])" }.joined(separator: ", ")
        return "\(insert) ON CONFLICT (\(names[..<keys.count].joined(separator: ", "))) DO "
            + (columns.isEmpty ? "NOTHING" : "UPDATE SET \(sets)")
    }
}

/// Converts the names in configs and records to the names of tables and columns.
struct IdentifierRules: Sendable {
    /// The length in bytes to which PostgreSQL truncates identifiers.
    static let maxLength = 63

    /// Whether names keep their case. PostgreSQL folds the ASCII letters of unquoted names.
    let isQuoting: Bool

    /// Returns the database's name for a field or a part of a table name.
    func identifier(_ name: String) throws(DataError) -> String {
        guard !name.isEmpty, !name.utf8.contains(0) else {
            throw DataError("a table or column name is empty or contains a NUL character")
        }
        var result = ""
        for scalar in name.unicodeScalars {
            guard result.utf8.count + UTF8.width(scalar) <= Self.maxLength else { break }
            let folds = !isQuoting && ("A"..."Z").contains(scalar)
            result.unicodeScalars.append(folds ? Unicode.Scalar(UInt8(ascii: scalar) + 32) : scalar)
        }
        return result
    }

    /// Parses `table`, `schema.table` or `database.schema.table`. A part in double quotes may
    /// contain periods. The database is always that of the connection.
    func table(_ text: String) throws(DataError) -> TableName {
        var parts = [""]
        var isInQuotes = false
        for scalar in text.unicodeScalars {
            if scalar == "\"", isInQuotes || parts[parts.count - 1].isEmpty {
                isInQuotes.toggle()
            } else if scalar == ".", !isInQuotes {
                parts.append("")
            } else {
                parts[parts.count - 1].unicodeScalars.append(scalar)
            }
        }
        guard !isInQuotes else { throw DataError("the table name \(text) has an unclosed quote") }
        parts.removeAll(where: \.isEmpty)
        return TableName(
            schema: parts.count > 1 ? try identifier(parts[parts.count - 2]) : "",
            name: try identifier(parts.last ?? ""))
    }
}

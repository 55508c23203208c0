import ConnectCore
import KafkaConfig
import KafkaText

/// The tables, columns and rows that a config selects.
package struct CaptureFilters: Sendable {
    /// The lists for schemas or databases.
    package let namespaces: NameFilter
    package let tables: NameFilter
    private let columns: NameFilter
    private let snapshotTables: NameFilter
    private let propagatedColumns: [NamePattern]
    private let propagatedTypes: [NamePattern]
    private var messageKeys: [(table: NamePattern, columns: [NamePattern])] = []
    private var snapshotStatements: [TableName: String] = [:]

    init(_ values: inout PluginConfig, _ namespace: CaptureDialect.Namespace) {
        let lists = CaptureKeys.filters(namespace)
        namespaces = values.filter(lists.namespaces)
        tables = values.filter(lists.tables)
        columns = values.filter(lists.columns)
        snapshotTables = NameFilter(
            included: values.patterns(CaptureKeys.snapshotIncludeCollectionList))
        propagatedColumns = values.patterns(CaptureKeys.columnPropagateSourceType)
        propagatedTypes = values.patterns(CaptureKeys.datatypePropagateSourceType(namespace))
        readMessageKeys(&values)
        readSnapshotStatements(&values, namespace)
    }

    private mutating func readMessageKeys(_ values: inout PluginConfig) {
        let key = CaptureKeys.messageKeyColumns
        let entries = (values[key] ?? "").split(separator: ";").map { String($0).javaTrimmed }
        for entry in entries where !entry.isEmpty {
            let parts = entry.split(separator: ":", maxSplits: 1).map(String.init)
            guard parts.count == 2 else {
                values.reject(key, "expected table:column,column, got '\(entry)'")
                continue
            }
            guard let table = values.pattern(parts[0], of: key.name) else { continue }
            messageKeys.append((table, values.patterns(in: parts[1], of: key.name)))
        }
    }

    private mutating func readSnapshotStatements(
        _ values: inout PluginConfig, _ namespace: CaptureDialect.Namespace
    ) {
        let key = CaptureKeys.snapshotSelectStatementOverrides
        for name in values[key] {
            let table = TableName(name.filter { $0 != "\"" && $0 != "`" })
            var statement = values.properties[key.name + "." + name]?.javaTrimmed ?? ""
            if statement.hasSuffix(";") { statement.removeLast() }
            if table.schema.isEmpty {
                values.reject(key, "expected \(namespace.rawValue).table, got '\(name)'")
            } else if statement.isEmpty {
                values.reject(key, "set \(key).\(name) to a SELECT")
            } else {
                snapshotStatements[table] = statement
            }
        }
    }

    // MARK: Tables and columns

    /// Returns whether the table passes the include and exclude lists.
    package func includes(_ table: TableName) -> Bool {
        namespaces.passes(table.schema) && tables.passes(table.description)
    }

    /// Returns whether an exclude list names the table, as opposed to an include list omitting it.
    package func excludes(_ table: TableName) -> Bool {
        namespaces.excluded.match(table.schema) || tables.excluded.match(table.description)
    }

    /// Returns whether the column belongs in record values. Keys are not filtered.
    ///
    /// - Parameter ancestors: the partitioned tables above the table, whose exclusions apply too.
    package func includes(column: String, of table: TableName, ancestors: [TableName] = []) -> Bool
    {
        columns.passes("\(table).\(column)")
            && !ancestors.contains { columns.excluded.match("\($0).\(column)") }
    }

    /// Returns whether the column's schema names its SQL type.
    func propagatesType(of column: TableColumn, in table: TableName) -> Bool {
        propagatedColumns.match("\(table).\(column.name)")
            || propagatedTypes.match("\(table).\(column.type.name)")
    }

    /// Returns the columns that `message.key.columns` selects; nil if the primary key applies.
    package func messageKey(of table: TableName, columns: [String]) -> [String]? {
        var key: [String] = []
        for entry in messageKeys where entry.table.matches(table.description) {
            for pattern in entry.columns {
                key += columns.filter {
                    ($0.hasSameBytes(as: pattern.text) || pattern.matches($0))
                        && !key.containsBytes(of: $0)
                }
            }
        }
        return key.isEmpty ? nil : key
    }

    // MARK: Snapshots

    /// Returns the captured tables that the initial snapshot reads, in the order of
    /// `table.include.list` and then by name.
    package func snapshotOrder(of captured: [TableName]) -> [TableName] {
        captured.filter { snapshotTables.passes($0.description) }
            .map { table in
                let name = table.description
                let index = tables.included.firstIndex { $0.matches(name) } ?? .max
                return (table: table, index: index, name: UTF8Key(name))
            }
            .sorted { ($0.index, $0.name) < ($1.index, $1.name) }.map(\.table)
    }

    /// Returns the SELECT that replaces the snapshot's own for a table; nil if there is none.
    package func snapshotStatement(for table: TableName) -> String? { snapshotStatements[table] }
}

import ConnectCore
import KafkaText
import Logging
import PostgresWire

/// The record format of a table's changes: the schemas, built once, and the conversion of rows.
struct TableFormat: Sendable {
    struct Column: Sendable {
        /// The column's index in incoming rows.
        let place: Int
        let name: String
        let type: ColumnType
        let isRequired: Bool
        var schema: ConnectSchema
        /// The mask that applies to the column; nil if it has none. Record keys are never masked.
        var mask: (rule: ColumnMask, type: DeclaredType)?
    }

    /// A row as it appears in records.
    struct Row: Sendable {
        let key: SchemaAndValue
        /// Without excluded columns, and with masks applied.
        let value: ConnectStruct
    }

    let table: TableName
    let topic: String
    private let columns: [Column]
    private let keyColumns: [Column]
    /// Columns that a mask matches, but whose type it cannot change.
    private let unmaskedColumns: [String]
    private let keySchema: ConnectSchema?
    private let rowSchema: ConnectSchema
    let envelope: ConnectSchema
    private let placeholder: String

    /// - Parameters:
    ///   - columns: the columns of incoming rows, matched by name with the catalog's columns in
    ///     `known`.
    ///   - ancestors: the partitioned tables above the table.
    ///   - primaryKey: the key's columns, unless `message.key.columns` selects others.
    init(
        _ table: TableName, _ settings: PostgresSourceSettings, _ types: PostgresTypes,
        rows columns: [LogicalMessage.Relation.Column], known: TableColumns,
        ancestors: [TableName], primaryKey: [String]
    ) throws(DataError) {
        self.table = table
        placeholder = settings.placeholder
        let name = settings.recordName(of: table)
        topic = name
        let all = try Self.columns(columns, known, types, settings.forms)
        let key = settings.messageKey(of: table, columns: all.map(\.name)) ?? primaryKey
        keyColumns = key.compactMap { name in all.first { $0.name.hasSameBytes(as: name) } }
        var found = all.filter {
            settings.includes(column: $0.name, of: table, ancestors: ancestors)
        }
        var unmasked: [String] = []
        for (index, column) in found.enumerated() {
            guard let mask = settings.masks.mask(column: column.name, of: [table] + ancestors)
            else { continue }
            let type = DeclaredType(
                columns[column.place].type, columns[column.place].modifier, types)
            var schema = SchemaBuilder(column.schema)
            if let parameter = mask.parameter(for: type) { schema.parameters.append(parameter) }
            found[index].schema = try schema.build()
            if mask.supports(type, column.schema) {
                found[index].mask = (mask, type)
            } else {
                unmasked.append(column.name)
            }
        }
        self.columns = found
        unmaskedColumns = unmasked
        var keyBuilder = SchemaBuilder(.struct)
        keyBuilder.name = name + ".Key"
        for column in keyColumns { keyBuilder.field(column.name, column.schema) }
        keySchema = keyColumns.isEmpty ? nil : try keyBuilder.build()
        var rowBuilder = SchemaBuilder(.struct)
        rowBuilder.name = name + ".Value"
        rowBuilder.isOptional = true
        for column in found { rowBuilder.field(column.name, column.schema) }
        rowSchema = try rowBuilder.build()
        envelope = .struct(
            name: name + ".Envelope", version: 2,
            [
                "before": rowSchema, "after": rowSchema, "source": SourceFields.schema,
                "transaction": SourceFields.transaction, "op": .string, "ts_ms": .optionalInt64,
                "ts_us": .optionalInt64, "ts_ns": .optionalInt64,
            ])
    }

    /// Creates the format for rows selected with all of the table's columns, in table order.
    init(
        selecting table: TableName, _ known: TableColumns, ancestors: [TableName],
        _ settings: PostgresSourceSettings, _ types: PostgresTypes
    ) throws(DataError) {
        let columns = known.columns.map {
            LogicalMessage.Relation.Column(
                isKey: $0.keyIndex != nil, name: $0.name, type: $0.type, modifier: $0.modifier)
        }
        try self.init(
            table, settings, types, rows: columns, known: known, ancestors: ancestors,
            primaryKey: known.key)
    }

    /// Returns the columns whose types records can represent.
    private static func columns(
        _ columns: [LogicalMessage.Relation.Column], _ known: TableColumns, _ types: PostgresTypes,
        _ forms: HandlingModes
    ) throws(DataError) -> [Column] {
        var found: [(column: Column, index: Int?)] = []
        for (place, column) in columns.enumerated() {
            guard let type = ColumnType(column.type, column.modifier, types, forms) else {
                continue
            }
            let index = known.index(of: column.name)
            let isRequired = index.map { known.columns[$0].isRequired } ?? column.isKey
            var schema = type.schema
            schema.isOptional = !isRequired
            if let expression = index.flatMap({ known.columns[$0].defaultValue }) {
                schema.defaultValue = type.defaultValue(expression)
            }
            let built = Column(
                place: place, name: column.name, type: type, isRequired: isRequired,
                schema: try schema.build())
            found.append((built, index))
        }
        // Sort the columns in the catalog's order: a partition can order them differently from the
        // parent table under whose name its changes are produced.
        if found.allSatisfy({ $0.index != nil }) {
            found.sort { ($0.index ?? 0) < ($1.index ?? 0) }
        }
        return found.map(\.column)
    }

    /// Whether records contain the column at this position of a row, in the key or the value.
    func usesColumn(at place: Int) -> Bool {
        columns.contains { $0.place == place } || keyColumns.contains { $0.place == place }
    }

    /// Logs the columns that match a mask and are nevertheless sent unchanged, as in Debezium.
    func warnOfUnmaskedColumns(_ log: Logger) {
        for column in unmaskedColumns {
            log.warning(
                """
                \(table).\(column) is sent unchanged because its mask does not apply to its type: \
                use column.exclude.list to keep it out of Kafka
                """)
        }
    }

    /// Converts a row. Unchanged large values are taken from `old`, if it has them.
    func row(_ text: RowText, old: RowText? = nil) -> Row {
        func values(_ columns: [Column]) -> [ConnectValue] {
            columns.map { masked(value(of: $0, in: text, old: old), $0) }
        }
        let key = keySchema.map {
            SchemaAndValue($0, .struct(ConnectStruct($0, values(keyColumns))))
        }
        return Row(key: key ?? .null, value: ConnectStruct(rowSchema, values(columns)))
    }

    private func value(of column: Column, in text: RowText, old: RowText?) -> ConnectValue {
        guard column.place < text.count else { return missing(column) }
        switch text[column.place] {
        case .text(let bytes): return column.type.read(bytes).fitted(to: column.schema)
        case .null: return missing(column)
        case .unchanged:
            guard let old, column.place < old.count, case .text = old[column.place] else {
                return unavailable(column)
            }
            return value(of: column, in: old, old: nil)
        }
    }

    private func masked(_ value: ConnectValue, _ column: Column) -> ConnectValue {
        guard let (rule, type) = column.mask else { return value }
        let usesDefault = value.isNull && column.isRequired
        return rule.apply(to: usesDefault ? column.schema.defaultValue : value, of: type)
    }

    private func missing(_ column: Column) -> ConnectValue {
        column.isRequired && column.schema.defaultValue.isNull
            ? column.type.zero.fitted(to: column.schema) : .null
    }

    private func unavailable(_ column: Column) -> ConnectValue {
        switch column.schema.type {
        case .string: .string(placeholder)
        case .bytes where column.schema.name == nil: .bytes(Array(placeholder.utf8))
        case .array where column.schema.valueSchema?.type == .string:
            .array([.string(placeholder)])
        default: missing(column)
        }
    }
}

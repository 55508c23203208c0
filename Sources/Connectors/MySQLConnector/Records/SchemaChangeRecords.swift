import ChangeCapture
import ConnectCore
import MySQLCore

/// Builds the events of the schema change topic.
struct SchemaChangeRecords: Sendable {
    private let context: CaptureContext
    private let key: ConnectSchema
    private let value: ConnectSchema
    private let changeSchema: ConnectSchema
    private let tableSchema: ConnectSchema
    private let columnSchema: ConnectSchema

    init(_ context: CaptureContext) {
        self.context = context
        let names = context.config.capture.names
        let dialect = context.config.capture.dialect
        let strings = ConnectSchema.optional(.array(.string))
        columnSchema = .struct(
            name: names.schema("io.debezium.connector.schema.Column"), version: 1,
            [
                "name": .string, "jdbcType": .int32, "nativeType": .optionalInt32,
                "typeName": .string, "typeExpression": .optionalString,
                "charsetName": .optionalString, "length": .optionalInt32, "scale": .optionalInt32,
                "position": .int32, "optional": .optionalBoolean,
                "autoIncremented": .optionalBoolean, "generated": .optionalBoolean,
                "comment": .optionalString, "defaultValueExpression": .optionalString,
                "enumValues": strings,
            ])
        tableSchema = .struct(
            name: names.schema("io.debezium.connector.schema.Table"), version: 1, isOptional: true,
            [
                "defaultCharsetName": .optionalString, "primaryKeyColumnNames": strings,
                "columns": .array(columnSchema), "comment": .optionalString,
            ])
        changeSchema = .struct(
            name: names.schema("io.debezium.connector.schema.Change"), version: 1,
            ["type": .string, "id": .string, "table": tableSchema])
        let prefix = "io.debezium.connector.\(dialect.name).SchemaChange"
        key = .struct(name: names.schema(prefix + "Key"), version: 1, ["databaseName": .string])
        value = .struct(
            name: names.schema(prefix + "Value"), version: 1,
            [
                "source": dialect.source, "ts_ms": .int64, "databaseName": .optionalString,
                "schemaName": .optionalString, "ddl": .optionalString,
                "tableChanges": .array(changeSchema),
            ])
    }

    /// Returns the event of a change.
    ///
    /// - Parameter tables: all tables in the change's database that its statement names.
    func record(
        _ change: SchemaChange, tables: [TableID], source: SourceFields, _ mark: SnapshotMark
    ) -> ConnectRecord {
        var changes: [ConnectValue] = []
        if let id = change.table, let type = change.kind.historyName {
            let values = [.string(type), .string(id.historyName), table(change.definition)]
            changes = [.struct(ConnectStruct(changeSchema, values))]
        }
        let names = change.kind == .database ? nil : tables.map(\.name).joined(separator: ",")
        let fields: [ConnectValue] = [
            source.value(context.records, database: change.database, table: names, mark),
            .int64(WallClock.microseconds / 1000), .string(change.database), .null,
            .string(change.statement), .array(changes),
        ]
        return ConnectRecord(
            topic: RecordNames.legal(context.config.capture.names.prefix), partition: 0,
            key: .init(key, .struct(ConnectStruct(key, [.string(change.database)]))),
            value: .init(value, .struct(ConnectStruct(value, fields))),
            headers: context.records.contextHeaders)
    }

    private func table(_ table: TableDefinition?) -> ConnectValue {
        guard let table else { return .null }
        func comment(_ text: String?) -> ConnectValue {
            .optional(context.config.includesComments ? text : nil)
        }
        func number(_ value: Int?) -> ConnectValue {
            value.map { .int32(Int32(clamping: $0)) } ?? .null
        }
        let columns = table.columns.enumerated().map { index, column -> ConnectValue in
            let members: ConnectValue = .array(column.members.map { .string($0) })
            let values: [ConnectValue] = [
                .string(column.name), .int32(column.jdbcType), .null, .string(column.typeName),
                .string(column.typeName), .optional(column.charset), number(column.length),
                number(column.scale), number(index + 1), .boolean(column.isOptional),
                .boolean(column.isGenerated), .boolean(column.isGenerated), comment(column.comment),
                .optional(column.defaultExpression), column.members.isEmpty ? .null : members,
            ]
            return .struct(ConnectStruct(columnSchema, values))
        }
        let values: [ConnectValue] = [
            .optional(table.charset), .array(table.key.map { .string($0) }), .array(columns),
            comment(table.comment),
        ]
        return .struct(ConnectStruct(tableSchema, values))
    }
}

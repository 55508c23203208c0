import ConnectCore
import KafkaText
import Logging

/// The record format of a table's changes: the schemas, built once, and the conversion of rows.
package final class TableFormat: Sendable {
    /// A row as it appears in records.
    package struct Row: Sendable {
        package let key: SchemaAndValue
        /// Without excluded columns, and with masks applied.
        package let value: ConnectStruct
    }

    private struct Field: Sendable {
        let column: TableColumn
        let schema: ConnectSchema
        /// Nil if no mask applies. Record keys are never masked.
        var mask: ColumnMask?
    }

    package let table: TableName
    package let topic: String
    /// The schema of record values.
    package let envelope: ConnectSchema
    /// The schema of record keys; nil if the table has no key.
    package let keySchema: ConnectSchema?
    /// Whether the table is copied (ADR 86). Its fields are then optional and have no defaults, and
    /// no value is ever replaced by another.
    package let isCopied: Bool
    private let rowSchema: ConnectSchema
    private let fields: [Field]
    private let keyFields: [Field]
    /// Columns that a mask matches, but whose type it cannot change.
    private let unmaskedColumns: [String]
    private let failures: CaptureSettings.ConversionFailures
    private let log: Logger

    /// - Parameters:
    ///   - columns: the columns in the order of their fields, including excluded ones.
    ///   - primaryKey: the key's columns, unless `message.key.columns` selects others.
    ///   - ancestors: the partitioned tables above the table, whose masks and exclusions apply too.
    ///   - copiedTopic: replaces the table's own topic, and marks the table as copied.
    /// - Throws: `DataError` if two columns have the same field name, or a default is invalid.
    package init(
        _ table: TableName, columns: [TableColumn], primaryKey: [String],
        ancestors: [TableName] = [], copiedTopic: String? = nil, _ settings: CaptureSettings,
        _ log: Logger
    ) throws(DataError) {
        self.table = table
        self.log = log
        failures = settings.conversionFailures
        let names = settings.names
        let filters = settings.filters
        topic = copiedTopic ?? names.topic(of: table)
        isCopied = copiedTopic != nil || settings.isCopied(table)
        let columns = isCopied ? columns.map(\.unconstrained) : columns
        var keyFields: [Field] = []
        for name in filters.messageKey(of: table, columns: columns.map(\.name)) ?? primaryKey {
            guard let column = columns.first(where: { $0.name.hasSameBytes(as: name) }) else {
                continue
            }
            keyFields.append(Field(column: column, schema: try Self.schema(of: column, adding: [])))
        }
        var fields: [Field] = []
        var unmasked: [String] = []
        for column in columns
        where filters.includes(column: column.name, of: table, ancestors: ancestors) {
            let mask = settings.masks.mask(column: column.name, of: [table] + ancestors)
            // As in Debezium, a mask takes precedence over source type propagation.
            let parameters =
                mask?.parameters(for: column.type)
                ?? (filters.propagatesType(of: column, in: table) ? column.typeParameters : [])
            var field = Field(
                column: column, schema: try Self.schema(of: column, adding: parameters))
            if let mask, mask.supports(column.type, field.schema) {
                field.mask = mask
            } else if mask != nil {
                unmasked.append(column.name)
            }
            fields.append(field)
        }
        self.fields = fields
        self.keyFields = keyFields
        unmaskedColumns = unmasked
        keySchema =
            keyFields.isEmpty ? nil : try Self.struct(topic + ".Key", keyFields, names, false)
        rowSchema = try Self.struct(topic + ".Value", fields, names, true)
        envelope = .struct(
            name: names.schema(topic + ".Envelope"), version: 2,
            [
                "before": rowSchema, "after": rowSchema, "source": settings.dialect.source,
                "transaction": TransactionEvents.blockSchema, "op": .string,
                "ts_ms": .optionalInt64, "ts_us": .optionalInt64, "ts_ns": .optionalInt64,
            ])
    }

    /// Returns the format for the markers of a copied table whose columns are not known.
    package static func withoutColumns(_ topic: String, _ settings: CaptureSettings, _ log: Logger)
        -> TableFormat
    {
        do throws(DataError) {
            return try TableFormat(
                TableName(""), columns: [], primaryKey: [], copiedTopic: topic, settings, log)
        } catch { preconditionFailure("a schema without fields must be valid: \(error)") }
    }

    private static func schema(
        of column: TableColumn, adding parameters: [ConnectSchema.Parameter]
    ) throws(DataError) -> ConnectSchema {
        var schema = column.schema
        schema.parameters += parameters
        schema.doc = column.comment ?? schema.doc
        do throws(DataError) { return try schema.build() } catch {
            throw DataError("cannot create the schema of the column \(column.name): \(error)")
        }
    }

    private static func `struct`(
        _ name: String, _ fields: [Field], _ names: RecordNames, _ isOptional: Bool
    ) throws(DataError) -> ConnectSchema {
        var builder = SchemaBuilder(.struct)
        builder.name = names.schema(name)
        builder.isOptional = isOptional
        for field in fields { builder.field(names.field(field.column.name), field.schema) }
        do throws(DataError) { return try builder.build() } catch {
            throw DataError(
                "cannot create the schema \(name): \(error). Set "
                    + "field.name.adjustment.mode=avro_unicode, or exclude one of the columns")
        }
    }

    /// Returns whether records contain the column at this index of a row, in the key or the value.
    package func usesColumn(at index: Int) -> Bool {
        fields.contains { $0.column.index == index }
            || keyFields.contains { $0.column.index == index }
    }

    /// Returns the schema of the column at this index of a row; nil if values do not contain it.
    package func schema(ofColumnAt index: Int) -> ConnectSchema? {
        fields.first { $0.column.index == index }?.schema
    }

    /// Whether a mask changes the values of any column.
    package var hasMasks: Bool { fields.contains { $0.mask != nil } }

    /// Logs the columns that match a mask and are nevertheless sent unchanged, as in Debezium.
    package func warnOfUnmaskedColumns() {
        for column in unmaskedColumns {
            log.warning(
                """
                \(table).\(column) is sent unchanged because its mask does not apply to its type: \
                use column.exclude.list to keep it out of Kafka
                """)
        }
    }

    // MARK: Rows

    /// Converts a row.
    ///
    /// - Parameter read: returns the value at an index of the row, or null if it is NULL or not in
    ///   the log. It throws for a value that the field cannot represent, and must not quote it.
    /// - Throws: `DataError` for such a value in a required field or in the key, or with
    ///   `event.converting.failure.handling.mode=fail`.
    package func row(_ read: (Int) throws(DataError) -> ConnectValue) throws(DataError) -> Row {
        var key = SchemaAndValue.null
        if let keySchema {
            let values = try values(of: keyFields, isKey: true, read)
            key = SchemaAndValue(keySchema, .struct(ConnectStruct(keySchema, values)))
        }
        return Row(
            key: key, value: ConnectStruct(rowSchema, try values(of: fields, isKey: false, read)))
    }

    private func values(
        of fields: [Field], isKey: Bool, _ read: (Int) throws(DataError) -> ConnectValue
    ) throws(DataError) -> [ConnectValue] {
        var values: [ConnectValue] = []
        values.reserveCapacity(fields.count)
        for index in fields.indices {
            let schema = fields[index].schema
            var value = ConnectValue.null
            do throws(DataError) { value = try read(fields[index].column.index) } catch {
                try handle(error, in: fields[index], isKey: isKey)
            }
            if value.isNull, fields[index].column.isRequired {
                value = schema.defaultValue.isNull ? fields[index].column.zero : schema.defaultValue
            }
            if let mask = fields[index].mask {
                value = mask.apply(to: value, of: fields[index].column.type)
            }
            values.append(value.fitted(to: schema))
        }
        return values
    }

    private func handle(_ error: DataError, in field: Field, isKey: Bool) throws(DataError) {
        let problem = "cannot convert a value of \(table).\(field.column.name): \(error)"
        guard failures != .fail, !field.column.isRequired, !isKey, !isCopied else {
            throw DataError(problem)
        }
        if failures == .warn { log.warning("\(problem). The field is null") }
    }
}

extension ConnectValue {
    /// Returns a struct value with exactly the schema of its field, which includes whether it is
    /// optional. Other values are unchanged.
    package func fitted(to schema: ConnectSchema) -> ConnectValue {
        guard case .struct(let value) = self else { return self }
        return .struct(ConnectStruct(schema, value.values))
    }
}

import ConnectCore
import KafkaText
import PostgresWire

/// The SQL statement and parameter values that apply a record to a table.
struct RowStatement {
    struct Column {
        let name: String
        let schema: ConnectSchema
    }

    let table: TableName
    /// The primary key columns, whose values are first in `values`.
    var keys: [Column] = []
    /// The non-key columns; nil deletes the row.
    var columns: [Column]? = []
    var values: [[UInt8]?] = []
    private let zones: SQLText.Zones

    /// - Throws: `DataError` if the record cannot be converted to a row.
    init(_ record: SinkRecord, _ settings: JDBCSinkSettings, _ zones: SQLText.Zones)
        throws(DataError)
    {
        self.zones = zones
        let parts = settings.identifier(settings.table.replacing("${topic}", with: record.topic))
            .split(separator: ".")
        table = TableName(
            schema: parts.count > 1 ? String(parts[parts.count - 2]) : "",
            name: parts.last.map(String.init) ?? "")
        let row = record.value.value
        guard !row.isNull else {
            guard settings.deletes else {
                throw DataError(
                    "the record has a null value; set delete.enabled=true to delete its row")
            }
            try takeKey(record, settings)
            columns = nil
            return
        }
        guard case .struct(let fields) = row else {
            throw DataError(
                "the record value has no schema, but the JDBC sink requires a struct; use a "
                    + "converter that provides schemas, such as JsonConverter with "
                    + "schemas.enable=true"
            )
        }
        try takeKey(record, settings)
        for field in fields.schema.fields
        where settings.fields.isEmpty || settings.fields.containsBytes(of: field.name) {
            let column = try Self.column(field.name, field.schema, settings)
            guard !keys.contains(where: { $0.name.hasSameBytes(as: column.name) }) else { continue }
            columns?.append(column)
            try append(field, of: fields, settings)
        }
    }

    private static func column(
        _ field: String, _ schema: ConnectSchema, _ settings: JDBCSinkSettings
    ) throws(DataError) -> Column {
        guard !field.utf8.contains(0) else {
            throw DataError("a field name contains a NUL character")
        }
        return Column(name: settings.identifier(field), schema: schema)
    }

    private mutating func append(
        _ field: ConnectField, of fields: ConnectStruct, _ settings: JDBCSinkSettings
    ) throws(DataError) {
        let keepsNull = !settings.replacesNullWithDefault && field.schema.isOptional
        let value = keepsNull ? fields.values[field.index] : fields.value(of: field)
        values.append(try SQLText.value(value, field.schema, zones))
    }

    private mutating func takeKey(
        _ record: SinkRecord, _ settings: JDBCSinkSettings
    ) throws(DataError) {
        let names = settings.keyFields
        switch settings.keys {
        case .none: return
        case .kafka:
            let places =
                names.isEmpty
                ? ["__connect_topic", "__connect_partition", "__connect_offset"] : names
            keys = zip(places, [ConnectSchema.string, .int32, .int64]).map {
                Column(name: settings.identifier($0), schema: $1)
            }
            values = [
                Array(record.originalTopic.utf8), Array("\(record.originalPartition)".utf8),
                Array("\(record.offset)".utf8),
            ]
        case .recordKey: try takeKey(of: record.key, settings, "key")
        case .recordValue: try takeKey(of: record.value, settings, "value")
        }
    }

    private mutating func takeKey(
        of part: SchemaAndValue, _ settings: JDBCSinkSettings, _ what: String
    ) throws(DataError) {
        let names = settings.keyFields
        guard let schema = part.schema, !part.value.isNull else {
            throw DataError(
                "cannot derive the primary key: the record's \(what) is null or has no schema")
        }
        guard case .struct(let fields) = part.value else {
            guard names.count == 1 else {
                throw DataError(
                    "the record's \(what) is a primitive, so pk.fields must name exactly one "
                        + "column for it"
                )
            }
            keys = [try Self.column(names[0], schema, settings)]
            values = [try SQLText.value(part.value, schema, zones)]
            return
        }
        for name in names.isEmpty ? schema.fields.map(\.name) : names {
            guard let field = schema.field(name) else {
                throw DataError(
                    "pk.fields names the field \(name), which is not in the record's \(what)")
            }
            keys.append(try Self.column(name, field.schema, settings))
            try append(field, of: fields, settings)
        }
    }

    /// Returns the SQL text, with placeholders `$1`, `$2` and so on for the values.
    func text(_ mode: JDBCSinkSettings.Inserts) -> String {
        let isKey = keys.enumerated().map { "\($1.name.asName) = $\($0 + 1)" }
            .joined(separator: " AND ")
        guard let columns else { return "DELETE FROM \(table.quoted) WHERE \(isKey)" }
        let sets = columns.enumerated().map { "\($1.name.asName) = $\(keys.count + $0 + 1)" }
            .joined(separator: ", ")
        if mode == .update { return "UPDATE \(table.quoted) SET \(sets) WHERE \(isKey)" }
        let all = keys + columns
        var text =
            "INSERT INTO \(table.quoted) (\(all.map(\.name.asName).joined(separator: ", "))) "
            + "VALUES (\(all.indices.map { "$\($0 + 1)" }.joined(separator: ", ")))"
        if mode == .upsert {
            let key = keys.map(\.name.asName).joined(separator: ", ")
            text += " ON CONFLICT (\(key)) DO "
            text += columns.isEmpty ? "NOTHING" : "UPDATE SET " + sets
        }
        return text
    }
}

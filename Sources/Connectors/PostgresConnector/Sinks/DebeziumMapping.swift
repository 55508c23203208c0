import ConnectCore
import KafkaText
import MartletConnect

/// Debezium's JDBC sink connector.
enum DebeziumJDBCSink: SinkVariant {
    static let text = "io.debezium.connector.jdbc.JdbcSinkConnector"

    static func mapping(_ settings: DebeziumSinkSettings) throws(JDBCError) -> any RowMapping {
        try DebeziumMapping(settings)
    }
}

/// Maps change events and flat records to rows as Debezium's JDBC sink connector does.
struct DebeziumMapping: RowMapping {
    private let settings: DebeziumSinkSettings
    private let names: IdentifierRules
    private let types: DebeziumTypes
    private let cloudEventsName: JavaPattern
    private let hasSourcePlaceholders: Bool

    init(_ settings: DebeziumSinkSettings) throws(JDBCError) {
        self.settings = settings
        let names = IdentifierRules(isQuoting: settings.isQuoting)
        self.names = names
        hasSourcePlaceholders = settings.hasSourcePlaceholders
        let postgis: String
        do {
            postgis = try IdentifierRules(isQuoting: false).identifier(settings.postgisSchema)
        } catch {
            throw JDBCError(error.description, key: "dialect.postgres.postgis.schema")
        }
        types = DebeziumTypes(
            zone: try TimeZoneOffsets(settings.zone, key: "use.time.zone"), postgisSchema: postgis)
        do { cloudEventsName = try JavaPattern(settings.cloudEventsPattern) } catch {
            throw JDBCError(error.description, key: "cloud.events.schema.name.pattern")
        }
    }

    // MARK: Events

    func change(for record: SinkRecord) throws(DataError) -> RowChange? {
        if record.value.schema?.name?.contains("SchemaChangeValue") ?? false { return nil }
        let value = withoutCloudEvent(record.value)
        let envelope = value.value.struct.flatMap { Self.isEnvelope($0.schema) ? $0 : nil }
        var change = RowChange(topic: record.topic, operation: operation, value: value)
        if hasSourcePlaceholders {
            // The delete event before a tombstone has already removed the row.
            if value.value.isNull { return nil }
            change.table = try table(for: record.topic, source: envelope?["source"]?.struct)
        }
        if let envelope {
            let code = envelope["op"]?.string
            if code == "t" {
                change.operation = .truncate
                change.value = .null
                return settings.truncates ? change : nil
            }
            if code == "d" { change.operation = .delete }
            let row = envelope[code == "d" ? "before" : "after"] ?? .null
            change.value = SchemaAndValue(row.struct?.schema, row)
        } else if value.value.isNull {
            // A tombstone has a primary key only in its record key.
            guard settings.keyMode.value == .recordKey else { return nil }
            change.operation = .delete
        }
        if change.operation == .delete {
            guard settings.deletes else { return nil }
        } else if change.value.value.struct == nil {
            throw envelope == nil ? value.notAStruct : DataError("the event has no 'after' row")
        }
        change.key = try key(of: record, row: change.value)
        if change.operation == .delete { change.value = .null }
        return change
    }

    private var operation: RowChange.Operation {
        switch settings.insertMode.value {
        case .insert: .insert
        case .upsert: .upsert
        case .update: .update
        }
    }

    private static func isEnvelope(_ schema: ConnectSchema) -> Bool {
        schema.name.map { $0.hasSuffix(".Envelope") } ?? (schema.field("op") != nil)
    }

    private func withoutCloudEvent(_ value: SchemaAndValue) -> SchemaAndValue {
        guard let event = value.value.struct, let data = event["data"]?.struct,
            cloudEventsName.matches(event.schema.name ?? "")
        else { return value }
        return SchemaAndValue(data.schema, .struct(data))
    }

    /// Returns the table name, with each `${source.FIELD}` replaced.
    private func table(for topic: String, source: ConnectStruct?) throws(DataError) -> String {
        let parts = settings.tableFormat(for: topic).split(
            separator: "${source.", omittingEmptySubsequences: false)
        var name = String(parts[0])
        for part in parts.dropFirst() {
            let field = part.prefix { $0 != "}" }
            guard let value = source?[String(field)]?.string else {
                throw DataError(
                    "collection.name.format refers to source.\(field), but the record is not a "
                        + "change event with that string field")
            }
            name += value + part.dropFirst(field.count + 1)
        }
        return name
    }

    private func key(of record: SinkRecord, row: SchemaAndValue) throws(DataError) -> SchemaAndValue
    {
        switch settings.keyMode.value {
        case .none: return .null
        case .kafka: return record.coordinates
        case .recordKey: return try record.key.asPrimaryKey("key")
        case .recordValue: return try row.asPrimaryKey("value")
        case .recordHeader:
            guard !record.headers.isEmpty else {
                throw DataError("cannot derive the primary key: the record has no headers")
            }
            var builder = SchemaBuilder(.struct)
            for header in record.headers {
                builder.field(header.key, header.content.schema ?? .optionalString)
            }
            let schema = try builder.build()
            return SchemaAndValue(
                schema, .struct(ConnectStruct(schema, record.headers.map(\.content.value))))
        }
    }

    // MARK: Columns

    func shape(of change: RowChange) throws(DataError) -> RowShape {
        let keys = try keyColumns(change.keySchema, topic: change.topic)
        let keyNames = UTF8Set(keys.map(\.name))
        var columns: [SinkColumn] = []
        for field in change.valueSchema?.fields ?? [] where isSelected(field, of: change.topic) {
            let column = try column(field.name, field.schema, at: field.index, isKey: false)
            if !keyNames.contains(column.name) { columns.append(column) }
        }
        let table = change.table ?? settings.tableFormat(for: change.topic)
        return try RowShape(names.table(table), change.operation, keys: keys, columns: columns)
    }

    private func keyColumns(
        _ schema: ConnectSchema?, topic: String
    ) throws(DataError) -> [SinkColumn] {
        guard let schema else { return [] }
        let configured = settings.keyFields
        guard schema.type == .struct else {
            guard configured.count == 1 else {
                throw DataError(
                    "the record's key is a primitive, so primary.key.fields must name exactly one "
                        + "column for it")
            }
            return [try column(configured[0], schema, at: nil, isKey: true)]
        }
        let takesAll = [.kafka, .recordHeader].contains(settings.keyMode.value)
        var keys: [SinkColumn] = []
        for field in schema.fields {
            let isKey =
                configured.isEmpty
                ? isSelected(field, of: topic) : configured.containsBytes(of: field.name)
            guard takesAll || isKey else { continue }
            keys.append(try column(field.name, field.schema, at: field.index, isKey: true))
        }
        return keys
    }

    /// Whether `field.include.list` and `field.exclude.list` select a field.
    private func isSelected(_ field: ConnectField, of topic: String) -> Bool {
        func isListed(in list: [String]) -> Bool {
            list.contains { entry in
                let parts = entry.splitScalars(separator: ":").map { String($0).javaTrimmed }
                return parts.hasSameBytes(as: [field.name])
                    || parts.hasSameBytes(as: [topic, field.name])
            }
        }
        return (settings.fields.isEmpty || isListed(in: settings.fields))
            && !isListed(in: settings.fieldsExclude)
    }

    private func column(
        _ field: String, _ schema: ConnectSchema, at index: Int?, isKey: Bool
    ) throws(DataError) -> SinkColumn {
        let name = schema.parameter("__debezium.source.column.name") ?? field
        return SinkColumn(
            name: try names.identifier(settings.isQuoting ? name : name.lowercased()),
            schema: schema, fieldIndex: index, encoding: types.encoding(schema),
            isRequired: isKey || !schema.isOptional, replacesNull: isKey || !schema.isOptional)
    }
}

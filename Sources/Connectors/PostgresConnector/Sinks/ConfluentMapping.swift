import ConnectCore
import KafkaText
import MartletConnect

/// Confluent's JDBC sink connector.
enum ConfluentJDBCSink: SinkVariant {
    static let text = "io.confluent.connect.jdbc.JdbcSinkConnector"

    static func mapping(_ settings: JDBCSinkSettings) throws(JDBCError) -> any RowMapping {
        try ConfluentMapping(settings, acceptsStrings: true)
    }
}

/// Aiven's fork of Confluent's JDBC sink connector.
enum AivenJDBCSink: SinkVariant {
    static let text = "io.aiven.connect.jdbc.JdbcSinkConnector"

    static func mapping(_ settings: JDBCSinkSettings) throws(JDBCError) -> any RowMapping {
        try ConfluentMapping(settings, acceptsStrings: false)
    }
}

/// Maps records to rows as Confluent's and Aiven's JDBC sink connectors do.
struct ConfluentMapping: RowMapping {
    private let settings: JDBCSinkSettings
    private let acceptsStrings: Bool
    private let names: IdentifierRules
    private let times: TimeFormat
    private var topicTables: UTF8Dictionary<String> = [:]

    /// - Parameter acceptsStrings: whether a string value is written to a single column.
    init(_ settings: JDBCSinkSettings, acceptsStrings: Bool) throws(JDBCError) {
        self.settings = settings
        self.acceptsStrings = acceptsStrings
        names = IdentifierRules(isQuoting: settings.quoting.value == .always && settings.isQuoting)
        times = TimeFormat(
            zone: try TimeZoneOffsets(settings.zone, key: "db.timezone"),
            calendar: settings.calendar.value)
        for pair in settings.topicTables {
            let parts = pair.splitScalars(separator: ":").map { String($0).javaTrimmed }
            guard parts.count == 2 else {
                throw JDBCError(
                    "expected topic:table, got '\(pair)'", key: "topics.to.tables.mapping")
            }
            topicTables[parts[0]] = parts[1]
        }
        do { _ = try names.table(settings.table) } catch {
            throw JDBCError(error.description, key: "table.name.format")
        }
    }

    func change(for record: SinkRecord) throws(DataError) -> RowChange? {
        var change = RowChange(topic: record.topic, operation: operation, value: record.value)
        switch record.value.value {
        case .struct: break
        case .string where acceptsStrings && record.value.schema != nil: break
        case .null where settings.deletes:
            change.operation = .delete
            change.value = .null
        case .null:
            throw DataError(
                "the record has a null value; set delete.enabled=true to delete its row")
        default: throw record.value.notAStruct
        }
        switch settings.keyMode.value {
        case .none: break
        case .kafka: change.key = record.coordinates
        case .recordKey: change.key = try record.key.asPrimaryKey("key")
        case .recordValue:
            guard record.value.value.struct != nil else { throw record.value.notAStruct }
            change.key = record.value
        }
        return change
    }

    private var operation: RowChange.Operation {
        switch settings.insertMode.value {
        case .insert, .multi: .insert
        case .upsert: .upsert
        case .update: .update
        }
    }

    func shape(of change: RowChange) throws(DataError) -> RowShape {
        let keys = try keyColumns(change.keySchema)
        let values = try valueColumns(change.valueSchema, keys: keys)
        let keyNames = UTF8Set(keys.map(\.name))
        let columns = values.filter { !keyNames.contains($0.name) }
        // A new table has the default Kafka coordinates first, then the fields in the value's
        // order, and then the remaining keys in alphabetical order.
        let order = SinkRecord.coordinateSchema.fields.map(\.name) + values.map(\.name)
        let ranks = UTF8Dictionary(order.enumerated().map { ($1, $0) })
        let tableOrder = (keys + columns).sorted {
            (ranks[$0.name] ?? .max, UTF8Key($0.name)) < (ranks[$1.name] ?? .max, UTF8Key($1.name))
        }
        return try RowShape(
            table(for: change.topic), change.operation, keys: keys, columns: columns,
            tableOrder: tableOrder)
    }

    private func table(for topic: String) throws(DataError) -> TableName {
        guard topicTables.isEmpty else {
            if let name = topicTables[topic] { return try names.table(name) }
            throw DataError("topics.to.tables.mapping has no table for the topic \(topic)")
        }
        let name = settings.table.replacing("${topic}", with: topic)
        guard settings.normalizesTable else { return try names.table(name) }
        let characters = name.unicodeScalars.map(Character.init)
        return try names.table(
            String(characters.map { $0.isASCII && ($0.isLetter || $0.isNumber) ? $0 : "_" }))
    }

    // MARK: Columns

    private func keyColumns(_ schema: ConnectSchema?) throws(DataError) -> [SinkColumn] {
        guard let schema else { return [] }
        let configured = settings.keyFields
        guard schema.type == .struct else {
            guard configured.count == 1 else {
                throw DataError(
                    "the record's key is a primitive, so pk.fields must name exactly one column "
                        + "for it")
            }
            return [try column(configured[0], schema, at: nil, isKey: true)]
        }
        var keys: [SinkColumn] = []
        for name in configured.isEmpty ? schema.fields.map(\.name) : configured {
            let mode = settings.keyMode.value
            guard let field = mode == .kafka ? schema.fields[keys.count] : schema.field(name) else {
                throw DataError(
                    "pk.fields names the field \(name), which is not in the record's "
                        + (mode == .recordKey ? "key" : "value"))
            }
            keys.append(try column(name, field.schema, at: field.index, isKey: true))
        }
        return keys
    }

    /// Returns the columns of the value's selected fields, including those that are keys.
    private func valueColumns(
        _ schema: ConnectSchema?, keys: [SinkColumn]
    ) throws(DataError) -> [SinkColumn] {
        guard let schema else { return [] }
        let keyNames = UTF8Set(keys.map(\.name))
        guard schema.type == .struct else {
            let column = try column(settings.stringColumn, .optionalString, at: nil, isKey: false)
            guard settings.fields.isEmpty, settings.timestampFields.isEmpty,
                !keyNames.contains(column.name)
            else {
                throw DataError(
                    "a string value cannot be written with fields.whitelist or "
                        + "timestamp.fields.list, or to the primary key column \(column.name)")
            }
            return [column]
        }
        var columns: [SinkColumn] = []
        for field in schema.fields {
            let column = try column(field.name, field.schema, at: field.index, isKey: false)
            let isListed = settings.fields.isEmpty || settings.fields.containsBytes(of: field.name)
            if isListed || keyNames.contains(column.name) { columns.append(column) }
        }
        return columns
    }

    private func column(
        _ field: String, _ schema: ConnectSchema, at index: Int?, isKey: Bool
    ) throws(DataError) -> SinkColumn {
        SinkColumn(
            name: try names.identifier(field), schema: schema, fieldIndex: index,
            encoding: encoding(schema, settings.timestampFields.containsBytes(of: field)),
            isRequired: !schema.isOptional && schema.defaultValue.isNull,
            replacesNull: isKey || settings.replacesNullWithDefault || !schema.isOptional)
    }

    /// - Parameter isTimestamp: whether `timestamp.fields.list` names the field.
    private func encoding(_ schema: ConnectSchema, _ isTimestamp: Bool) -> ColumnEncoding {
        let times = times
        switch schema.logicalType {
        case .date?:
            let dates =
                settings.dateZone.value == .utc ? TimeFormat(calendar: times.calendar) : times
            return ColumnEncoding("date", unit: .milliseconds) { dates.date($0) }
        case .time?: return ColumnEncoding("time", unit: .milliseconds) { times.time($0) }
        case .timestamp?:
            return ColumnEncoding("timestamp", unit: .milliseconds) { times.timestamp($0) }
        case .decimal?, nil: break
        }
        if isTimestamp, schema.type == .int64 || schema.type == .string {
            let unit: TimeUnit =
                settings.timestampPrecision.value == .nanoseconds ? .nanoseconds : .microseconds
            return ColumnEncoding("timestamp", unit: unit) { times.timestamp($0) }
        }
        guard schema.type == .array, let element = schema.valueSchema else {
            return ColumnEncoding(primitive: schema)
        }
        return ColumnEncoding(arrayOf: encoding(element, isTimestamp))
    }
}

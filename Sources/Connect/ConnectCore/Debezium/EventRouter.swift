import KafkaConfig
import KafkaText

/// Debezium's transform for the outbox pattern. Each row inserted into the outbox table becomes a
/// message in the topic that the row selects.
struct EventRouter: Transformation {
    /// An entry of `table.fields.additional.placement`: an outbox column, and whether it becomes a
    /// header, a field of the value, or the partition number.
    private struct Placement {
        enum Target: String { case header, envelope, partition }
        let column: String
        let target: Target
        let name: String

        init?(_ text: String) {
            let parts = text.split(separator: ":").map(String.init)
            guard parts.count == 2 || parts.count == 3,
                let target = Target(rawValue: parts[1].lowercased())
            else { return nil }
            column = parts[0]
            self.target = target
            name = parts.count == 3 ? parts[2] : parts[0]
        }
    }

    private let config: PluginConfig
    private let placements: [Placement]
    private let pattern: JavaPattern
    private var topics = BoundedCache<UTF8Key, String>(limit: 1000)

    private static let idColumnKey = column("id", "id", "the event id, which is added as a header")
    private static let keyColumnKey = column("key", "aggregateid", "the record key")
    private static let payloadColumnKey = column("payload", "payload", "the record value")
    private static let timestampColumnKey = TypedKey(
        optional: "table.field.event.timestamp", .string,
        "The column that contains the record timestamp. By default, the timestamp of the "
            + "change event is used."
    )
    private static let placementsKey = TypedKey(
        "table.fields.additional.placement", .list, default: [],
        check: { value in
            let isValid = (value.list ?? []).allSatisfy { Placement($0) != nil }
            return isValid
                ? nil
                : "Expected a list of column:placement[:alias] entries, where placement is "
                    + "header, envelope or partition"
        },
        "Additional columns to include, as column:placement[:alias]. The placement is header, "
            + "envelope or partition."
    )
    private static let errorOnMissingKey = TypedKey(
        "table.fields.additional.error.on.missing", .boolean, default: true,
        "Whether the record fails if one of the additional columns is missing.")
    private static let onMissingKey = TypedKey(
        optional: "table.field.additional.missing", .string,
        allowed: .oneOfIgnoringCase(["ERROR", "IGNORE"]),
        "The name of table.fields.additional.error.on.missing in Debezium 3, with the values "
            + "error and ignore."
    )
    private static let versionColumnKey = TypedKey(
        optional: "table.field.event.schema.version", .string,
        "The column that contains the schema version of a value with envelope fields.")
    private static let onUpdateKey = TypedKey(
        "table.op.invalid.behavior", .string, default: "warn",
        allowed: .oneOf(["warn", "error", "fatal"]),
        "How to handle an update of an outbox row: `warn` and `error` skip it, `fatal` fails "
            + "the record."
    )
    private static let expandPayloadKey = TypedKey(
        "table.expand.json.payload", .boolean, default: false,
        "Whether to parse a JSON string payload into a struct.")
    private static let onNullFieldKey = TypedKey(
        "table.json.payload.null.behavior", .string, default: "ignore",
        allowed: .oneOf(["ignore", "optional_bytes"]),
        "Whether null fields of an expanded JSON payload are omitted or kept as optional bytes."
    )
    private static let routeByFieldKey = TypedKey(
        "route.by.field", .string, default: "aggregatetype", importance: .high,
        "The column whose value determines the destination topic.")
    private static let routeTopicRegexKey = TypedKey(
        "route.topic.regex", .string, default: "(?<routedByValue>.*)", importance: .low,
        check: JavaPattern.check,
        "The regular expression that is matched against the value of the route.by.field column."
    )
    private static let routeTopicReplacementKey = TypedKey(
        "route.topic.replacement", .string, default: "outbox.event.${routedByValue}",
        importance: .high,
        "The destination topic, which can refer to capture groups of route.topic.regex.")
    private static let tombstoneOnEmptyKey = TypedKey(
        "route.tombstone.on.empty.payload", .boolean, default: false, importance: .high,
        "Whether an empty or null payload produces a tombstone.")

    static let keys: [PluginKey] = [
        idColumnKey.untyped, keyColumnKey.untyped, payloadColumnKey.untyped,
        timestampColumnKey.untyped, placementsKey.untyped, errorOnMissingKey.untyped,
        onMissingKey.untyped, versionColumnKey.untyped, onUpdateKey.untyped,
        expandPayloadKey.untyped, onNullFieldKey.untyped, routeByFieldKey.untyped,
        routeTopicRegexKey.untyped, routeTopicReplacementKey.untyped, tombstoneOnEmptyKey.untyped,
        .irrelevant("table.field.event.type", "Debezium does not read this column either."),
        .irrelevant("tracing.*", "No OpenTelemetry spans are recorded."),
        .unsupported(
            "table.json.payload.empty.array.behavior", accepts: ["ignore"],
            instead: "Empty arrays are omitted from an expanded payload"),
        .unsupported(
            "field.name.adjustment.mode", accepts: ["none"],
            instead: "Set scrub.invalid.names=true in the converter"),
    ]

    private static func column(_ name: String, _ column: String, _ what: String) -> TypedKey<String>
    {
        TypedKey(
            "table.field.event.\(name)", .string, default: column, importance: .low,
            "The outbox column that contains \(what).")
    }

    init(_ properties: [String: String]) throws(ConfigError) {
        config = try PluginConfig(properties, Self.keys)
        placements = config[Self.placementsKey].compactMap { Placement($0) }
        pattern = try JavaPattern(config[Self.routeTopicRegexKey], of: Self.routeTopicRegexKey.name)
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        if record.value.value.isNull { return .drop }
        guard let event = ChangeEvent(record.value) else { return .keep }
        switch event.operation {
        case "d": return .drop
        case "u":
            if config[Self.onUpdateKey] != "fatal" { return .drop }
            throw DataError(
                "EventRouter: a row of the outbox table was updated, but only inserts are "
                    + "expected; see table.op.invalid.behavior"
            )
        default: break
        }
        guard case .struct(let row) = event.row("after").value else {
            throw DataError("EventRouter: the change event has no `after` row")
        }
        let id = try column(row, Self.idColumnKey)
        let payload = expanded(try column(row, Self.payloadColumnKey))
        let key = try column(row, Self.keyColumnKey)
        record.timestamp = try timestamp(row, event)
        record.headers.append(ConnectHeader("id", id))
        record.partition = nil
        let placed = try place(row, in: &record)
        let route = try column(row, Self.routeByFieldKey).value.string ?? ""
        record.value = try value(payload, placed, row, route)
        record.key = key
        let replacement = config[Self.routeTopicReplacementKey]
        record.topic = try topics.value(UTF8Key(route)) { [pattern] route throws(DataError) in
            try pattern.replacingFirstMatch(in: route.string, with: replacement)
        }
        return .keep
    }

    /// Returns the outbox row's value in the column that the config key `key` names.
    private func column(
        _ row: ConnectStruct, _ key: TypedKey<String>
    ) throws(DataError) -> SchemaAndValue {
        try column(row, config[key], namedIn: key.name)
    }

    private func column(
        _ row: ConnectStruct, _ name: String, namedIn key: String
    ) throws(DataError) -> SchemaAndValue {
        guard let field = row.schema.field(name) else {
            throw DataError(
                "EventRouter: the outbox row has no column \(name), which is named in \(key)")
        }
        return SchemaAndValue(field.schema, row.value(of: field))
    }

    /// Returns the record timestamp in milliseconds since 1970: the value of the configured outbox
    /// column, converted from its unit, or else the change event's `ts_ms`.
    private func timestamp(_ row: ConnectStruct, _ event: ChangeEvent) throws(DataError) -> Int64? {
        let ofEvent = event.envelope["ts_ms"]?.integer
        let key = Self.timestampColumnKey
        guard let name = config[key] else { return ofEvent }
        let column = try column(row, name, namedIn: key.name)
        guard let time = column.value.integer else { return ofEvent }
        switch column.schema?.name {
        case "io.debezium.time.Timestamp": return time
        case "io.debezium.time.MicroTimestamp": return time / 1000
        case "io.debezium.time.NanoTimestamp": return time / 1_000_000
        default:
            throw DataError("EventRouter: the column named in \(key) does not contain a timestamp")
        }
    }

    /// Applies `table.fields.additional.placement`: copies outbox columns to the record's headers
    /// and partition, and returns the columns to add to its value.
    private func place(
        _ row: ConnectStruct, in record: inout ConnectRecord
    ) throws(DataError) -> [(name: String, data: SchemaAndValue)] {
        var placed: [(name: String, data: SchemaAndValue)] = []
        for placement in placements {
            guard let field = row.schema.field(placement.column) else {
                let onMissing = config[Self.onMissingKey]?.lowercased()
                let fails = config[Self.errorOnMissingKey]
                if onMissing.map({ $0 == "ignore" }) ?? !fails { continue }
                throw DataError(
                    "EventRouter: the outbox row has no column \(placement.column), which is named "
                        + "in table.fields.additional.placement"
                )
            }
            let data = SchemaAndValue(field.schema, row.value(of: field))
            switch placement.target {
            case .header: record.headers.append(ConnectHeader(placement.name, data))
            case .envelope: placed.append((placement.name, data))
            case .partition: record.partition = data.value.integer.flatMap { Int32(exactly: $0) }
            }
        }
        return placed
    }

    /// Returns the record's value: the outbox payload, wrapped in a struct if additional columns
    /// have the placement `envelope`. An empty payload becomes a tombstone if so configured.
    private func value(
        _ payload: SchemaAndValue, _ placed: [(name: String, data: SchemaAndValue)],
        _ row: ConnectStruct, _ route: String
    ) throws(DataError) -> SchemaAndValue {
        let isEmpty =
            payload.value.isNull || payload.value.string?.allSatisfy(\.isWhitespace) ?? false
        if isEmpty, config[Self.tombstoneOnEmptyKey] { return .null }
        guard placements.contains(where: { $0.target == .envelope }) else { return payload }
        var builder = SchemaBuilder(.struct)
        var names =
            row.schema.name?.split(separator: ".", omittingEmptySubsequences: false)
            .map(String.init) ?? []
        names.insert(route, at: max(0, names.count - 1))
        builder.name = names.joined(separator: ".")
        if let name = config[Self.versionColumnKey] {
            let version = try column(row, name, namedIn: Self.versionColumnKey.name)
            builder.version = version.value.integer.flatMap { Int32(exactly: $0) }
        }
        builder.field("payload", payload.schema ?? .optionalString)
        for (name, data) in placed { builder.field(name, data.schema ?? .optionalString) }
        let schema = try builder.build()
        let values = [payload.value] + placed.map(\.data.value)
        return SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
    }

    /// Parses a JSON string payload. Other payloads, and JSON with no inferable schema, are
    /// returned unchanged.
    private func expanded(_ payload: SchemaAndValue) -> SchemaAndValue {
        guard config[Self.expandPayloadKey], case .string(let text) = payload.value,
            text.hasPrefix("{") || text.hasPrefix("[")
        else { return payload }
        let keepsNulls = config[Self.onNullFieldKey] == "optional_bytes"
        let name = config[Self.payloadColumnKey]
        return JSONStructure(keepsNulls: keepsNulls).data(text, name: name) ?? payload
    }
}

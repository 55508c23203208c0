import KafkaConfig

/// Debezium's transform that replaces a change event with the changed row.
struct ExtractNewRecordState: Transformation {
    /// How to handle a delete event and the tombstone that follows it.
    private enum Deletes: String, CaseIterable {
        case drop, tombstone, rewrite
        case rewriteWithTombstone = "rewrite-with-tombstone"
        case deleteToTombstone = "delete-to-tombstone"

        var rewrites: Bool { self == .rewrite || self == .rewriteWithTombstone }
    }

    /// The key of the output schema cache: the schemas of the row and of its change event.
    private struct RowKind: Hashable {
        let row: ConnectSchema
        let envelope: ConnectSchema
    }

    private let deletes: Deletes
    /// Whether the tombstone that follows a delete event is kept.
    private let keepsTombstones: Bool
    private let topicField: String
    private let fields: [EventField]
    private let headers: [EventField]
    private let fillsDefaults: Bool
    private var schemas = BoundedCache<RowKind, ConnectSchema>(limit: 64)

    private static let addFieldsKey = list("add.fields", "fields")
    private static let addHeadersKey = list("add.headers", "headers")
    private static let deleteTombstoneHandlingModeKey = TypedKey(
        optional: "delete.tombstone.handling.mode", .exactChoice(Deletes.self),
        "How to handle a delete event: drop it, convert it to a tombstone, or rewrite it as "
            + "the old row with a `__deleted` field."
    )
    private static let deleteHandlingModeKey = TypedKey(
        optional: "delete.handling.mode", .string,
        allowed: .oneOf(["drop", "none", "rewrite"]), importance: .low,
        "The name that Debezium used for delete.tombstone.handling.mode up to version 2.")
    private static let dropTombstonesKey = TypedKey(
        "drop.tombstones", .boolean, default: true, importance: .low,
        "Whether to drop tombstones. Applies only together with delete.handling.mode.")
    private static let routeByFieldKey = TypedKey(
        "route.by.field", .string, default: "", importance: .low,
        "The row field whose value is used as the destination topic.")
    private static let addFieldsPrefixKey = TypedKey(
        "add.fields.prefix", .string, default: "__", importance: .low,
        "The prefix for the names of fields added by add.fields.")
    private static let addHeadersPrefixKey = TypedKey(
        "add.headers.prefix", .string, default: "__", importance: .low,
        "The prefix for the names of headers added by add.headers.")

    static let keys: [PluginKey] = [
        deleteTombstoneHandlingModeKey.untyped, deleteHandlingModeKey.untyped,
        dropTombstonesKey.untyped, routeByFieldKey.untyped, addFieldsKey.untyped,
        addFieldsPrefixKey.untyped, addHeadersKey.untyped, addHeadersPrefixKey.untyped,
        TransformKeys.replacesNull.untyped,
        .unsupported(
            "drop.fields.header.name", instead: "Drop fields with the ReplaceField transform"),
        .irrelevant("drop.fields.from.key", "It applies only with drop.fields.header.name."),
        .irrelevant(
            "drop.fields.keep.schema.compatible", "It applies only with drop.fields.header.name."),
    ]

    private static func list(_ name: String, _ what: String) -> TypedKey<[String]> {
        TypedKey(
            name, .list, default: [], importance: .low,
            check: { value in
                let isValid = (value.list ?? []).allSatisfy { EventField($0, prefix: "") != nil }
                return isValid
                    ? nil
                    : "Expected a list of change event fields, such as op, source.ts_ms or "
                        + "table:name"
            }, "Metadata fields of the change event to add to the record as \(what).")
    }

    init(_ properties: [String: String]) throws(ConfigError) {
        let config = try PluginConfig(properties, Self.keys)
        deletes = Self.deletes(config)
        let usesOlderKeys =
            config[Self.deleteTombstoneHandlingModeKey] == nil
            && config[Self.deleteHandlingModeKey] != nil
        keepsTombstones =
            usesOlderKeys ? !config[Self.dropTombstonesKey] : deletes == .rewriteWithTombstone
        topicField = config[Self.routeByFieldKey]
        fillsDefaults = config[TransformKeys.replacesNull] && deletes.rewrites
        let fieldPrefix = config[Self.addFieldsPrefixKey]
        fields = config[Self.addFieldsKey].compactMap { EventField($0, prefix: fieldPrefix) }
        let headerPrefix = config[Self.addHeadersPrefixKey]
        headers = config[Self.addHeadersKey].compactMap { EventField($0, prefix: headerPrefix) }
    }

    private static func deletes(_ config: PluginConfig) -> Deletes {
        if let mode = config[Self.deleteTombstoneHandlingModeKey] { return mode }
        switch config[Self.deleteHandlingModeKey] {
        case "drop": return .drop
        case "rewrite": return .rewrite
        default: return .tombstone
        }
    }

    mutating func apply(_ record: inout ConnectRecord) throws(DataError) -> TransformOutcome {
        if record.value.value.isNull {
            guard keepsTombstones else { return .drop }
            for header in headers where header.isOperation {
                record.headers.append(ConnectHeader(header.name, SchemaAndValue(.string, "d")))
            }
            return .keep
        }
        guard let event = ChangeEvent(record.value) else { return .keep }
        for header in headers {
            guard let schema = header.schema(in: event.envelope.schema) else { continue }
            let value = SchemaAndValue(schema, header.value(in: event))
            record.headers.append(ConnectHeader(header.name, value))
        }
        let after = event.row("after")
        let isDelete = after.value.isNull
        let row = isDelete ? event.row("before") : after
        // Drop an event that has neither a `before` nor an `after` row, such as a truncate.
        guard case .struct(let state) = row.value else { return .drop }
        if !topicField.isEmpty, let field = state.schema.field(topicField),
            let topic = state.values[field.index].string, !topic.allSatisfy(\.isWhitespace)
        {
            record.topic = topic
        }
        switch deletes {
        case .drop where isDelete: return .drop
        case .tombstone where isDelete: record.value = after
        case .deleteToTombstone where isDelete: record.value = .null
        default: record.value = try newRow(state, event, isDelete)
        }
        return .keep
    }

    private mutating func newRow(
        _ state: ConnectStruct, _ event: ChangeEvent, _ isDelete: Bool
    ) throws(DataError) -> SchemaAndValue {
        let added = fields
        let rewrites = deletes.rewrites
        let kind = RowKind(row: state.schema, envelope: event.envelope.schema)
        let schema = try schemas.value(kind) { kind throws(DataError) in
            var builder = SchemaBuilder(.struct, basicsOf: kind.row)
            for field in kind.row.fields { builder.field(field.name, field.schema) }
            if rewrites { builder.field("__deleted", .optionalString) }
            for field in added {
                if let schema = field.schema(in: kind.envelope) {
                    builder.field(field.name, schema)
                }
            }
            return try builder.build()
        }
        var values = state.values(fillsDefaults: fillsDefaults)
        values.reserveCapacity(schema.fields.count)
        if rewrites { values.append(isDelete ? "true" : "false") }
        for field in added where schema.field(field.name)?.index == values.count {
            values.append(field.value(in: event))
        }
        return SchemaAndValue(schema, .struct(ConnectStruct(schema, values)))
    }
}

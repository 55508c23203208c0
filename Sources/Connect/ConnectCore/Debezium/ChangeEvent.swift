/// A Debezium change event: a row before and after a change, with metadata about the change.
struct ChangeEvent {
    let envelope: ConnectStruct

    /// Returns nil if the data is not a change event.
    init?(_ data: SchemaAndValue) {
        guard data.schema?.name?.hasSuffix(".Envelope") ?? false,
            case .struct(let value) = data.value
        else { return nil }
        envelope = value
    }

    var operation: String? { envelope["op"]?.string }

    /// Returns the row in the `before` or `after` field. Its value is null if there is no row.
    func row(_ name: String) -> SchemaAndValue {
        guard let field = envelope.schema.field(name) else { return .null }
        return SchemaAndValue(field.schema, envelope.values[field.index])
    }
}

/// A change event field to copy, in the syntax of `add.fields` and `add.headers`: `op`,
/// `source.ts_ms`, `table:name`.
struct EventField: Sendable {
    /// The name of the new field or header, including the prefix.
    let name: String
    private let field: String
    /// The envelope field that contains the field, or nil for a top-level field.
    private let parent: String?

    /// Parses one entry of `add.fields` or `add.headers`. Returns nil if it has no field name, more
    /// than one colon, or a path of more than two names.
    init?(_ text: String, prefix: String) {
        let parts = text.split(separator: ":").map(String.init)
        let path = parts.first?.split(separator: ".").map(String.init) ?? []
        guard let first = path.first, parts.count <= 2, path.count <= 2 else { return nil }
        field = path.count == 1 ? first : path[1]
        parent = path.count == 1 ? Self.parent(of: first) : first
        name = prefix + (parts.count == 2 ? parts[1] : path.joined(separator: "_"))
    }

    private static func parent(of field: String) -> String? {
        switch field {
        case "id", "total_order", "data_collection_order": "transaction"
        case "op", "ts_ms", "ts_us", "ts_ns": nil
        default: "source"
        }
    }

    /// Whether this is the `op` field, which holds the type of change.
    var isOperation: Bool { field == "op" && parent == nil }

    /// Returns the field's schema as an optional, or nil if the event has no such field.
    func schema(in envelope: ConnectSchema) -> ConnectSchema? {
        let inner = parent.flatMap { envelope.field($0)?.schema }
        guard let field = inner?.field(field) ?? envelope.field(field) else { return nil }
        var builder = SchemaBuilder(field.schema)
        builder.isOptional = true
        builder.defaultValue = .null
        return builder.unchecked
    }

    /// Returns the field's value, or null if the enclosing struct is null.
    func value(in event: ChangeEvent) -> ConnectValue {
        let envelope = event.envelope
        if let parent, let place = envelope.schema.field(parent),
            let inner = place.schema.field(field)
        {
            return envelope.values[place.index].struct?.values[inner.index] ?? .null
        }
        return envelope.schema.field(field).map { envelope.values[$0.index] } ?? .null
    }
}

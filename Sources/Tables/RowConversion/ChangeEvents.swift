/// The position of a row in a database table's snapshot, from Debezium's `source.snapshot`. The
/// only row of a table is `first` or `last`.
package enum SnapshotPart: Sendable { case first, middle, last }

/// Reads Debezium's envelopes.
extension Values {
    /// The default of `unavailable.value.placeholder`.
    private static let placeholder = "__debezium_unavailable_value"
    /// The placeholder as a string or bytes, in Base64, as a UUID, and as an `hstore` in JSON.
    private static let placeholders = [
        placeholder, "X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ==",
        "b68a35a7-17ad-35b3-af2a-ae46edb4545a", #"{"\#(placeholder)":"\#(placeholder)"}"#,
    ]

    /// Returns the effect of an event. For `row`, the event is replaced by its `after`.
    mutating func unwrap(event: inout Value, _ format: RecordFormat) -> RowOutcome {
        let shapes = format.shapes
        let shape = format.shapes[format.root.shape]
        let op = member("op", of: event, shape, in: shapes)
        switch op.kind == .string && op.count == 1 ? Unicode.Scalar(bytes[op.start]) : nil {
        case "c", "r", "u": break
        case "d": return .delete
        case "m": return .skip
        case "t": return .truncate
        case nil where op.kind == .null:
            let hasOneMember = event.count == (event.kind == .object ? 2 : 1)
            let isHeartbeat = member("ts_ms", of: event, shape, in: shapes).kind == .integer
            if hasOneMember, isHeartbeat { return .skip }
            return .bad(
                "the value has no field \"op\", so it is not a Debezium envelope; for plain rows, "
                    + "use martlet.table.mode=upsert")
        default: return .bad("field \"op\": expected c, r, u, d, t or m, got \(quote(op))")
        }
        event = member("after", of: event, shape, in: shapes)
        guard
            shapes.isJSON
                ? event.kind == .object : event.kind == .record && format.row != Shapes.any
        else {
            return .bad("field \"after\": expected a row, got \(quote(event))")
        }
        guard let name = unavailableField(of: event, format) else { return .row }
        return .inapplicable(
            "field \(name) has Debezium's placeholder for an unchanged large value, so the row is "
                + "incomplete")
    }

    /// Returns a field of an event's `source`, if it is a string.
    func source(_ name: String, of event: Value, _ format: RecordFormat) -> String? {
        let shapes = format.shapes
        let envelope = shapes[format.root.shape]
        let source = member("source", of: event, envelope, in: shapes)
        let shape = shapes[shapes.member(named: "source", of: envelope)]
        return text(member(name, of: source, shape, in: shapes))
    }

    /// Returns the part that an event has in a snapshot of all rows; nil if it has none.
    func snapshotPart(of event: Value, _ format: RecordFormat) -> SnapshotPart? {
        let op = member("op", of: event, format.shapes[format.root.shape], in: format.shapes)
        guard equals(op, "r") else { return nil }
        return switch source("snapshot", of: event, format) {
        case "first", "first_in_data_collection": .first
        case "last", "last_in_data_collection": .last
        case "true": .middle
        default: nil
        }
    }

    private func unavailableField(of row: Value, _ format: RecordFormat) -> String? {
        if row.kind == .record {
            guard let index = row.range.first(where: { isPlaceholder(self[$0]) }) else {
                return nil
            }
            let field = format.shapes[format.row].fields.lowerBound + index - row.start
            return format.shapes.names[field].excerpt
        }
        var index = row.start
        for _ in 0..<row.count / 2 {
            let value = self[self[index].next]
            if isPlaceholder(value) { return describe(self[index]) }
            index = value.next
        }
        return nil
    }

    private func isPlaceholder(_ value: Value) -> Bool {
        switch value.kind {
        case .string, .bytes:
            (28...63).contains(value.count) && Self.placeholders.contains { equals(value, $0) }
        // An array of numbers has one for each byte.
        case .list where value.count == 28:
            children(of: value).elementsEqual(Self.placeholder.utf8) {
                double(self[$0]) == Double($1)
            }
        // An array, an `hstore`, one of its entries, or a Protobuf wrapper starts with it.
        case .list, .object, .record:
            (1...2).contains(value.count) && isPlaceholder(self[value.start])
        default: false
        }
    }
}

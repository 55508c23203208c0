import Iceberg
import KafkaConfig
import KafkaRecords
import KafkaText
import MartletParquet

/// Turns a topic's records into rows of its Iceberg table (ADR 68).
///
/// The outcome depends only on the record, its registered schema and the table's schema. The
/// mapper never changes that schema itself, so a bad record leaves no trace.
package struct RowMapper {
    private let mode: TableSettings.Mode
    private let isRaw: Bool
    /// The table as it is, and with any missing `KafkaColumns` added.
    private var actual = RowMapper.empty
    private var table = RowMapper.empty
    /// Counts the changes of `table`, which outdate the cached plans.
    private var version = 0
    /// The plan for `KafkaColumns`, and whether `table` differs from `actual`. Nil until the first
    /// row after a change.
    private var metadata: (plan: SharedPlan, isMissing: Bool)?
    private var formats: RecordFormats
    private let raw = RecordFormat(columns: KafkaColumns.rawSchema.fields.suffix(1))
    private let errors = RecordFormat(columns: KafkaColumns.errorSchema.fields.suffix(2))
    private var filler = RowFiller()

    private static let empty = TableColumns(
        schema: KafkaColumns.schema, lastID: KafkaColumns.schema.highestFieldID)

    /// Creates a mapper whose schema is `KafkaColumns.schema`.
    ///
    /// - Parameters:
    ///   - isRaw: whether values are stored as bytes, without decoding.
    ///   - hidesValues: whether the reasons for bad records omit their values, because they are
    ///     logged and shown to users who may not read the topic.
    package init(mode: TableSettings.Mode, isRaw: Bool = false, hidesValues: Bool = false) {
        self.mode = mode
        self.isRaw = isRaw
        formats = RecordFormats(isChange: mode == .cdc)
        filler.values.hidesContent = hidesValues
    }

    /// The schema that rows are laid out for.
    package var schema: IcebergSchema { actual.schema }

    /// Sets the table's current schema.
    ///
    /// - Parameters:
    ///   - lastColumnID: the highest field ID that the table has ever used.
    ///   - reservedNames: the names of partition fields, which no new column may take.
    package mutating func use(
        _ schema: IcebergSchema, lastColumnID: Int, reservedNames: [String] = []
    ) {
        let lastID = max(lastColumnID, schema.highestFieldID)
        let new = TableColumns(schema: schema, lastID: lastID, reservedNames: reservedNames)
        guard new != actual else { return }
        actual = new
        metadata = nil
        version += 1
    }

    /// Maps a record. `row` is meaningful only if the outcome is `row`.
    package mutating func map(
        _ record: Record, partition: Int32, schemas: some SchemaLookup, into row: inout ParquetRow
    ) -> RowOutcome {
        let outcome = mapValue(record, partition, schemas, &row)
        return switch outcome {
        case .delete where mode == .append: .skip
        case .row, .delete, .evolve:
            mode == .append || record.key != nil ? outcome : noKey
        default: outcome
        }
    }

    private var noKey: RowOutcome {
        let remedy = mode == .cdc ? "; add a primary key, or set message.key.columns" : ""
        return .bad("the record has no key, which martlet.table.mode=\(mode) needs\(remedy)")
    }

    private mutating func mapValue(
        _ record: Record, _ partition: Int32, _ schemas: some SchemaLookup, _ row: inout ParquetRow
    ) -> RowOutcome {
        guard let input = record.value else { return .delete }
        if isRaw {
            filler.values.reset(to: input)
            filler.values[0] = Value(.bytes, input.indices)
            return place(Value(.record, 0..<1), raw, record, partition, &row)
        }
        var value: Value
        var format: RecordFormat
        do {
            guard let decoded = try formats.decode(input, schemas: schemas, into: &filler.values)
            else { return .delete }
            (value, format) = decoded
        } catch {
            switch error {
            case .bad(let error): return .bad(error.description)
            case .unavailable(let reason): return .wait(reason)
            }
        }
        if mode == .cdc {
            let outcome = filler.values.unwrap(event: &value, format)
            guard outcome == .row else { return outcome }
        } else if format.isWrapped {
            filler.values[0] = value
            value = Value(.record, 0..<1)
        } else if value.kind != .record, value.kind != .object {
            return .bad("expected a record or an object, got \(filler.values.quote(value))")
        }
        return place(value, format, record, partition, &row)
    }

    /// Maps a bad record to a row of the error table. Returns `row`, `evolve` or `stop`.
    package mutating func mapError(
        _ record: Record, partition: Int32, reason: String, into row: inout ParquetRow
    ) -> RowOutcome {
        filler.values.reset(to: record.value ?? [])
        if let value = record.value { filler.values[0] = Value(.bytes, value.indices) }
        _ = filler.values.add(filler.values.store(.string, reason.utf8))
        let outcome = place(Value(.record, 0..<2), errors, record, partition, &row)
        if case .bad(let reason) = outcome { return Self.altered(reason) }
        return outcome
    }

    private static func altered(_ reason: String) -> RowOutcome {
        .stop("another engine changed a column that Martlet writes: \(reason). Undo that change")
    }

    // MARK: Rows

    private mutating func place(
        _ value: Value, _ format: RecordFormat, _ record: Record, _ partition: Int32,
        _ row: inout ParquetRow
    ) -> RowOutcome {
        if metadata == nil {
            do { try planMetadata() } catch { return Self.altered(error.description) }
        }
        row.removeAll()
        do throws(DataError) {
            if format.version != version {
                format.plan = nil
                let draft = try SchemaDraft(table, declaring: format.row, in: format.shapes)
                if try draft.finish() == table {
                    format.plan = SharedPlan(
                        try RowPlan(table.schema, shape: format.row, in: format.shapes))
                }
                format.version = version
            }
            guard let shared = format.plan else { return try evolve(value, format, &row) }
            do throws(Misfit) {
                try filler.fill(value, shared.plan, &row, maxCells: RowLimits.cells)
            } catch {
                if case .bad(let reason) = error { return .bad(reason) }
                return try evolve(value, format, &row)
            }
        } catch { return .bad(error.description) }
        return addMetadata(record, partition, &row)
    }

    /// Returns the schema that a record needs, after checking that the record fits it.
    private mutating func evolve(_ value: Value, _ format: RecordFormat, _ row: inout ParquetRow)
        throws(DataError) -> RowOutcome
    {
        var draft = try SchemaDraft(table, declaring: format.row, in: format.shapes)
        try draft.infer(row: value, format.row, from: &filler.values)
        // Each round promotes one column to its widest type, so the loop ends.
        while true {
            let schema = try draft.finish().schema
            let plan = try RowPlan(schema, shape: format.row, in: format.shapes)
            row.removeAll()
            do throws(Misfit) {
                try filler.fill(value, plan, &row, maxCells: RowLimits.cells)
                return .evolve(schema)
            } catch {
                switch error {
                case .needsPromotion(let id, let type): draft.promotions[id] = type
                case .needsColumn:
                    return .bad("a value differs from the type that its schema declares")
                case .bad(let reason): return .bad(reason)
                }
            }
        }
    }

    private mutating func planMetadata() throws(DataError) {
        let own = RecordFormat(columns: KafkaColumns.schema.fields)
        table = try SchemaDraft(actual, declaring: own.row, in: own.shapes, isMetadata: true)
            .finish()
        let plan = try RowPlan(table.schema, shape: own.row, in: own.shapes, isMetadata: true)
        metadata = (SharedPlan(plan), table != actual)
    }

    private mutating func addMetadata(_ record: Record, _ partition: Int32, _ row: inout ParquetRow)
        -> RowOutcome
    {
        guard let (shared, isMissing) = metadata else {
            preconditionFailure("place plans metadata")
        }
        let value = filler.values.metadata(of: record, partition: partition)
        do throws(Misfit) { try filler.fill(value, shared.plan, &row, maxCells: .max) } catch {
            if case .bad(let reason) = error { return Self.altered(reason) }
            return Self.altered("a _kafka_ column is too narrow")
        }
        return isMissing ? .evolve(table.schema) : .row
    }
}

extension Values {
    /// Starts over with the values of `KafkaColumns`, and returns their record.
    fileprivate mutating func metadata(of record: Record, partition: Int32) -> Value {
        reset(to: record.key ?? [])
        let row = addRecord(5)
        self[row.start] = Value(.integer, Int64(partition))
        self[row.start + 1] = Value(.integer, record.offset.rawValue)
        let (time, overflows) = record.timestamp.multipliedReportingOverflow(by: 1000)
        if record.timestamp != -1, !overflows { self[row.start + 2] = Value(.timestamptz, time) }
        if let key = record.key { self[row.start + 3] = Value(.bytes, key.indices) }
        var headers = Value(.list)
        for header in record.headers {
            let entry = addRecord(2)
            self[entry.start] = store(.string, header.key.utf8)
            if let value = header.value { self[entry.start + 1] = store(.bytes, value) }
            link(add(entry), to: &headers)
        }
        self[row.start + 4] = headers
        return row
    }
}

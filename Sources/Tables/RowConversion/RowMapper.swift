import Iceberg
import KafkaConfig
import KafkaRecords
import KafkaText
import MartletParquet

/// Turns a topic's records into rows of its Iceberg table (ADR 68).
///
/// The outcome depends only on the record, its registered schemas and the table's columns. The
/// mapper never changes those itself, so a bad record leaves no trace.
package struct RowMapper {
    /// The last record's key.
    package private(set) var keys: RecordKeys

    private let mode: TableSettings.Mode
    private let isRaw: Bool
    private var plans = TablePlans()
    private var formats: RecordFormats
    private let raw = RecordFormat(columns: KafkaColumns.rawSchema.fields.suffix(1))
    private let errors = RecordFormat(columns: KafkaColumns.errorSchema.fields.suffix(2))
    private var filler = RowFiller()
    private var metadata = RowFiller()
    /// The last record's Debezium envelope.
    private var event: (value: Value, format: RecordFormat)?

    /// Creates a mapper whose schema is `KafkaColumns.schema`.
    ///
    /// - Parameters:
    ///   - isRaw: whether values are stored as bytes, without decoding.
    ///   - hidesValues: whether the reasons for bad records are shown to users who may not read the
    ///     topic.
    package init(
        mode: TableSettings.Mode, isRaw: Bool = false, keyRules: KeyRules = KeyRules(),
        hidesValues: Bool = false
    ) {
        self.mode = mode
        self.isRaw = isRaw
        formats = RecordFormats(mode == .cdc ? .change : .value)
        keys = RecordKeys(isChange: mode == .cdc, rules: keyRules)
        self.hidesValues = hidesValues
        use(TableColumns(schema: KafkaColumns.schema))
    }

    /// Whether the reasons for bad records omit their values.
    package var hidesValues: Bool {
        get { filler.values.hidesContent }
        set { filler.values.hidesContent = newValue }
    }

    /// The schema that rows are laid out for.
    package var schema: IcebergSchema { plans.actual.schema }

    /// Sets the table's current columns.
    package mutating func use(_ columns: TableColumns) {
        var columns = columns
        columns.isChange = mode == .cdc
        plans.use(columns)
    }

    /// The first field of the last row whose value is in `KafkaColumns.overflow`, unless that has
    /// only empty objects and arrays.
    package var overflowingField: String? {
        filler.overflow.firstPath ?? keys.filler.overflow.firstPath
    }

    /// Whether the last change event had a schema.
    package var isTyped: Bool { event?.format.row != Shapes.any }

    /// The name of the last change event's database table.
    package var sourceTable: String? {
        event.flatMap { filler.values.source("table", of: $0.value, $0.format) }
    }

    /// The last change event's part in a snapshot of all rows.
    package var snapshotPart: SnapshotPart? {
        event.flatMap { filler.values.snapshotPart(of: $0.value, $0.format) }
    }

    /// Maps a record. `row` is meaningful only if the outcome is `row`.
    package mutating func map(
        _ record: Record, partition: Int32, schemas: some SchemaLookup, into row: inout ParquetRow
    ) -> RowOutcome {
        keys.clear()
        if let key = record.key, !isRaw {
            let header = record.headers.lastValue(named: SchemaID.keyHeader)
            switch keys.read(key, header: header, schemas: schemas) {
            case .wait(let reason): return .wait(reason)
            case .unknown(let reason) where mode != .append: return .bad("its key has \(reason)")
            case .read, .unknown: break
            }
        }
        let outcome = mapValue(record, partition, schemas, &row)
        return switch outcome {
        case .delete where mode == .append: .skip
        case .row, .delete, .evolve, .widen:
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
        if mode == .cdc { event = nil }
        guard let input = record.value else { return .delete }
        if isRaw {
            filler.values.reset(to: input)
            filler.values[0] = Value(.bytes, input.indices)
            return place(Value(.record, 0..<1), raw, record, partition, &row)
        }
        var value: Value
        var format: RecordFormat
        do {
            let header = record.headers.lastValue(named: SchemaID.valueHeader)
            guard
                let decoded = try formats.decode(
                    input, header: header, schemas: schemas, into: &filler.values)
            else { return .delete }
            (value, format) = decoded
        } catch {
            switch error {
            case .bad(let error), .unknown(let error): return .bad(error.description)
            case .unavailable(let reason): return .wait(reason)
            }
        }
        if mode == .cdc {
            event = (value, format)
            let outcome = filler.values.unwrap(event: &value, format)
            if outcome == .truncate || outcome == .skip, let marker = CopyMarker(record.headers) {
                return complete(marker, format)
            }
            guard outcome == .row else { return outcome }
        } else if format.isWrapped {
            filler.values[0] = value
            value = Value(.record, 0..<1)
        } else if value.kind != .record, value.kind != .object {
            return .bad("expected a record or an object, got \(filler.values.quote(value))")
        }
        return place(value, format, record, partition, &row)
    }

    /// Adds to a marker the columns that it requires.
    private func complete(_ marker: CopyMarker, _ format: RecordFormat) -> RowOutcome {
        guard marker.kind == .copy || marker.kind == .columns else { return .marker(marker) }
        do {
            var marker = marker
            let wanted = try plans.actual.conformed(to: format, isEmpty: marker.kind == .copy)
            if wanted.schema.fields != schema.fields { marker.schema = wanted.schema }
            return .marker(marker)
        } catch { return .inapplicable(error.description) }
    }

    /// Maps a bad record to a row of the error table. Returns `row`, `evolve` or `stop`.
    package mutating func mapError(
        _ record: Record, partition: Int32, reason: String, into row: inout ParquetRow
    ) -> RowOutcome {
        keys.clear()
        filler.values.reset(to: record.value ?? [])
        if let value = record.value { filler.values[0] = Value(.bytes, value.indices) }
        _ = filler.values.add(filler.values.store(.string, reason.utf8))
        let outcome = place(Value(.record, 0..<2), errors, record, partition, &row)
        if case .bad(let reason) = outcome { return Self.altered(reason) }
        return filler.overflow.firstPath.map { Self.altered("\($0.excerpt) has another type") }
            ?? outcome
    }

    private static func altered(_ reason: String) -> RowOutcome {
        .stop("another engine changed a column that Martlet writes: \(reason). Undo that change")
    }

    // MARK: Rows

    private mutating func place(
        _ value: Value, _ format: RecordFormat, _ record: Record, _ partition: Int32,
        _ row: inout ParquetRow
    ) -> RowOutcome {
        do { try plans.prepare() } catch { return Self.altered(error.description) }
        // The key of a database row is in the row, unless its columns are masked or excluded.
        if mode != .cdc, keys.decoded != nil { keys.removeFields(of: value, format, filler.values) }
        let key = mode == .cdc || !keys.hasColumns ? nil : keys.decoded
        var table: TableColumns?
        do throws(DataError) {
            row.removeAll()
            var fits = try plans.fill(value, format, &filler, &row)
            if fits, let key { fits = try plans.fill(key.value, key.format, &keys.filler, &row) }
            if !fits { table = try evolve(value, format, key, &row) }
        } catch {
            guard key != nil else { return .bad(error.description) }
            // A key that no column can take is still in the row as bytes.
            keys.dropFields()
            return place(value, format, record, partition, &row)
        }
        if table != nil || filler.overflow.isUsed || keys.filler.overflow.isUsed,
            let outcome = addOverflow(table ?? plans.table, &row)
        {
            return outcome
        }
        return addMetadata(record, partition, &row)
    }

    /// Returns the table that has the columns of a record. The row is filled for that table.
    private mutating func evolve(
        _ value: Value, _ format: RecordFormat, _ key: (value: Value, format: RecordFormat)?,
        _ row: inout ParquetRow
    ) throws(DataError) -> TableColumns {
        row.removeAll()
        let table = try TablePlans.evolve(plans.table, for: value, format, &filler, &row)
        guard let key else { return table }
        return try TablePlans.evolve(table, for: key.value, key.format, &keys.filler, &row)
    }

    /// Adds the cell of the overflow. Returns the outcome if the row does not fit the schema.
    ///
    /// - Parameter table: the columns that the row was filled for.
    private mutating func addOverflow(_ table: TableColumns, _ row: inout ParquetRow) -> RowOutcome?
    {
        let parts = [filler.overflow, keys.filler.overflow]
        let fractions = parts.flatMap(\.fractions).filter { $0 <= plans.actual.lastID }
        guard fractions.isEmpty else { return .widen(fractions) }
        if mode == .cdc, let (path, type) = filler.overflow.retyped {
            return .inapplicable(
                "the type of field \(path.excerpt) has changed, and its column of type \(type) "
                    + "cannot hold the new values")
        }
        let texts = parts.map(\.text).filter { !$0.isEmpty }
        var table = table
        if !texts.isEmpty { table.addOverflow() }
        guard table == plans.table else { return .evolve(table.schema) }
        guard !texts.isEmpty else { return nil }
        guard let slot = plans.overflow else {
            return Self.altered("\(KafkaColumns.overflow) is not a string")
        }
        row.add(bytes: [.brace] + texts.joined(separator: [.comma]) + [.closingBrace], slot)
        return nil
    }

    private mutating func addMetadata(_ record: Record, _ partition: Int32, _ row: inout ParquetRow)
        -> RowOutcome
    {
        guard let shared = plans.metadata else { preconditionFailure("place prepares the plans") }
        let value = metadata.values.metadata(of: record, partition: partition)
        do throws(Misfit) { try metadata.fill(value, shared.plan, &row, maxCells: .max) } catch {
            if case .bad(let reason) = error { return Self.altered(reason) }
            return Self.altered("a _kafka_ column is too narrow")
        }
        if let path = metadata.overflow.firstPath {
            return Self.altered("\(path.excerpt) has another type")
        }
        return plans.lacksMetadata ? .evolve(plans.table.schema) : .row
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

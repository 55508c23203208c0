import Iceberg
import IcebergOperations
import KafkaText
import MartletParquet

/// A table's columns, and the plans with which records fill them.
struct TablePlans {
    /// The table as it is, and with any missing `KafkaColumns` added.
    private(set) var actual = TableColumns(schema: KafkaColumns.schema)
    private(set) var table = TableColumns(schema: KafkaColumns.schema)
    /// The plan for `KafkaColumns`; nil until `prepare` has followed a change.
    private(set) var metadata: SharedPlan?
    /// Whether `table` differs from `actual`.
    private(set) var lacksMetadata = false
    /// The slot of `KafkaColumns.overflow`, if the table has that column with its type.
    private(set) var overflow: ParquetSlot?
    /// Counts the changes of `table`, which outdate the plans that formats have cached.
    private var version = 0

    /// Sets the table's current columns.
    mutating func use(_ columns: TableColumns) {
        guard columns != actual else { return }
        actual = columns
        metadata = nil
        version += 1
    }

    /// Sets the properties that follow from `actual`.
    @inline(__always) mutating func prepare() throws(DataError) {
        if metadata == nil { try planMetadata() }
    }

    private mutating func planMetadata() throws(DataError) {
        let own = RecordFormat(columns: KafkaColumns.schema.fields)
        table = try SchemaDraft(actual, declaring: own.row, in: own.shapes, isMetadata: true)
            .finish()
        let plan = try RowPlan(table, shape: own.row, in: own.shapes, isMetadata: true)
        overflow =
            zip(plan.fields, plan.columns).first {
                $0.path == KafkaColumns.overflow && $1.kind == .string
            }?.1.slot
        lacksMetadata = table != actual
        metadata = SharedPlan(plan)
    }

    /// Adds the cells of a key or value. Returns false if it needs other columns.
    ///
    /// - Throws: `DataError` if the record is bad.
    func fill(
        _ value: Value, _ format: RecordFormat, _ filler: inout RowFiller, _ row: inout ParquetRow
    ) throws(DataError) -> Bool {
        if format.version != version {
            format.plan = nil
            if try SchemaDraft(table, declaring: format.row, in: format.shapes).finish() == table {
                format.plan = SharedPlan(try RowPlan(table, shape: format.row, in: format.shapes))
            }
            format.version = version
        }
        guard let shared = format.plan else { return false }
        do throws(Misfit) {
            try filler.fill(value, shared.plan, &row, maxCells: RowLimits.cells)
            return true
        } catch {
            if case .bad(let reason) = error { throw DataError(reason) }
            return false
        }
    }

    /// Returns `table` with the columns that a key or value needs, and adds its cells for those.
    ///
    /// - Throws: `DataError` if the record is bad.
    static func evolve(
        _ table: TableColumns, for value: Value, _ format: RecordFormat, _ filler: inout RowFiller,
        _ row: inout ParquetRow
    ) throws(DataError) -> TableColumns {
        var draft = SchemaDraft(table, declaring: format.row, in: format.shapes)
        try draft.infer(row: value, format.row, from: &filler.values)
        let start = row.cells.count
        // Each round promotes one column to its widest type, so the loop ends.
        while true {
            let wider = try draft.finish()
            let plan = try RowPlan(wider, shape: format.row, in: format.shapes)
            row.removeCells(after: start)
            do throws(Misfit) {
                try filler.fill(value, plan, &row, maxCells: RowLimits.cells, isSchemaFinal: true)
                return wider
            } catch {
                switch error {
                case .needsPromotion(let id, let type): draft.promotions[id] = type
                case .needsColumn: preconditionFailure("a final schema overflows")
                case .bad(let reason): throw DataError(reason)
                }
            }
        }
    }
}

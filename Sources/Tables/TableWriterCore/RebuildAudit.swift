import Iceberg
import IcebergOperations
import KafkaRecords
import KafkaWire
import MartletParquet
import RowConversion

/// The records that a successor could not turn into rows.
struct BadRecords {
    /// The number of records above which they are no longer told apart.
    static let maxCount = 1_000_000

    private(set) var positions: Set<SIMD2<Int64>> = []
    private(set) var keys: Set<[UInt8]> = []

    mutating func add(_ record: Record, partition: Int32) {
        guard positions.count <= Self.maxCount else { return }
        positions.insert([Int64(partition), record.offset.rawValue])
        if let key = record.key { keys.insert(key) }
    }
}

/// Finds what a table would lose if it were rebuilt from its topic.
///
/// It runs before the rebuild, for the rows whose records the topic no longer has. It runs again
/// with the complete successor, for the records that have become bad, and for the columns that the
/// records do not fill.
final class RebuildAudit: Chore {
    /// Whether the successor is complete.
    let isFinal: Bool

    private let starts: [LogPosition]
    private let bad: BadRecords

    /// The successor's rows, which are read first.
    private var successor: (scan: TableScan, columns: RecordColumns)?
    private var rows: (scan: TableScan, columns: RecordColumns)
    /// The keys of bad records for which the successor has no row.
    private var keysWithoutRows: Set<[UInt8]>
    /// The top-level columns that have a value, in the successor and in the table.
    private var filled = (new: Set<String>(), old: Set<String>())
    private var counts = (expired: 0, bad: 0)

    /// - Parameter starts: the log starts; empty if the rows are from another topic.
    init(_ table: OpenTable, starts: [LogPosition], rebuild: Rebuild?, isKeyed: Bool) throws {
        func scan(_ table: OpenTable) throws -> (TableScan, RecordColumns) {
            let schema = table.metadata.schema
            let columns =
                rebuild == nil
                ? try RecordColumns(schema, withValue: false)
                : RecordColumns(try schema.parquetLayout())
            return (try TableScan(table, as: columns.layout), columns)
        }

        self.starts = starts

        isFinal = rebuild != nil
        bad = rebuild?.badRecords ?? BadRecords()
        keysWithoutRows = isKeyed ? bad.keys : []
        rows = try scan(table)
        successor = try rebuild.map { try scan($0.successor.owned.table) }
    }

    /// What the table would lose, once the audit is done; nil for nothing.
    var loss: String? {
        let emptied = filled.old.subtracting(filled.new).filter { !KafkaColumns.contains($0) }
        if counts.expired > 0 {
            return "\(counts.expired) of its rows, whose records the topic no longer has"
        }
        if counts.bad > 0 { return "\(counts.bad) of its rows, whose records or keys are now bad" }
        if bad.positions.count > BadRecords.maxCount { return "rows whose records are now bad" }
        return emptied.min().map { "the values of the column \($0), which no record has" }
    }

    func step() throws -> Bool {
        for _ in 0..<Self.rowsPerStep / 4 {
            if try successor?.scan.next() == true, let (scan, columns) = successor {
                Self.note(scan.row, columns.layout, in: &filled.new)
                if !keysWithoutRows.isEmpty {
                    keysWithoutRows.remove(columns.record(of: scan.row).record.key ?? [])
                }
                continue
            }
            successor = nil
            guard try rows.scan.next() else { return true }
            judge(rows.scan.row)
        }
        return false
    }

    private func judge(_ row: ParquetRow) {
        let (record, partition) = rows.columns.record(of: row)
        let offset = record.offset.rawValue
        if !starts.indices.contains(Int(partition)) || offset < starts[Int(partition)].offset {
            counts.expired += 1
        } else if bad.positions.contains([Int64(partition), offset])
            || record.key.map(keysWithoutRows.contains) == true
        {
            counts.bad += 1
        }
        if isFinal { Self.note(row, rows.columns.layout, in: &filled.old) }
    }

    private static func note(
        _ row: ParquetRow, _ layout: ParquetLayout, in filled: inout Set<String>
    ) {
        guard filled.count < layout.fields.count else { return }
        var hasValue = [Bool](repeating: false, count: layout.columnCount)
        for cell in row.cells where cell.definition > 0 { hasValue[cell.column] = true }
        for field in layout.fields
        where hasValue[field.slot.columns.lowerBound] || !field.slot.isOptional {
            filled.insert(field.name)
        }
    }
}

import Iceberg
import IcebergOperations
import KafkaRecords
import KafkaWire
import MartletParquet
import RowConversion

/// A record's partition and offset.
private typealias Position = SIMD2<Int64>

/// The records that a successor could not turn into rows.
struct BadRecords {
    /// The number of records above which they are no longer stored.
    static let maxCount = 1_000_000

    fileprivate var positions: Set<Position> = []
    fileprivate var keys: Set<[UInt8]> = []
    /// The table's positions, and the keys that the records after them delete.
    private let known: [LogPosition]
    fileprivate var deleted: Set<[UInt8]> = []

    init(after known: [LogPosition] = []) { self.known = known }

    mutating func noteDelete(_ record: Record, partition: Int32) {
        let start = known.dropFirst(Int(partition)).first?.offset ?? 0
        guard record.offset.rawValue >= start, deleted.count < Self.maxCount, let key = record.key
        else { return }
        deleted.insert(key)
    }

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
    /// A scan of all rows.
    private enum Pass {
        /// Notes the successor's columns that have values, and its keys.
        case successor
        case table
        /// Looks for the `suspects` in the successor. A row that a later record has replaced or
        /// deleted loses nothing.
        case survivors
    }

    private static let maxSuspects = 1_000_000

    /// Whether the successor is complete.
    let isFinal: Bool

    private let starts: [LogPosition]
    private let bad: BadRecords
    private var passes: [(pass: Pass, scan: TableScan, columns: RecordColumns)]
    /// The keys of bad records for which the successor has no row. Compaction may have removed the
    /// record of the table's row.
    private var keysWithoutRows: Set<[UInt8]>
    /// The top-level columns that have a value in the successor.
    private var filled: Set<String> = []
    /// The table's rows that have a value in another column, with its name.
    private var suspects: [Position: String] = [:]
    private var emptied: String?
    private var counts = (expired: 0, bad: 0)

    /// - Parameter starts: the log starts; empty if the rows are from another topic.
    init(_ table: OpenTable, starts: [LogPosition], rebuild: Rebuild?, isKeyed: Bool) throws {
        func scan(_ pass: Pass, of table: OpenTable, hasValues: Bool) throws
            -> (Pass, TableScan, RecordColumns)
        {
            let schema = table.metadata.schema
            let columns =
                hasValues
                ? RecordColumns(try schema.parquetLayout())
                : try RecordColumns(schema, withValue: false)
            return (pass, try TableScan(table, as: columns.layout), columns)
        }
        self.starts = starts
        isFinal = rebuild != nil
        bad = rebuild?.badRecords ?? BadRecords()
        keysWithoutRows = isKeyed ? bad.keys.subtracting(bad.deleted) : []
        passes = [try scan(.table, of: table, hasValues: isFinal)]
        guard let successor = rebuild?.successor.owned.table else { return }
        passes.insert(try scan(.successor, of: successor, hasValues: true), at: 0)
        passes.append(try scan(.survivors, of: successor, hasValues: false))
    }

    /// What the table would lose, once the audit is done; nil for nothing.
    var loss: String? {
        if counts.expired > 0 {
            return "\(counts.expired) of its rows, whose records the topic no longer has"
        }
        if counts.bad > 0 { return "\(counts.bad) of its rows, whose records or keys are now bad" }
        if bad.positions.count > BadRecords.maxCount { return "rows whose records are now bad" }
        return emptied.map { "the values of the column \($0), which no record has" }
    }

    func step() throws -> Bool {
        for _ in 0..<Self.rowsPerStep / 4 {
            guard let pass = passes.first?.pass, pass != .survivors || !suspects.isEmpty else {
                return true
            }
            if try passes[0].scan.next() {
                take(passes[0].scan.row, passes[0].columns, in: pass)
            } else {
                passes.removeFirst()
            }
        }
        return false
    }

    private func take(_ row: ParquetRow, _ columns: RecordColumns, in pass: Pass) {
        let (record, partition) = columns.record(of: row)
        let position: Position = [Int64(partition), record.offset.rawValue]
        switch pass {
        case .successor:
            filled.formUnion(unfilledColumns(withValuesIn: row, columns.layout))
            if let key = record.key { keysWithoutRows.remove(key) }
        case .table:
            let index = Int(partition)
            if !starts.indices.contains(index) || position.y < starts[index].offset {
                counts.expired += 1
            } else if bad.positions.contains(position)
                || record.key.map(keysWithoutRows.contains) == true
            {
                counts.bad += 1
            }
            guard isFinal, suspects.count < Self.maxSuspects else { return }
            suspects[position] = unfilledColumns(withValuesIn: row, columns.layout).first
        case .survivors: emptied = emptied ?? suspects[position]
        }
    }

    /// Returns the columns of the record's fields that have a value in a row, but are not `filled`.
    private func unfilledColumns(withValuesIn row: ParquetRow, _ layout: ParquetLayout) -> [String]
    {
        var hasValue = [Bool](repeating: false, count: layout.columnCount)
        for cell in row.cells where cell.definition > 0 { hasValue[cell.column] = true }
        return layout.fields.filter {
            hasValue[$0.slot.columns.lowerBound] && !filled.contains($0.name)
                && !KafkaColumns.contains($0.name)
        }.map(\.name)
    }
}

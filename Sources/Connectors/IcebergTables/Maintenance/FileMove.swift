import Iceberg
import KafkaWire
import MartletParquet

/// Data files that a compaction has replaced with one, which has their live rows in order.
package struct FileMove: Sendable {
    /// The paths of the replaced files.
    package private(set) var sources: [String] = []
    /// The new file; nil if no row was left.
    package internal(set) var target: DataFile?
    /// The ascending positions in `target` of the rows that were deleted during the compaction.
    var lateDeletes: [Int] = []
    /// For each source: its rows, the position in `target` of its first live row, and the
    /// ascending positions that were not copied.
    private var parts: [(rowCount: Int, start: Int, deleted: [Int])] = []

    /// Returns the position in `target` of a row of `sources[source]`. Returns nil if the row was
    /// deleted before the compaction started.
    package func position(of position: Int, inSource source: Int) -> Int? {
        let (_, start, deleted) = parts[source]
        let before = deleted.partitionPoint { $0 < position }
        if before < deleted.count, deleted[before] == position { return nil }
        return start + position - before
    }

    /// Reads the columns of `layout` from the new file, and calls `visit` with each live row, the
    /// index of its source, its position there, and its new position.
    package func forEachRow(
        as layout: ParquetLayout, in table: OpenTable,
        _ visit: (ParquetRow, _ source: Int, _ old: Int, _ new: Int) throws -> Void
    ) throws {
        guard let target else { return }
        var rows = try LiveRows(target, deleted: lateDeletes, as: layout, in: table)
        var row = ParquetRow()
        var (source, skipped) = (0, 0)
        while let new = try rows.next(into: &row) {
            while source + 1 < parts.count, parts[source + 1].start <= new {
                (source, skipped) = (source + 1, 0)
            }
            let (_, start, deleted) = parts[source]
            while skipped < deleted.count, deleted[skipped] <= new - start + skipped {
                skipped += 1
            }
            try visit(row, source, new - start + skipped, new)
        }
    }

    /// Records the next source, and the ascending positions in it that are not copied.
    mutating func add(_ source: DataFile, deleted: [Int]) {
        let start = parts.last.map { $0.start + $0.rowCount - $0.deleted.count } ?? 0
        sources.append(source.path)
        parts.append((source.recordCount, start, deleted))
    }
}

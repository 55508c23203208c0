import Iceberg
import KafkaWire

/// Data files that a compaction has replaced with one, which has their live rows in order.
package struct FileMove: Sendable {
    /// The paths of the replaced files.
    package private(set) var sources: [String] = []
    /// The new file; nil if no row was left.
    package internal(set) var target: DataFile?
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

    /// Records the next source, and the ascending positions in it that are not copied.
    mutating func add(_ source: DataFile, deleted: [Int]) {
        let start = parts.last.map { $0.start + $0.rowCount - $0.deleted.count } ?? 0
        sources.append(source.path)
        parts.append((source.recordCount, start, deleted))
    }
}

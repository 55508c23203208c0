import ConnectCore

/// A consistent view of a database, from which the initial snapshot is read.
package protocol SnapshotSource {
    /// Returns the next rows, or nil once all tables have been read. Every table yields at least
    /// one batch, even if it is empty. A batch should hold about `RowBatch.maxBytes` of data.
    mutating func nextBatch() async throws -> RowBatch?

    /// Returns the `source` field of a row.
    func source(of table: TableName, _ mark: SnapshotMark) -> ConnectValue

    /// Returns the source offset of a row. Only the last row's marks the snapshot as complete.
    func offset(isLast: Bool) -> ConnectMap
}

/// Consecutive rows of one table.
package struct RowBatch: Sendable {
    /// The size of row data at which a batch ends. Records take several times as much memory.
    package static let maxBytes = 256 << 10

    package let format: TableFormat
    package let rows: [TableFormat.Row]
    /// Whether a custom SELECT or a filter may omit rows of the table.
    let isPartial: Bool

    package init(_ format: TableFormat, _ rows: [TableFormat.Row], isPartial: Bool = false) {
        self.isPartial = isPartial
        self.format = format
        self.rows = rows
    }
}

/// Converts the rows of a snapshot to records, and marks the first and last of them.
package struct InitialSnapshot<Source: SnapshotSource> {
    private struct HeldRow {
        let format: TableFormat
        let row: TableFormat.Row
        let isFirstInTable: Bool
        let isPartial: Bool
    }

    package private(set) var source: Source
    private let records: ChangeRecords
    private var firstTable: TableName?
    /// The last row read, held back because its mark depends on whether another row follows.
    private var held: HeldRow?
    private var isDone = false

    package init(_ source: Source, _ records: ChangeRecords) {
        self.source = source
        self.records = records
    }

    /// Returns the next records, which may be none, or nil once the snapshot is complete.
    package mutating func next() async throws -> [SourceRecord]? {
        guard !isDone else { return nil }
        guard let batch = try await source.nextBatch() else {
            isDone = true
            return held.map { [record($0, .last, source.offset(isLast: true))] } ?? []
        }
        firstTable = firstTable ?? batch.format.table
        let offset = source.offset(isLast: false)
        var found: [SourceRecord] = []
        found.reserveCapacity(batch.rows.count)
        for row in batch.rows {
            let isSameTable = held?.format.table == batch.format.table
            if let held { found.append(record(held, mark(held, isLast: !isSameTable), offset)) }
            held = HeldRow(
                format: batch.format, row: row, isFirstInTable: !isSameTable,
                isPartial: batch.isPartial)
        }
        return found
    }

    private func mark(_ row: HeldRow, isLast: Bool) -> SnapshotMark {
        if row.isFirstInTable, row.format.table == firstTable { return .first }
        return isLast ? .lastInTable : row.isFirstInTable ? .firstInTable : .during
    }

    private func record(_ held: HeldRow, _ mark: SnapshotMark, _ offset: ConnectMap) -> SourceRecord
    {
        let fields = source.source(of: held.format.table, mark)
        var record = records.read(held.format, held.row, source: fields)
        if held.isPartial {
            record.headers.append(ConnectHeader(CopyMarker.partialSnapshotHeader, text: ""))
        }
        return SourceRecord(record, sourcePartition: records.partition, sourceOffset: offset)
    }
}

import Iceberg
import KafkaText
import MartletParquet

/// Reads the rows of a data file that no position delete removes.
package struct LiveRows {
    /// The deleted positions, in ascending order.
    let deleted: [Int]
    private let file: DataFile
    private var scan: ParquetScan?
    private var skipped = 0

    /// Opens a file, to read the columns of `layout`.
    package init(_ file: LiveFile, as layout: ParquetLayout, in table: OpenTable) throws {
        let deleted = try table.positions(in: file.deletes, of: file.file)
        try self.init(file.file, deleted: deleted, as: layout, in: table)
    }

    /// Opens a file, to read it without the ascending positions in `deleted`.
    init(_ file: DataFile, deleted: [Int], as layout: ParquetLayout, in table: OpenTable) throws {
        self.file = file
        self.deleted = deleted
        guard deleted.count < file.recordCount else { return }
        // One request for a small file is cheaper than one for its footer and each column.
        let whole =
            file.size <= 1 << 20 ? try table.files.read(file.path, range: 0..<file.size) : nil
        scan = try OpenTable.reading(file.path) {
            let scan = try ParquetScan(size: file.size, as: layout) { range in
                if let whole { return Array(whole[range]) }
                return try table.files.read(file.path, range: range)
            }
            guard scan.rowCount == file.recordCount else {
                throw DataError(
                    "it has \(scan.rowCount) rows, but its manifest states \(file.recordCount)")
            }
            return scan
        }
    }

    /// Replaces the contents of `row`, and returns its position. Returns nil at the end.
    package mutating func next(into row: inout ParquetRow) throws -> Int? {
        do {
            while let position = scan?.position, try scan?.next(into: &row) == true {
                guard skipped < deleted.count, deleted[skipped] == position else { return position }
                skipped += 1
            }
            return nil
        } catch let error as DataError {
            throw DataError("Cannot read \(file.path): \(error)")
        }
    }
}

extension OpenTable {
    /// Calls `visit` with each live row of a file and its position. The row is reused.
    package func scan(
        _ file: LiveFile, as layout: ParquetLayout,
        _ visit: (ParquetRow, _ position: Int) throws -> Void
    ) throws {
        var rows = try LiveRows(file, as: layout, in: self)
        var row = ParquetRow()
        while let position = try rows.next(into: &row) { try visit(row, position) }
    }

    /// Returns the positions in `file` that the delete files remove, in ascending order.
    func positions(in deletes: [DataFile], of file: DataFile) throws -> [Int] {
        guard !deletes.isEmpty else { return [] }
        let layout = try IcebergSchema.positionDeletes.parquetLayout()
        let pathSlot = layout.fields[0].slot
        let positionSlot = layout.fields[1].slot
        let path = Array(file.path.utf8)
        var positions: [Int] = []
        var row = ParquetRow()
        for deleteFile in deletes {
            var rows = try LiveRows(deleteFile, deleted: [], as: layout, in: self)
            while try rows.next(into: &row) != nil {
                guard let name = row.cell(of: pathSlot), row.bytes[name.range] == path[...],
                    let position = row.cell(of: positionSlot)?.integer,
                    position >= 0, position < file.recordCount
                else { continue }
                positions.append(Int(position))
            }
        }
        return positions.sortedWithoutDuplicates()
    }
}

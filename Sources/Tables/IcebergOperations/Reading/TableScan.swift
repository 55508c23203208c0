import Iceberg
import MartletParquet

/// Reads the live rows of a table's current snapshot, oldest file first. It can pause after any
/// row.
package struct TableScan {
    /// The last row, which the next one overwrites.
    package private(set) var row = ParquetRow()
    /// The file of `row`, and its position there.
    package private(set) var location: (file: DataFile, position: Int)?
    /// The bytes of the table's data files.
    package let size: Int

    private let table: OpenTable
    private let layout: ParquetLayout
    /// The files that are still to be read, newest first.
    private var unread: [LiveFile]
    private var reading: LiveRows?

    /// Prepares to read the columns of `layout`.
    package init(_ table: OpenTable, as layout: ParquetLayout) throws {
        self.table = table
        self.layout = layout
        unread = try table.liveFiles().reversed()
        size = unread.reduce(0) { $0 + $1.file.size }
    }

    /// Reads the next row. Returns false at the end.
    package mutating func next() throws -> Bool {
        while true {
            if let position = try reading?.next(into: &row) {
                location?.position = position
                return true
            }
            reading = nil
            guard let file = unread.popLast() else { return false }
            reading = try LiveRows(file, as: layout, in: table)
            location = (file.file, 0)
        }
    }
}

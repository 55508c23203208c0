import Iceberg
import MartletParquet

/// A Parquet file that is being written. It is created in the store only when it has bytes.
final class OutputFile {
    private let table: OpenTable
    private let encoding: FileEncoding
    private var file: DataFile
    private var encoder: ParquetWriter
    private var sink: (any TableFileWriter)?

    /// Starts a file in a partition of the given spec.
    init(_ table: OpenTable, _ encoding: FileEncoding, specID: Int, partition: [IcebergLiteral?]) {
        self.table = table
        self.encoding = encoding
        encoder = encoding.newEncoder()
        file = DataFile(
            content: encoding.content,
            path: table.newLocation(encoding.content == .data ? .data : .deletes), specID: specID,
            partition: partition, recordCount: 0, size: 0)
    }

    deinit { sink?.abandon() }

    /// The bytes that the open row group holds.
    var memory: Int { encoder.size }
    /// The bytes of the finished row groups.
    var writtenSize: Int { encoder.fileSize }
    var rowCount: Int { encoder.rowCount }
    /// Whether the file holds a descriptor or an upload.
    var isOpen: Bool { sink != nil }

    /// Adds a row, and writes the row group if it is full.
    func append(_ row: ParquetRow) throws {
        let group = try encoder.append(row)
        if !group.isEmpty { try write(group) }
    }

    /// Writes the open row group, which frees its memory.
    func endGroup() throws { try write(encoder.endGroup()) }

    /// Makes the file durable, and returns its manifest entry.
    func finish() throws -> DataFile {
        try write(encoder.end())
        try sink?.finish()
        sink = nil
        file.recordCount = encoder.rowCount
        file.size = encoder.fileSize
        file.splitOffsets = encoder.groupOffsets
        try encoding.describe(encoder.columns, in: &file)
        return file
    }

    private func write(_ bytes: [UInt8]) throws(TableFileError) {
        if sink == nil {
            sink = try table.files.create(file.path)
            try sink?.append(ParquetWriter.magic)
        }
        try sink?.append(bytes)
    }
}

extension OpenTable {
    /// Writes a position delete file for one data file.
    ///
    /// - Parameter positions: At least one position in `file`, in any order.
    package func writeDeletes(_ positions: [Int], of file: DataFile) throws -> DataFile {
        precondition(!positions.isEmpty, "a delete file needs a position")
        let encoding = try FileEncoding(deletesOf: self)
        let output = OutputFile(self, encoding, specID: file.specID, partition: file.partition)
        let path = Array(file.path.utf8)
        let slots = encoding.layout.fields.map(\.slot)
        var row = ParquetRow()
        for position in positions.sortedWithoutDuplicates() {
            precondition(position >= 0 && position < file.recordCount, "the file lacks the row")
            row.removeAll()
            row.add(bytes: path, slots[0])
            row.add(integer: Int64(position), slots[1])
            try output.append(row)
        }
        var deletes = try output.finish()
        deletes.referencedDataFile = file.path
        return deletes
    }
}

extension [Int] {
    /// Returns each number once, in ascending order.
    func sortedWithoutDuplicates() -> [Int] {
        var previous: Int?
        return sorted().filter { number in
            defer { previous = number }
            return number != previous
        }
    }
}

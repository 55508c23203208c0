import Iceberg
import KafkaText
import MartletParquet

/// Where a `DataFileWriter` has put a row.
package struct RowLocation: Hashable, Sendable {
    /// The index of the file in the result of `finish()`.
    package var file: Int
    /// The row's position in that file, from 0.
    package var position: Int

    /// Creates a location from its parts.
    package init(file: Int, position: Int) {
        self.file = file
        self.position = position
    }
}

/// Writes the rows of one batch to data files, in the partitions of the table's default spec.
///
/// A partition's rows stay in memory, and need no open file, until the memory limit is reached.
/// The largest partitions are then written first. So the number of files depends on the amount of
/// data, and not on how partitions interleave. After an error, call `abandon()`.
package final class DataFileWriter {
    /// The maximum number of files that stay open in the store between calls.
    package static let maxOpenFiles = 4

    /// The rows of one partition that go to the same file.
    private final class Part {
        let number: Int
        let partition: [IcebergLiteral?]
        /// The first rows, which are kept as they are while that takes less than an encoder.
        var waiting: [ParquetRow] = []
        var output: OutputFile?
        var rowCount = 0
        var memory = 0

        init(number: Int, partition: [IcebergLiteral?]) {
            self.number = number
            self.partition = partition
        }
    }

    package private(set) var rowCount = 0
    /// An estimate of the bytes that are held, without the buffers of open files.
    package private(set) var memory = 0
    private let table: OpenTable
    private let spec: PartitionSpec
    private let memoryLimit: Int
    private let targetFileSize: Int
    private let encoding: FileEncoding
    private var partitioner: RowPartitioner
    /// An estimate of the bytes that an encoder holds besides its rows.
    private let encoderSize: Int
    private var parts: [[IcebergLiteral?]: Part] = [:]
    /// The part of the latest row.
    private var current: Part?
    private var openFiles = 0
    private var finished: [DataFile?] = []

    /// Starts a batch. The schema must be committed before its files, or with them.
    ///
    /// - Throws: `DataError` for a table property or a partition field that is not supported.
    package init(
        _ table: OpenTable, schema: IcebergSchema, memoryLimit: Int = 64 << 20
    ) throws(DataError) {
        self.table = table
        spec = table.metadata.spec
        self.memoryLimit = memoryLimit
        targetFileSize = try table.properties.targetFileSize
        encoding = try FileEncoding(
            schema, table: table, maxGroupSize: min(memoryLimit / 2, targetFileSize))
        partitioner = try RowPartitioner(spec, schema: schema, layout: encoding.layout)
        encoderSize = 1024 * (1 + encoding.layout.columnCount)
    }

    /// The layout that rows must have.
    package var layout: ParquetLayout { encoding.layout }
    /// The number of files so far, finished or not.
    package var fileCount: Int { finished.count }
    /// The files that are complete in the store.
    package var finishedFiles: [DataFile] { finished.compactMap { $0 } }

    /// Adds a row, and returns its final location.
    @discardableResult
    package func append(_ row: ParquetRow) throws -> RowLocation {
        if partitioner.advance(to: row) { current = nil }
        let part = current ?? selectPart()
        let location = RowLocation(file: part.number, position: part.rowCount)
        part.rowCount += 1
        rowCount += 1
        if let output = part.output {
            let wasOpen = output.isOpen
            try output.append(row)
            try account(for: part, output, wasOpen: wasOpen)
        } else {
            part.waiting.append(row)
            let cells = row.cells.capacity * MemoryLayout<ParquetRow.Cell>.stride
            setMemory(of: part, to: part.memory + cells + row.bytes.capacity + 128)
            if part.memory >= encoderSize { try account(for: part, encode(part), wasOpen: false) }
        }
        if memory > memoryLimit { try shrink() }
        return location
    }

    /// Finishes the open files, which frees all memory.
    package func release() throws {
        for part in parts.values.sorted(by: { $0.number < $1.number }) { try close(part) }
    }

    /// Makes all files durable, and returns them in the order of their numbers.
    package func finish() throws -> [DataFile] {
        try release()
        let files = finishedFiles
        precondition(files.count == finished.count, "an abandoned batch cannot be finished")
        return files
    }

    /// Discards the open files. The finished files stay.
    package func abandon() {
        parts = [:]
        current = nil
        memory = 0
        openFiles = 0
    }

    private func selectPart() -> Part {
        current = parts[partitioner.tuple]
        if let current { return current }
        let part = Part(number: finished.count, partition: partitioner.tuple)
        finished.append(nil)
        parts[part.partition] = part
        current = part
        return part
    }

    private func encode(_ part: Part) throws -> OutputFile {
        let output = OutputFile(table, encoding, specID: spec.id, partition: part.partition)
        for row in part.waiting { try output.append(row) }
        part.output = output
        part.waiting = []
        return output
    }

    private func setMemory(of part: Part, to size: Int) {
        memory += size - part.memory
        part.memory = size
    }

    /// Updates the totals after a write, and finishes the file if it exceeds a limit.
    private func account(for part: Part, _ output: OutputFile, wasOpen: Bool) throws {
        setMemory(of: part, to: encoderSize + output.memory)
        guard output.isOpen else { return }
        if !wasOpen { openFiles += 1 }
        if openFiles > Self.maxOpenFiles || output.writtenSize >= targetFileSize { try close(part) }
    }

    /// Frees half of the limit. With less, small parts would gradually fill the memory, and each
    /// large one would be written earlier than the one before.
    private func shrink() throws {
        let largest = parts.values.sorted { ($1.memory, $0.number) < ($0.memory, $1.number) }
        for part in largest where memory > memoryLimit / 2 {
            guard let output = part.output, output.memory >= max(memoryLimit / 16, encoderSize)
            else {
                try close(part)
                continue
            }
            let wasOpen = output.isOpen
            try output.endGroup()
            try account(for: part, output, wasOpen: wasOpen)
        }
    }

    private func close(_ part: Part) throws {
        if part.output?.isOpen == true { openFiles -= 1 }
        finished[part.number] = try (part.output ?? encode(part)).finish()
        setMemory(of: part, to: 0)
        parts[part.partition] = nil
        part.output = nil
        current = nil
    }
}

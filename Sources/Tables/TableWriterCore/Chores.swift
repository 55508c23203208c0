import Iceberg
import IcebergOperations
import KafkaRecords
import MartletParquet
import RowConversion

/// Work in proportion to a table or a log, which is done in steps so that other tables get turns.
protocol Chore: AnyObject {
    /// Does a bounded part of the work, and returns whether all of it is done. After an error, the
    /// chore must be discarded.
    func step() throws -> Bool
}

extension Chore {
    /// The maximum number of rows that one step reads.
    static var rowsPerStep: Int { 200_000 }
}

/// Reads ranges of a topic's partitions, one response at a time.
package struct LogScan {
    private let log: any TopicLog
    private var ranges: [Range<Int64>]

    /// - Parameter ranges: the offsets to read, by partition. They must be within the log.
    package init(_ log: any TopicLog, ranges: [Range<Int64>]) {
        self.log = log
        self.ranges = ranges
    }

    /// Passes the next records to `visit`, with their partitions. Returns false at the end.
    package mutating func next(_ visit: (Record, Int32) throws -> Void) throws -> Bool {
        guard let index = ranges.firstIndex(where: { !$0.isEmpty }) else { return false }
        let range = ranges[index]
        let (records, end) = try log.read(Int32(index), from: range.lowerBound)
        for record in records where range.contains(record.offset.rawValue) {
            try visit(record, Int32(index))
        }
        ranges[index] = min(end, range.upperBound)..<range.upperBound
        return true
    }
}

/// Restores `DeletedKeys` from the records that the table has committed.
final class DeleteScan: Chore {
    private let ingestion: Ingestion
    private var scan: LogScan

    init(_ ingestion: Ingestion, extent: TopicExtent, log: any TopicLog) {
        self.ingestion = ingestion
        let ranges = zip(zip(ingestion.state.deletesFrom, extent.starts), ingestion.committed).map {
            min(max($0.0, $0.1.offset), $1.offset)..<$1.offset
        }
        scan = LogScan(log, ranges: ranges)
    }

    func step() throws -> Bool { try !scan.next { try ingestion.recall($0, partition: $1) } }
}

/// Turns columns of integers into columns of doubles. Iceberg has no such promotion, so the rows
/// are copied to a successor whose columns have the same names and new IDs.
final class Widening: Chore {
    /// The size of the files above which a table is not rewritten unless it is being rebuilt.
    static let maxBytes = 256 << 20

    /// The IDs of the columns.
    let ids: [Int]
    /// The columns that must stay as they are, because the table is too large or a double would
    /// change one of their integers. Unless it is empty, the table is unchanged.
    private(set) var kept: [Int] = []

    private let owned: OwnedTable
    private let successor: Successor
    private let writer: DataFileWriter
    private let leaves: [(id: Int, column: Int)]
    private var scan: TableScan

    /// - Parameter hasLimit: whether `maxBytes` applies.
    init(_ ids: [Int], of owned: OwnedTable, hasLimit: Bool, _ context: WriterContext) throws {
        self.ids = ids
        self.owned = owned
        let metadata = owned.table.metadata
        let layout = try metadata.schema.parquetLayout()
        leaves = ids.compactMap { id in layout.node(id: id).map { (id, $0.slot.columns.lowerBound) }
        }
        scan = try TableScan(owned.table, as: layout)
        if hasLimit, scan.size > Self.maxBytes { kept = ids }
        successor = try Successor(of: owned, context)
        var lastID = metadata.lastColumnID
        func widened(_ field: IcebergField) -> IcebergField {
            var field = field
            field.type = field.type.withChildren(field.type.children.map(widened))
            guard ids.contains(field.id) else { return field }
            lastID += 1
            field.id = lastID
            field.type = .double
            return field
        }
        var schema = metadata.schema
        schema.fields = schema.fields.map(widened)
        let table = successor.owned.table
        try successor.owned.evolve(to: schema, from: table.metadata, nil)
        writer = try DataFileWriter(table, schema: schema, memoryLimit: context.fileMemory)
    }

    deinit { writer.abandon() }

    func step() throws -> Bool {
        for _ in 0..<Self.rowsPerStep where kept.isEmpty {
            guard try scan.next() else {
                try publish()
                return true
            }
            var row = scan.row
            kept = leaves.filter { !row.convertToDoubles(column: $0.column) }.map(\.id)
            if kept.isEmpty { _ = try writer.append(row) }
        }
        if !kept.isEmpty { successor.owned.table.discard(writer.finishedFiles) }
        return !kept.isEmpty
    }

    private func publish() throws {
        guard let offsets = owned.offsets else { preconditionFailure("the batch was committed") }
        let files = try writer.finish()
        try successor.owned.commit(successor.owned.pending(files, offsets: offsets))
        try successor.publish(offsets, isRebuilt: false)
    }
}

/// A table that is filled beside another, and then replaces its schema and rows.
final class Successor {
    let owned: OwnedTable
    private let staged: StagedTable
    private let original: OwnedTable
    /// The commit that publishes the successor, once it may have been sent.
    private var pending: OwnedTable.Pending?

    /// Creates a successor without rows and offsets.
    init(of original: OwnedTable, _ context: WriterContext) throws {
        self.original = original
        staged = try StagedTable(
            replacing: original.table, without: [context.offsetsKey] + OwnedTable.stopKeys)
        var context = context
        context.catalog = staged
        owned = OwnedTable(staged.loaded, named: original.table.identifier, context)
        try owned.claim()
    }

    /// Whether `publish` has been called, so that the successor must not change any more.
    var isPublishing: Bool { pending != nil }

    /// Replaces the table. After an error of kind `wait`, call it again.
    ///
    /// - Parameter isRebuilt: whether the rows were read from their source, not from the table.
    func publish(_ offsets: TableOffsets, isRebuilt: Bool) throws {
        let commit =
            pending ?? original.pending(publishing: staged, offsets: offsets, isRebuilt: isRebuilt)
        pending = commit
        original.keys = nil
        try original.commit(commit)
    }

    /// Deletes the successor's files, unless a commit may have named them.
    func discard() { if pending == nil { staged.discard() } }
}

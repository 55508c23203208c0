import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaWire
import RowConversion

/// The table of a topic's bad records, which is created with the first one.
///
/// It commits before the topic's table, so after a failure it may have records that are read again.
/// Its offsets show whether that can be so, and its rows show which records those are. Offsets
/// alone would lose a record that is bad only under the later schema of the replay.
final class ErrorTable {
    private struct RecordID: Hashable {
        let partition: Int32
        let offset: Int64
        /// Distinguishes the records of a truncated log or an earlier topic at the same offset.
        let timestamp: Int64
    }

    /// The approximate memory of an entry of `known`, in bytes.
    private static let entryBytes = 96

    /// The table, if it exists.
    private(set) var owned: OwnedTable?
    /// The batch's rows, once it has any.
    private(set) var rows: RowSink?

    private let context: WriterContext
    private let topicID: KafkaUUID
    private var pending: OwnedTable.Pending?
    /// The records in the table that the topic's table has not passed.
    private var known: Set<RecordID> = []
    private let memory: MemoryReservation

    /// Returns the name of the error table.
    static func name(_ settings: TableSettings) -> TableIdentifier {
        var namespace = settings.namespace
        namespace[namespace.count - 1] += TableSettings.errorSuffix
        return TableIdentifier(namespace: namespace, name: settings.name)
    }

    /// Prepares for the records from `start` on.
    ///
    /// - Parameter owned: the table, which must have been loaded after `start` was.
    init(_ owned: OwnedTable?, topicID: KafkaUUID, start: [LogPosition], _ context: WriterContext)
        throws
    {
        self.owned = owned
        self.topicID = topicID
        self.context = context
        memory = MemoryReservation(.index, in: context.memory)
        try owned?.claim()
        guard let table = owned?.table,
            zip(stored, start).contains(where: { $0.offset > $1.offset })
        else { return }
        let columns = try KafkaColumnScan(table, identifier: KafkaColumns.offset, type: .long)
        for file in try table.liveFiles() {
            try table.scan(file, as: columns.layout) { row, _ in
                let (partition, timestamp) = columns.source(of: row)
                guard let offset = row.cell(of: columns.identifier)?.integer,
                    start.indices.contains(Int(partition)), offset >= start[Int(partition)].offset
                else { return }
                try memory.grow(
                    by: Self.entryBytes, for: "The index of the error table \(table.identifier)")
                known.insert(RecordID(partition: partition, offset: offset, timestamp: timestamp))
            }
        }
    }

    /// Adds a record to the batch, unless the table has it.
    func append(_ record: Record, partition: Int32, reason: String) throws {
        let hasTime = !record.timestamp.multipliedReportingOverflow(by: 1000).overflow
        let id = RecordID(
            partition: partition, offset: record.offset.rawValue,
            timestamp: hasTime ? record.timestamp : -1)
        guard !known.contains(id) else { return }
        let rows = try rows ?? RowSink(existing(), terms: nil, context)
        self.rows = rows
        for _ in 0..<2 {
            rows.refresh()
            let outcome = rows.mapper.mapError(
                record, partition: partition, reason: reason, into: &rows.row)
            switch outcome {
            case .row:
                try rows.append()
                return
            case .evolve(let schema):
                rows.propose(schema)
                if let failure = try rows.commitSchema() { throw failure }
            case .stop(let reason):
                throw WriterFailure(.stop, "Error table \(Self.name(context.settings)): \(reason)")
            default: preconditionFailure("an error row has no other outcome")
            }
        }
        throw WriterFailure(.outdated, "The schema of the error table changed.")
    }

    /// Finishes the files of a batch that ends at `positions`.
    func seal(at positions: [LogPosition]) throws {
        guard let owned, let files = try rows?.finish() else { return }
        rows = nil
        var positions = positions
        for (partition, old) in zip(positions.indices, stored)
        where old.offset > positions[partition].offset {
            positions[partition] = old
        }
        positions += stored.dropFirst(positions.count)
        pending = owned.pending(files, offsets: context.offsets(positions, of: topicID))
    }

    /// Commits the sealed batch, if it has rows.
    func commit() throws {
        guard let pending else { return }
        try owned?.commit(pending)
        self.pending = nil
    }

    /// Deletes rows, in a commit of their own.
    func remove(_ rows: [(file: DataFile, position: Int)]) throws {
        guard let owned, let offsets = owned.offsets, !rows.isEmpty else { return }
        let files = try Dictionary(grouping: rows, by: \.file.path).sorted { $0.key < $1.key }.map {
            try owned.table.writeDeletes($1.map(\.position), of: $1[0].file)
        }
        try owned.commit(owned.pending(files, offsets: offsets))
    }

    /// Releases the index once the topic's table has passed all of its records.
    func didCommit(_ positions: [LogPosition]) {
        guard !known.isEmpty, zip(stored, positions).allSatisfy({ $0.offset <= $1.offset }) else {
            return
        }
        known = []
        _ = memory.resize(to: 0)
    }

    /// The offsets below which the table may have records of the topic.
    private var stored: [LogPosition] {
        owned?.offsets.flatMap { $0.topicID == topicID ? $0.positions : nil } ?? []
    }

    private func existing() throws -> OwnedTable {
        if let owned { return owned }
        let created = try OwnedTable.create(
            Self.name(context.settings), schema: KafkaColumns.errorSchema, topic: topicID, context)
        try created.claim()
        owned = created
        return created
    }
}

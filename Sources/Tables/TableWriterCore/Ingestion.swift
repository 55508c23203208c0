import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaWire
import RowConversion

/// Turns records into the batches of an open table, and commits them.
///
/// After an error, it must be discarded unless `isIntact`.
final class Ingestion {
    /// The limits at which a batch is committed before its interval ends, so that a backfill makes
    /// progress and memory stays bounded.
    static let maxFiles = 1000, maxBytes = 1 << 30, maxDeletes = 2_000_000
    /// The bytes of records that are examined for further new fields before the schema changes.
    static let maxStagedBytes = 8 << 20
    /// The table property with `PARTITION:OFFSET` entries, separated by commas. Up to those
    /// offsets, a record that would stop the table is a bad record.
    static let skipKey = "martlet.skip.through"
    /// The bytes of records between two checks of the limits.
    private static let checkBytes = 64 << 10

    private struct Staged {
        let record: Record
        let partition: Int32
        /// The partition's position before the record.
        let previous: LogPosition
    }

    let data: OwnedTable
    /// `nil` if a bad record stops the table.
    let errors: ErrorTable?
    let topicID: KafkaUUID
    /// The positions at which the batch starts.
    private(set) var committed: [LogPosition]
    /// The positions at which the batch ends.
    private(set) var positions: [LogPosition]
    /// Whether the positions may have advanced since the last commit.
    private(set) var hasProgress = false
    /// Whether the batch has reached a limit.
    private(set) var isFull = false
    /// The reason why no record can follow `positions`. The batch can still be committed.
    var halt: WriterFailure?
    /// Whether the batch can still be committed after the last error.
    private(set) var isIntact = true

    private let context: WriterContext
    private let rows: RowSink
    private let memory: MemoryReservation
    private var staged: [Staged] = []
    private var stagedBytes = 0, bytes = 0, checkedBytes = 0
    private var counts: (records: Int64, bad: Int64) = (0, 0)
    private var sealed: OwnedTable.Pending?

    init(
        _ data: OwnedTable, errors: ErrorTable?, topicID: KafkaUUID, start: [LogPosition],
        _ context: WriterContext
    ) {
        self.data = data
        self.errors = errors
        self.topicID = topicID
        self.context = context
        committed = start
        positions = start
        rows = RowSink(data, terms: context.settings.partitioning, context)
        memory = MemoryReservation(.buffers, in: context.memory)
    }

    /// Whether the batch's files are finished, and its commit may have been sent.
    var isSealed: Bool { sealed != nil }
    /// Whether the batch can take records.
    var isOpen: Bool { halt == nil && sealed == nil && data.keys?.isLoaded != false }

    /// Adds the partitions that `extent` has gained, and returns whether there were any.
    func extend(to extent: TopicExtent) -> Bool {
        guard extent.partitions.count > positions.count else { return false }
        committed = extent.extend(committed)
        positions = extent.extend(positions)
        return true
    }

    /// Moves a position over offsets that have no record to read.
    func advance(_ partition: Int32, to position: LogPosition) {
        let index = Int(partition)
        guard positions.indices.contains(index), position.offset > positions[index].offset else {
            return
        }
        positions[index] = position
        hasProgress = true
    }

    /// Adds a record, unless it precedes its partition's position or causes a `halt`.
    func append(_ record: Record, partition: Int32, leaderEpoch: Int32) throws {
        let index = Int(partition)
        let offset = record.offset.rawValue
        guard positions.indices.contains(index), offset >= positions[index].offset else { return }
        let entry = Staged(record: record, partition: partition, previous: positions[index])
        let size = record.headers.reduce(
            128 + (record.key?.count ?? 0) + (record.value?.count ?? 0)
        ) { $0 + 64 + $1.key.utf8.count + ($1.value?.count ?? 0) }
        positions[index] = LogPosition(offset: offset + 1, leaderEpoch: leaderEpoch)
        hasProgress = true
        isIntact = false
        bytes += size
        let outcome = map(entry)
        if case .evolve(let schema) = outcome {
            rows.propose(schema)
            stage(entry, size)
        } else if staged.isEmpty {
            try write(entry, outcome)
            if halt != nil { positions[index] = entry.previous }
        } else {
            stage(entry, size)
            if failure(outcome, entry) != nil { try writeStaged() }
        }
        if bytes - checkedBytes >= Self.checkBytes { try checkLimits() }
        isIntact = true
    }

    /// Commits the schema, the error table and the data, in that order.
    ///
    /// - Returns: the numbers of records and of bad records, or `nil` if the batch was empty.
    func commit() throws -> (records: Int64, bad: Int64)? {
        if sealed == nil { try seal() }
        guard let sealed else { return nil }
        try errors?.commit()
        try data.commit(sealed)
        committed = positions
        errors?.didCommit(committed)
        defer { counts = (0, 0) }
        self.sealed = nil
        hasProgress = false
        isFull = false
        bytes = 0
        checkedBytes = 0
        return counts
    }

    private func seal() throws {
        isIntact = false
        try writeStaged()
        hasProgress = positions != committed
        if hasProgress {
            var files = try rows.finish()
            do {
                try data.keys?.writeDeletes(addingTo: &files)
                try errors?.seal(at: positions)
            } catch {
                data.table.discard(files)
                throw error
            }
            sealed = data.pending(files, offsets: context.offsets(positions, of: topicID))
        }
        _ = memory.resize(to: 0)
        isIntact = true
    }

    private func map(_ entry: Staged) -> RowOutcome {
        rows.refresh()
        let outcome = rows.mapper.map(
            entry.record, partition: entry.partition, schemas: context.schemas, into: &rows.row)
        guard case .stop(let reason) = outcome, isSkipped(entry) else { return outcome }
        return .bad(reason)
    }

    private func isSkipped(_ entry: Staged) -> Bool {
        (data.table.metadata.properties[Self.skipKey] ?? "").split(separator: ",").contains {
            let numbers = $0.split(separator: ":").map { Int64($0) }
            return numbers.count == 2 && numbers[0] == Int64(entry.partition)
                && numbers[1] ?? -1 >= entry.record.offset.rawValue
        }
    }

    private func stage(_ entry: Staged, _ size: Int) {
        staged.append(entry)
        stagedBytes += size
    }

    /// Commits the schema that the staged records need, and writes them with it. One change for
    /// many records keeps a stream of new fields from causing a file and a schema for each.
    private func writeStaged() throws {
        guard !staged.isEmpty else { return }
        let entries = staged
        staged = []
        stagedBytes = 0
        var written = 0
        var earlier = halt
        halt = try rows.commitSchema()
        while halt == nil, written < entries.count {
            try write(entries[written], map(entries[written]))
            if halt == nil { written += 1 }
        }
        for entry in entries[written...].reversed() {
            positions[Int(entry.partition)] = entry.previous
        }
        if halt == nil { swap(&halt, &earlier) }
    }

    /// Writes a mapped record, or sets `halt`.
    private func write(_ entry: Staged, _ outcome: RowOutcome) throws {
        switch outcome {
        case .row: try writeRow(entry, isDelete: false)
        case .delete: try writeRow(entry, isDelete: true)
        case .skip: break
        case .evolve(let schema):
            // Another writer's schema, or a schema ID that the registry has gained since staging.
            rows.propose(schema)
            halt = try rows.commitSchema()
            guard halt == nil else { return }
            let outcome = map(entry)
            guard case .evolve = outcome else { return try write(entry, outcome) }
            throw WriterFailure(.reopen, "The catalog did not keep the schema that it accepted.")
        case .bad(let reason) where errors != nil:
            try errors?.append(entry.record, partition: entry.partition, reason: reason)
            counts.bad += 1
        case .bad, .stop, .wait: halt = failure(outcome, entry)
        }
        if halt == nil { counts.records += 1 }
    }

    private func writeRow(_ entry: Staged, isDelete: Bool) throws {
        guard let keys = data.keys else {
            try rows.append()
            return
        }
        let change: LiveKeys.Change?
        do {
            change = try keys.change(by: entry.record, partition: entry.partition)
        } catch {
            halt = error
            return
        }
        if let change { try keys.apply(change, location: isDelete ? nil : rows.append()) }
    }

    /// Returns the failure if no record may follow one with this outcome.
    private func failure(_ outcome: RowOutcome, _ entry: Staged) -> WriterFailure? {
        var record: String {
            "Offset \(entry.record.offset) of \(context.topic)-\(entry.partition)"
        }
        switch outcome {
        case .stop(let reason):
            return WriterFailure(
                .stop,
                "\(record): \(reason). Or, to treat it as a bad record, set the table "
                    + "property \(Self.skipKey)=\(entry.partition):\(entry.record.offset).")
        case .wait(let reason): return WriterFailure(.reopen, "\(record): \(reason)")
        case .bad(let reason) where errors == nil:
            return WriterFailure(
                .stop,
                "\(record) cannot become a row (\(reason)). Set martlet.table.errors=table to "
                    + "write it to \(ErrorTable.name(context.settings)) and continue.")
        default: return nil
        }
    }

    private func checkLimits() throws {
        checkedBytes = bytes
        let deletes = data.keys?.deleteCount ?? 0
        var held: Int { stagedBytes + rows.memory + (errors?.rows?.memory ?? 0) + deletes * 16 }
        if stagedBytes >= Self.maxStagedBytes { try writeStaged() }
        if memory.isExcessive(held) {
            try writeStaged()
            try rows.release()
            try errors?.rows?.release()
            if memory.isExcessive(held) { isFull = true }
        }
        if rows.fileCount >= Self.maxFiles || bytes >= Self.maxBytes || deletes >= Self.maxDeletes {
            isFull = true
        }
    }
}

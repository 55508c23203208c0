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
    /// The rebuild whose successor `data` is.
    private let rebuild: Rebuild?
    /// The positions at which the batch starts.
    private(set) var committed: [LogPosition]
    /// The positions at which the batch ends, and the table's state there.
    private(set) var positions: [LogPosition]
    private(set) var state: TableState
    /// Whether the table may have changed since the last commit.
    private(set) var hasProgress = false
    /// Whether the batch has reached a limit.
    private(set) var isFull = false
    /// The reason why no record can follow `positions`. The batch can still be committed.
    var halt: WriterFailure?
    /// The change of tables that must follow the batch's commit.
    private(set) var turn: Turn?
    /// Whether the batch can still be committed after the last error.
    private(set) var isIntact = true
    /// The first bad record, and its reason without its values.
    private(set) var firstBadRecord: String?

    private let context: WriterContext
    private let rows: RowSink
    private let memory: MemoryReservation
    private let deleted: DeletedKeys
    private var staged: [Staged] = []
    private var stagedBytes = 0, bytes = 0, checkedBytes = 0
    private var counts: (records: Int64, bad: Int64) = (0, 0)
    /// Whether the batch must be committed even if its positions have not advanced.
    private var isForced = false
    private var sealed: OwnedTable.Pending?

    init(
        _ data: OwnedTable, errors: ErrorTable?, topicID: KafkaUUID, start: [LogPosition],
        state: TableState, rebuild: Rebuild?, _ context: WriterContext
    ) {
        self.data = data
        self.errors = errors
        self.topicID = topicID
        self.state = state
        self.rebuild = rebuild
        self.context = context
        committed = start
        positions = start
        rows = RowSink(data, terms: context.terms, state: state, context)
        memory = MemoryReservation(.buffers, in: context.memory)
        let earlier = state.deletesFrom.map { LogPosition(offset: $0) }
        deleted = DeletedKeys(from: earlier.isEmpty ? start : earlier, memory: context.memory)
    }

    /// Whether readers cannot see the table yet.
    var isSuccessor: Bool { rebuild != nil }
    /// Whether the batch's files are finished, and its commit may have been sent.
    var isSealed: Bool { sealed != nil }
    /// Whether a record has ended the batch.
    var hasEnded: Bool { halt != nil || turn != nil }
    /// Whether the batch can take records.
    var isOpen: Bool { !hasEnded && sealed == nil && data.keys?.isLoaded != false }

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

    /// Adds a record, unless it precedes its partition's position or ends the batch before it.
    func append(_ record: Record, partition: Int32, leaderEpoch: Int32) throws {
        let index = Int(partition)
        let offset = record.offset.rawValue
        guard positions.indices.contains(index), offset >= positions[index].offset else { return }
        let entry = Staged(record: record, partition: partition, previous: positions[index])
        let size = record.approximateSize
        positions[index] = LogPosition(offset: offset + 1, leaderEpoch: leaderEpoch)
        hasProgress = true
        isIntact = false
        bytes += size
        let outcome = map(entry)
        // A change event can depend on all earlier ones, so it is never staged.
        if case .evolve(let schema) = outcome, context.settings.mode != .cdc {
            rows.propose(schema)
            stage(entry, size)
        } else if staged.isEmpty {
            try write(entry, outcome)
            if hasEnded, turn != .publish { positions[index] = entry.previous }
        } else {
            stage(entry, size)
            if failure(outcome, entry) != nil { try writeStaged() }
        }
        if bytes - checkedBytes >= Self.checkBytes { try checkLimits() }
        isIntact = true
    }

    /// Changes the state, and has the next commit store it.
    func update(_ change: (inout TableState) -> Void) {
        change(&state)
        isForced = true
        hasProgress = true
    }

    /// Commits the schema, the error table and the data, in that order.
    ///
    /// - Parameter extent: the topic as it was after the batch's last record was read.
    /// - Returns: the numbers of records and of bad records, or `nil` if the batch was empty.
    func commit(in extent: TopicExtent) throws -> (records: Int64, bad: Int64)? {
        if sealed == nil { try seal(extent) }
        guard let sealed else { return nil }
        try errors?.commit()
        try data.commit(sealed)
        committed = positions
        errors?.didCommit(committed)
        defer { counts = (0, 0) }
        self.sealed = nil
        hasProgress = false
        isForced = false
        isFull = false
        bytes = 0
        checkedBytes = 0
        return counts
    }

    private func seal(_ extent: TopicExtent) throws {
        isIntact = false
        try writeStaged()
        if case .widen? = turn { isForced = true }
        hasProgress = positions != committed || isForced
        if hasProgress {
            var files = try rows.finish()
            do {
                try data.keys?.writeDeletes(addingTo: &files)
                try errors?.seal(at: positions)
            } catch {
                data.table.discard(files)
                throw error
            }
            deleted.advance(to: positions, in: extent)
            state.deletesFrom = deleted.offsets
            if extent.lag(of: positions) == 0 {
                state.isFilling = false
                state.resumedAt = []
            }
            var offsets = context.offsets(positions, of: topicID)
            offsets.state = state
            sealed = data.pending(files, offsets: offsets)
        }
        _ = memory.resize(to: 0)
        isIntact = true
    }

    private func map(_ entry: Staged) -> RowOutcome {
        rows.refresh()
        return rows.mapper.map(
            entry.record, partition: entry.partition, schemas: context.schemas, into: &rows.row)
    }

    /// Returns whether an operator has accepted a reason to stop at a record.
    private func isWaived(_ entry: Staged) -> Bool {
        let index = Int(entry.partition)
        if state.resumedAt.indices.contains(index), state.resumedAt[index] == entry.previous.offset
        {
            return true
        }
        return data.table.metadata.properties[Self.skipKey]?.split(separator: ",").contains {
            let numbers = $0.split(separator: ":").map { Int64($0) }
            return numbers.count == 2 && numbers[0] == Int64(entry.partition)
                && numbers[1] ?? -1 >= entry.record.offset.rawValue
        } ?? false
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
        while !hasEnded, written < entries.count {
            try write(entries[written], map(entries[written]))
            if !hasEnded { written += 1 }
        }
        for entry in entries[written...].reversed() {
            positions[Int(entry.partition)] = entry.previous
        }
        if halt == nil { swap(&halt, &earlier) }
    }

    // MARK: Writing

    /// Writes a mapped record, or ends the batch.
    private func write(_ entry: Staged, _ outcome: RowOutcome) throws {
        guard context.settings.mode == .cdc else { return try apply(entry, outcome) }
        let event = CaptureEvent(
            record: entry.record, partition: entry.partition,
            outcome: withoutValues(outcome, entry),
            topic: context.topic, isOrdered: positions.count == 1,
            isWaived: rows.mapper.keys.form != state.capture.keyForm && isWaived(entry))
        switch state.capture.judge(event, rows.mapper) {
        case .apply: return try apply(entry, outcome)
        case .stop(let reason): return try apply(entry, .inapplicable(reason))
        case .skip: break
        case .conform(let schema):
            rows.propose(schema)
            halt = try rows.commitSchema()
        case .truncate: removeRows(before: nil, at: entry.record.timestamp)
        case .turn(let next):
            turn = next
            if next == .publish { state.replacedMs = state.capture.copiedMs }
        }
        if !hasEnded { counts.records += 1 }
    }

    private func apply(_ entry: Staged, _ outcome: RowOutcome) throws {
        switch outcome {
        case .row: try writeRow(entry, isDelete: false)
        case .delete:
            try writeRow(entry, isDelete: true)
            rebuild?.badRecords.noteDelete(entry.record, partition: entry.partition)
        case .skip, .truncate, .marker: break
        case .widen(let ids): turn = .widen(ids)
        case .evolve(let schema):
            rows.propose(schema)
            halt = try rows.commitSchema()
            guard halt == nil else { return }
            let outcome = map(entry)
            guard case .evolve = outcome else { return try write(entry, outcome) }
            throw WriterFailure(.reopen, "The catalog did not keep the schema that it accepted.")
        case .bad(let reason) where errors != nil: try writeError(entry, reason, outcome)
        case .stop(let reason) where errors != nil && isWaived(entry),
            .inapplicable(let reason) where errors != nil && isWaived(entry):
            try writeError(entry, reason, outcome)
        case .bad, .stop, .inapplicable, .wait: halt = failure(outcome, entry)
        }
        if !hasEnded { counts.records += 1 }
    }

    private func writeError(_ entry: Staged, _ reason: String, _ outcome: RowOutcome) throws {
        try errors?.append(entry.record, partition: entry.partition, reason: reason)
        counts.bad += 1
        rebuild?.badRecords.add(entry.record, partition: entry.partition)
        guard firstBadRecord == nil else { return }
        var shown = reason
        if case .bad(let hidden) = withoutValues(outcome, entry) { shown = hidden }
        firstBadRecord = "\(name(of: entry)) cannot become a row: \(shown)"
    }

    /// Returns an outcome whose reason can be shown to users who may not read the topic.
    private func withoutValues(_ outcome: RowOutcome, _ entry: Staged) -> RowOutcome {
        guard case .bad = outcome, !rows.mapper.hidesValues else { return outcome }
        rows.mapper.hidesValues = true
        defer { rows.mapper.hidesValues = false }
        let hidden = map(entry)
        guard case .bad = hidden else { return .bad("its schema is not registered") }
        return hidden
    }

    private func writeRow(_ entry: Staged, isDelete: Bool) throws {
        if let keys = data.keys {
            guard let change = change(by: entry, isDelete: isDelete, keys) else { return }
            try keys.apply(change, location: isDelete ? nil : rows.append())
        } else {
            try rows.append()
        }
        guard !isDelete, let field = rows.mapper.overflowingField else { return }
        state.overflowRows += 1
        state.overflowField = String(field.prefix(100))
    }

    /// Returns the change of a record's key; nil if a later record has preceded it, or if it ends
    /// the batch.
    private func change(by entry: Staged, isDelete: Bool, _ keys: LiveKeys) -> LiveKeys.Change? {
        if let rules = rows.mapper.keys.neededRules {
            update { $0.keyRules = rules }
            turn = .reindex
            return nil
        }
        do {
            let change = try keys.change(
                by: entry.record, identity: rows.mapper.keys.identity, partition: entry.partition)
            guard positions.count > 1 else { return change }
            guard let change, change.old != nil || !deleted.hides(change.new, of: change.hash)
            else {
                state.hasMovedKeys = true
                return nil
            }
            if change.old?.hasPartition(of: change.new) == false { state.hasMovedKeys = true }
            if isDelete { try deleted.add(change.new, of: change.hash) }
            return change
        } catch {
            halt = error
            return nil
        }
    }

    /// Deletes the rows of the records before a timestamp, or all rows, for a record at `time`.
    func removeRows(before cutoff: Int64?, at time: Int64) {
        data.keys?.removeRows(before: cutoff)
        update { $0.replacedMs = time }
    }

    private func name(of entry: Staged) -> String {
        "Offset \(entry.record.offset) of \(context.topic)-\(entry.partition)"
    }

    /// Returns the failure if no record may follow one with this outcome.
    private func failure(_ outcome: RowOutcome, _ entry: Staged) -> WriterFailure? {
        var skipping: String {
            "To continue without that record, run \(Remedy.resume(context.topic)), or set the table "
                + "property \(Self.skipKey)=\(entry.partition):\(entry.record.offset)."
        }
        switch outcome {
        case .stop(let reason) where !isWaived(entry):
            return WriterFailure(.stop, "\(name(of: entry)): \(reason). \(skipping)")
        case .inapplicable(let reason) where !isWaived(entry):
            return WriterFailure(
                .stop,
                "\(name(of: entry)): \(reason). Run \(Remedy.rebuild(context.topic)) to copy the "
                    + "database table again. \(skipping)")
        case .wait(let reason): return WriterFailure(.reopen, "\(name(of: entry)): \(reason)")
        case .bad(let reason) where errors == nil, .stop(let reason) where errors == nil,
            .inapplicable(let reason) where errors == nil:
            return WriterFailure(
                .stop,
                "\(name(of: entry)) cannot become a row (\(reason)). Set martlet.table.errors=table "
                    + "to write it to \(ErrorTable.name(context.settings)) and continue.")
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

    // MARK: Records that the table has passed

    private func outcome(ofPassed record: Record, _ partition: Int32) throws -> RowOutcome {
        let outcome = map(Staged(record: record, partition: partition, previous: .none))
        if case .wait(let reason) = outcome { throw WriterFailure(.reopen, reason) }
        return outcome
    }

    /// Adds a record to the deleted keys if it is a delete.
    func recall(_ record: Record, partition: Int32) throws {
        guard record.value == nil || context.settings.mode == .cdc,
            try outcome(ofPassed: record, partition) == .delete, let keys = data.keys,
            let change = try keys.change(
                by: record, identity: rows.mapper.keys.identity, partition: partition)
        else { return }
        try deleted.add(change.new, of: change.hash)
    }

    /// Returns the bytes by which a record's key is compared.
    func identity(of record: Record) throws -> [UInt8] {
        try data.keys?.identity(of: record.key ?? [], record.headers) ?? record.key ?? []
    }

    /// Returns whether a record is now a row, a delete, or without effect.
    func canWrite(_ record: Record, partition: Int32) throws -> Bool {
        switch try outcome(ofPassed: record, partition) {
        case .row, .delete, .skip, .evolve, .widen: true
        case .truncate, .marker, .bad, .stop, .inapplicable, .wait: false
        }
    }

    /// Writes a record for which `canWrite` holds. Returns false if a `turn` must precede it.
    func replay(_ record: Record, partition: Int32) throws -> Bool {
        let entry = Staged(record: record, partition: partition, previous: .none)
        var outcome = map(entry)
        if case .evolve(let schema) = outcome {
            rows.propose(schema)
            if let failure = try rows.commitSchema() { throw failure }
            outcome = map(entry)
        }
        try apply(entry, outcome)
        if let halt { throw halt }
        update { _ in }
        return turn == nil
    }
}

extension LogPosition {
    fileprivate static let none = LogPosition(offset: -1)
}

import Iceberg
import KafkaText
import MartletParquet

/// Runs a `CompactionPlan` in steps, between which other commits may change the table.
final class Compaction {
    /// The work of one step, in cells. Copying them takes about 50 ms.
    private static let stepCost = 400_000
    /// The work of opening a file, in cells.
    private static let fileCost = stepCost / 64

    /// The data file that is being read; nil once all new files are written.
    private(set) var currentPath: String?
    private let table: OpenTable
    private let encoding: FileEncoding
    private var remaining: ArraySlice<CompactionPlan.Job>
    private var rewrites: [(inputs: [LiveFile], move: FileMove)] = []
    private var merges: [(file: DataFile, inputs: [DataFile], output: DataFile?)] = []
    private var move = FileMove()
    private var input: LiveRows?
    private var output: OutputFile?
    /// Whether a commit of the new files has been sent, and so may still succeed.
    private var wasSent = false

    /// Prepares the jobs. New files have the table's current schema.
    init(_ jobs: [CompactionPlan.Job], table: OpenTable) throws(DataError) {
        self.table = table
        remaining = jobs[...]
        encoding = try FileEncoding(table.metadata.schema, table: table, maxGroupSize: 32 << 20)
    }

    /// Deletes the new files, unless a commit may have named them. The compaction ends with that.
    func discard() {
        guard !wasSent else { return }
        table.discard(rewrites.compactMap(\.move.target) + merges.compactMap(\.output))
    }

    /// Whether all new files are written.
    var isWritten: Bool { remaining.isEmpty }

    /// Does a bounded part of the reading and writing.
    func advance() throws {
        var budget = Self.stepCost
        while budget > 0, let job = remaining.first {
            switch job {
            case .rewrite(let files): try rewrite(files, budget: &budget)
            case .mergeDeletes(let live, let deletes):
                currentPath = live.file.path
                let positions = try table.positions(in: deletes, of: live.file)
                merges.append((live.file, deletes, try write(positions, of: live.file)))
                budget -= (deletes.count + 1) * Self.fileCost + 4 * positions.count
                remaining.removeFirst()
            }
        }
        if isWritten { currentPath = nil }
    }

    /// Commits the result on top of the table's latest known metadata. Rows that were deleted
    /// since the plan was made are deleted from the new files by the same commit.
    ///
    /// - Throws: `StaleChange` if an input is no longer live. After a conflict, reload the table
    ///   and call this again.
    func commit() throws -> MaintenanceStep {
        let files = try SnapshotFiles(of: table.metadata.currentSnapshot, in: table)
        var added = [DataFile]()
        var removed = files.dangling
        for (inputs, move) in rewrites {
            var lateDeletes: [Int] = []
            for (index, input) in inputs.enumerated() {
                let (live, newer) = try Self.find(input.file, with: input.deletes, in: files)
                removed += [live.file] + live.ownDeletes
                lateDeletes += try table.positions(in: newer, of: live.file)
                    .compactMap { move.position(of: $0, inSource: index) }
            }
            if let target = move.target {
                added += try [target, write(lateDeletes, of: target)].compactMap { $0 }
            }
        }
        for (file, inputs, output) in merges {
            _ = try Self.find(file, with: inputs, in: files)
            removed += inputs
            if let output { added.append(output) }
        }
        guard !removed.isEmpty else { return MaintenanceStep() }
        let pending = PendingSnapshot(table, adding: added, replacing: removed)
        let commit = try pending.prepare()
        wasSent = true
        try table.commit(commit)
        return MaintenanceStep(
            snapshot: table.metadata.snapshot(id: pending.id), moves: rewrites.map(\.move))
    }

    /// Opens the next input of a job, copies some of its rows, or finishes the job.
    private func rewrite(_ files: [LiveFile], budget: inout Int) throws {
        var row = ParquetRow()
        while budget > 0, input != nil {
            if try input?.next(into: &row) == nil { input = nil } else { try output?.append(row) }
            budget -= row.cells.count + row.bytes.count / 32 + 1
        }
        guard input == nil else { return }
        if let live = files.dropFirst(move.sources.count).first {
            currentPath = live.file.path
            let rows = try LiveRows(live, as: encoding.layout, in: table)
            move.add(live.file, deleted: rows.deleted)
            input = rows
            output =
                output
                ?? OutputFile(
                    table, encoding, specID: live.file.specID, partition: live.file.partition)
            budget -= (1 + live.deletes.count) * Self.fileCost + 2 * rows.deleted.count
        } else {
            if let output, output.rowCount > 0 { move.target = try output.finish() }
            rewrites.append((files, move))
            move = FileMove()
            output = nil
            budget -= Self.fileCost
            remaining.removeFirst()
        }
    }

    private func write(_ positions: [Int], of file: DataFile) throws -> DataFile? {
        positions.isEmpty ? nil : try table.writeDeletes(positions, of: file)
    }

    /// Returns an input as it is now, and its delete files other than `deletes`. Those must still
    /// apply: after a rollback, the rows that they removed are live again.
    private static func find(
        _ file: DataFile, with deletes: [DataFile], in files: SnapshotFiles
    ) throws(StaleChange) -> (LiveFile, newer: [DataFile]) {
        let known = UTF8Set(deletes.map(\.path))
        guard let live = files[file.path], known.isSubset(of: UTF8Set(live.deletes.map(\.path)))
        else { throw StaleChange(description: "Another commit has replaced \(file.path).") }
        return (live, live.deletes.filter { !known.contains($0.path) })
    }
}

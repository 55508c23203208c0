import Iceberg
import IcebergOperations
import KafkaRecords
import KafkaText
import MartletParquet
import RowConversion

/// The location of each key's row in one snapshot of an `upsert` or `cdc` table, with the changes
/// of the current batch.
///
/// It is a cache. It follows the writer's own commits and compactions, and is rebuilt from the
/// table after any other snapshot or a dropped batch.
final class LiveKeys: Chore {
    /// A record that changes its key's row.
    struct Change {
        let hash: KeyIndex.Hash
        let old: KeyIndex.Row?
        let new: KeyIndex.Row
    }

    private struct File {
        /// `nil` until the batch that writes it is finished.
        var file: DataFile?
        /// The positions that the batch deletes.
        var deleted: [Int] = []
    }

    /// The snapshot that the index reflects.
    private(set) var snapshotID: Int64?
    /// Whether the batch has changed the index.
    private(set) var isDirty = false
    /// The number of rows that the batch deletes.
    private(set) var deleteCount = 0
    /// Whether the batch deletes rows of committed files, which compaction must not move then.
    private(set) var holdsPositions = false

    private let table: OpenTable
    private let columns: KafkaColumnScan
    private let topic: String
    private let schemas: any SchemaLookup
    /// Nil if keys are only bytes.
    private var decoder: RecordKeys?
    private var index: KeyIndex
    /// The data files by number. Number 0 is not used.
    private var files = [File()]
    private var freeNumbers: [UInt32] = []
    /// The numbers of the batch's files.
    private var batch: [UInt32] = []
    /// The files that are still to be read, newest first.
    private var unread: [LiveFile]
    private var reading: (rows: LiveRows, file: UInt32)?

    /// Starts to build the index of the table's current snapshot; `step` continues.
    init(_ table: OpenTable, rules: KeyRules, _ context: WriterContext) throws {
        self.table = table
        snapshotID = table.metadata.currentSnapshot?.id
        unread = try table.liveFiles().reversed()
        columns = try KafkaColumnScan(
            table, identifier: KafkaColumns.key, type: .binary, withHeaders: rules.header != nil)
        topic = context.topic
        schemas = context.schemas
        if !context.settings.isRaw {
            decoder = RecordKeys(isChange: context.settings.mode == .cdc, rules: rules)
        }
        index = KeyIndex(seed: context.environment.random(), memory: context.memory)
    }

    /// Whether the index is complete.
    var isLoaded: Bool { unread.isEmpty && reading == nil }

    /// Reads the next rows into the index. After an error, the index must be discarded.
    ///
    /// Rows without a key are from other engines and stay untouched, as does the older of two rows
    /// with one key.
    func step() throws -> Bool {
        var row = ParquetRow()
        for _ in 0..<Self.rowsPerStep {
            if reading == nil {
                guard let file = unread.popLast() else { return true }
                reading = (try LiveRows(file, as: columns.layout, in: table), number(file.file))
            }
            guard let position = try reading?.rows.next(into: &row), let file = reading?.file else {
                reading = nil
                continue
            }
            guard let key = row.cell(of: columns.identifier) else { continue }
            let source = columns.source(of: row)
            var entry = KeyIndex.Row(partition: source.partition, timestamp: source.timestamp)
            entry.file = file
            entry.position = try Self.narrow(position)
            let headers = columns.headers.map { RecordColumns.headers(row.value(of: $0)) } ?? []
            let decoded = try identity(of: row.bytes[key.range], headers)
            let hash = index.hash(decoded ?? row.bytes, decoded?.indices ?? key.range)
            try index.reserve(hash)
            index.set(entry, for: hash)
        }
        return isLoaded
    }

    /// Returns the bytes by which a key is compared; nil if those are its own.
    func identity(of key: some Collection<UInt8>, _ headers: [RecordHeader]) throws -> [UInt8]? {
        let header = headers.lastValue(named: SchemaID.keyHeader)
        guard decoder?.mayHaveFields(key, hasHeader: header != nil) == true else { return nil }
        switch decoder?.read(Array(key), header: header, schemas: schemas) {
        case .wait(let reason)?:
            throw WriterFailure(.reopen, "Cannot decode the keys of the table: \(reason)")
        case .unknown(let reason)? where !isLoaded:
            throw WriterFailure(
                .stop,
                "The table has a key with \(reason). Without its schema, changes of that key would "
                    + "miss its row. Import the schema with that ID, or run "
                    + "\(Remedy.rebuild(topic))."
            )
        default: break
        }
        return decoder?.identity.isEmpty == false ? decoder?.identity : nil
    }

    /// Returns the number of rows whose records are from before a timestamp.
    func count(before cutoff: Int64) -> Int { index.count { $0.timestamp < cutoff } }

    /// Deletes the rows whose records are from before a timestamp, or all rows.
    func removeRows(before cutoff: Int64?) {
        var removed: [KeyIndex.Row] = []
        index.removeRows { row in
            guard row.timestamp < cutoff ?? .max else { return false }
            removed.append(row)
            return true
        }
        removed.forEach(delete)
    }

    private func delete(_ row: KeyIndex.Row) {
        isDirty = true
        files[Int(row.file)].deleted.append(Int(row.position))
        deleteCount += 1
        if !holdsPositions, files[Int(row.file)].file != nil { holdsPositions = true }
    }

    /// Returns the change that a record causes, or `nil` if its key's row is from a newer record.
    ///
    /// - Parameter identity: the record's `RecordKeys.identity`.
    /// - Throws: `WriterFailure` if a new key exceeds the memory for indexes.
    func change(by record: Record, identity: [UInt8], partition: Int32) throws(WriterFailure)
        -> Change?
    {
        let key = identity.isEmpty ? record.key ?? [] : identity
        let hash = index.hash(key, key.indices)
        let new = KeyIndex.Row(partition: partition, timestamp: record.timestamp)
        guard let old = index.row(hash) else {
            try index.reserve(hash)
            return Change(hash: hash, old: nil, new: new)
        }
        return new.replaces(old) ? Change(hash: hash, old: old, new: new) : nil
    }

    /// Deletes the key's old row, and records its new one in the batch's files, if there is one.
    func apply(_ change: Change, location: RowLocation?) throws {
        guard change.old != nil || location != nil else { return }
        isDirty = true
        if let old = change.old { delete(old) }
        guard let location else { return index.remove(change.hash) }
        while batch.count <= location.file { batch.append(number(nil)) }
        var row = change.new
        row.file = batch[location.file]
        row.position = try Self.narrow(location.position)
        index.set(row, for: change.hash)
    }

    /// Writes the position deletes of the batch, and appends them to its data files.
    func writeDeletes(addingTo written: inout [DataFile]) throws {
        for (number, file) in zip(batch, written) { files[Int(number)].file = Self.bare(file) }
        batch = []
        for number in files.indices where !files[number].deleted.isEmpty {
            guard let file = files[number].file else {
                preconditionFailure("a row was deleted from a file that was never finished")
            }
            written.append(try table.writeDeletes(files[number].deleted, of: file))
            files[number].deleted = []
        }
    }

    /// Records that the batch has become the snapshot `id`.
    func didCommit(_ id: Int64) {
        snapshotID = id
        isDirty = false
        deleteCount = 0
        holdsPositions = false
    }

    /// Follows a snapshot of the writer's maintenance. If that is impossible, `snapshotID` stays
    /// behind the table, which causes a rebuild.
    func follow(_ snapshot: IcebergSnapshot, moves: [FileMove]) {
        guard snapshot.parentID == snapshotID, moves.isEmpty || !holdsPositions else { return }
        if moves.isEmpty || move(moves) { snapshotID = snapshot.id }
    }

    /// Returns whether every row of the replaced files has a new position.
    private func move(_ moves: [FileMove]) -> Bool {
        var byPath: [UTF8Key: (move: Int, source: Int)] = [:]
        for (move, entry) in moves.enumerated() {
            for (source, path) in entry.sources.enumerated() {
                byPath[UTF8Key(path)] = (move, source)
            }
        }
        let targets = moves.map { $0.target.map { number(Self.bare($0)) } }
        let origins = files.map { $0.file.flatMap { byPath[UTF8Key($0.path)] } }
        var isComplete = true
        index.updateRows { row in
            guard let (move, source) = origins[Int(row.file)] else { return }
            guard let target = targets[move],
                let new = moves[move].position(of: Int(row.position), inSource: source),
                let position = UInt32(exactly: new)
            else {
                isComplete = false
                return
            }
            row.file = target
            row.position = position
        }
        for number in origins.indices where origins[number] != nil {
            files[number] = File()
            freeNumbers.append(UInt32(number))
        }
        return isComplete
    }

    private func number(_ file: DataFile?) -> UInt32 {
        if freeNumbers.isEmpty {
            freeNumbers.append(UInt32(files.count))
            files.append(File())
        }
        let number = freeNumbers.removeLast()
        files[Int(number)].file = file
        return number
    }

    /// Returns the file without its statistics, which take far more memory than the rest.
    private static func bare(_ file: DataFile) -> DataFile {
        DataFile(
            path: file.path, specID: file.specID, partition: file.partition,
            recordCount: file.recordCount, size: file.size)
    }

    private static func narrow(_ position: Int) throws(WriterFailure) -> UInt32 {
        guard let narrow = UInt32(exactly: position) else {
            throw WriterFailure(
                .stop,
                "A data file has more than \(UInt32.max) rows, which upserts do not support. "
                    + "Rewrite the table with smaller files.")
        }
        return narrow
    }
}

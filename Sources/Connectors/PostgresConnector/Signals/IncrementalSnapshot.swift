import ConnectCore
import ConnectWorkerCore
import KafkaText
import Logging
import MartletConnect
import PostgresWire

/// Reads tables in chunks while their changes continue to stream.
///
/// Each chunk is read between two watermarks that the connector writes to the signal table. Rows
/// whose keys appear in the WAL between the watermarks are newer there, so they are dropped from
/// the chunk. The rest are emitted at the position of the closing watermark, as if they had been
/// read then.
///
/// - idle: there are no tables to read, or the snapshot is paused
/// - reading: `run` is set, and its opening watermark has not been seen yet
/// - open: changed keys are tracked until the closing watermark
///
/// Source: Andreakis and Papapanagiotou, "DBLog: A Watermark Based Change-Data-Capture Framework".
struct IncrementalSnapshot {
    private let settings: PostgresSourceSettings
    private let log: Logger
    private let reader: ChunkReader
    private(set) var progress: SnapshotProgress
    private var run: ChunkRun?
    /// The most recently started run, even if abandoned, because it may still be using the reader.
    private var lastRun: ChunkRun?
    private var isPaused = false
    /// The changes streamed since the chunk's opening watermark; nil outside the watermark window.
    private var changes: ChangesInWindow?
    private var recent = RecentTransactions()

    /// - Parameter stored: the offset from which to resume.
    init(
        _ settings: PostgresSourceSettings, signals: TableName, after stored: ConnectMap?,
        _ log: Logger
    ) {
        self.settings = settings
        self.log = log
        reader = ChunkReader(settings, signals: signals)
        progress = stored.flatMap { SnapshotProgress($0) } ?? SnapshotProgress()
        readNext()
    }

    private mutating func readNext() {
        changes = nil
        run = nil
        guard !isPaused, !progress.tables.isEmpty else { return }
        run = ChunkRun(reader, progress, after: lastRun)
        lastRun = run
    }

    /// Aborts the snapshot if its watermarks cannot be written, because they would never appear in
    /// the WAL.
    ///
    /// - Throws: `PostgresError` if the connection was lost, which also affects the replication
    ///   connection.
    mutating func checkRun() throws {
        guard let error = run?.failure else { return }
        if let error = error as? PostgresError, error.code == nil || error.isRetriable {
            throw error
        }
        log.error(
            """
            aborted the incremental snapshot because its watermarks cannot be written to the \
            signal table: \(error)
            """
        )
        progress = SnapshotProgress()
        readNext()
    }

    // MARK: Signals

    /// Handles a row inserted into the signal table.
    ///
    /// - Returns: a chunk's records if the row is its closing watermark.
    mutating func take(
        _ row: RowText, at position: LogPosition, _ records: ChangeRecords,
        _ control: PostgresConnection
    ) async throws -> [SourceRecord] {
        guard row.count >= 3, let id = row[0].string, let type = row[1].string else {
            log.warning(
                "ignoring a signal: the signal table must have the columns id, type and data")
            return []
        }
        let signal: Signal
        do throws(DataError) { signal = try Signal(type: type, data: row[2].string) } catch {
            log.warning("ignoring the signal '\(id)': \(error)")
            return []
        }
        switch signal {
        case .opens: open(id)
        case .closes: return try await close(id, at: position, records)
        case .execute(let tables, let conditions):
            try await add(tables, conditions, signal: id, control)
        case .stop(let tables): stop(tables)
        case .pause:
            log.info("paused the incremental snapshot")
            isPaused = true
        case .resume:
            log.info("resumed the incremental snapshot")
            isPaused = false
            if run == nil { readNext() }
        case .log(let message):
            let place = String(decoding: PlainJSON.bytes(.map(position.offset)), as: UTF8.self)
            log.info("\(message.replacing("{}", with: place, maxReplacements: 1))")
        }
        return []
    }

    /// Handles a row deleted from the signal table, which is the closing watermark with
    /// `insert_delete`.
    mutating func takeDeleted(
        _ row: RowText, at position: LogPosition, _ records: ChangeRecords
    ) async throws -> [SourceRecord] {
        guard settings.watermarks == .insertDelete, row.count > 0, let id = row[0].string else {
            return []
        }
        return try await close(id, at: position, records)
    }

    private mutating func add(
        _ patterns: [String], _ conditions: [Signal.Condition], signal: String,
        _ control: PostgresConnection
    ) async throws {
        let captured = try await settings.coverage(control).captured
        var tables: [TableName] = []
        for pattern in patterns {
            let exact = captured.filter { $0.description.hasSameBytes(as: pattern) }
            let found =
                exact.isEmpty ? captured.filter { $0.description.matches(pattern) } : exact
            if found.isEmpty {
                log.warning(
                    "the signal '\(signal)' names \(pattern), which matches no captured table")
            }
            tables += found.filter { !tables.contains($0) }
        }
        guard !tables.isEmpty else { return }
        let isIdle = progress.tables.isEmpty
        progress.add(
            tables.map { table in
                let condition = conditions.first { table.description.matches($0.tables) }
                return .init(name: table, filter: condition?.filter, signal: signal)
            }, signal: signal)
        log.info("starting an incremental snapshot of \(tables.map(\.description))")
        if isIdle { readNext() }
    }

    private mutating func stop(_ patterns: [String]) {
        let current = progress.tables.first
        progress.remove { table in
            patterns.isEmpty
                || patterns.contains {
                    table.description.hasSameBytes(as: $0) || table.description.matches($0)
                }
        }
        log.info(
            """
            the incremental snapshot continues with the tables \
            \(progress.tables.map(\.name.description))
            """
        )
        // Abandon the chunk in progress; its watermarks will be ignored.
        if progress.tables.first != current { readNext() }
    }

    // MARK: Windows

    /// Records a transaction that starts in the WAL stream.
    mutating func note(transaction: UInt32) { recent.add(transaction) }

    /// Records the keys of the changes streamed between a chunk's watermarks, so that the chunk's
    /// older rows with those keys are dropped.
    mutating func note(_ records: [ConnectRecord], of table: TableName) {
        guard changes != nil, table == progress.tables.first?.name else { return }
        for record in records {
            if let key = record.key.value.struct { changes?.keys.insert(key.values) }
        }
    }

    /// Records that a table was truncated.
    mutating func recordTruncation(_ table: TableName) {
        if table == progress.tables.first?.name { changes?.hasAll = true }
    }

    private mutating func open(_ id: String) {
        guard let run, id == run.id + "-open" else { return }
        changes = ChangesInWindow(before: recent)
    }

    private mutating func close(
        _ id: String, at position: LogPosition, _ records: ChangeRecords
    ) async throws -> [SourceRecord] {
        guard let run, let changes, id.hasPrefix(run.id) else { return [] }
        guard let table = progress.tables.first else { return [] }
        let chunk: SnapshotChunk
        switch try await run.chunk() {
        case .success(let found): chunk = found
        case .failure(let error):
            log.error("the incremental snapshot is skipping the table \(table.name): \(error)")
            progress.finishTable()
            readNext()
            return []
        }
        if let visible = chunk.visible, !changes.before.areAll(in: visible) {
            // A commit was in the WAL before it was visible, so the chunk may have stale rows. Read
            // it again.
            readNext()
            return []
        }
        defer { readNext() }
        return send(chunk, without: changes, at: position, records)
    }

    /// Converts a chunk's rows to records. Each record's offset includes the remaining snapshot
    /// work.
    private mutating func send(
        _ chunk: SnapshotChunk, without changes: ChangesInWindow, at position: LogPosition,
        _ records: ChangeRecords
    ) -> [SourceRecord] {
        let rows = chunk.rows.filter { row in
            guard let key = row.values.key.value.struct else { return true }
            return !changes.hasAll && !changes.keys.contains(key.values)
        }
        progress.maximumKey = chunk.maximumKey
        let place = position.offset.entries
        var instant = position
        (instant.time, instant.transaction) = (WallClock.microseconds, nil)
        let source = records.source(instant, chunk.format.table, snapshot: "incremental")
        var found: [SourceRecord] = []
        found.reserveCapacity(rows.count)
        for (index, row) in rows.enumerated() {
            progress.lastKey = row.key
            if index == rows.count - 1 { finish(chunk) }
            found.append(
                SourceRecord(
                    records.change("r", chunk.format, before: nil, after: row.values, source),
                    sourcePartition: records.partition,
                    sourceOffset: ConnectMap(uniqueEntries: place + progress.entries)))
        }
        if rows.isEmpty { finish(chunk) }
        return found
    }

    private mutating func finish(_ chunk: SnapshotChunk) {
        progress.lastKey = chunk.rows.last?.key ?? progress.lastKey
        guard chunk.isLast else { return }
        log.info("the incremental snapshot has finished the table \(chunk.format.table)")
        progress.finishTable()
        if progress.tables.isEmpty { log.info("the incremental snapshot is complete") }
    }
}

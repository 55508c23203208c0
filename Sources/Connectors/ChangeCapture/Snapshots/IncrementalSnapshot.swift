import ConnectCore
import KafkaText
import Logging

/// Reads tables in chunks while their changes continue to stream.
///
/// Each chunk is read between two watermarks that the connector writes to the signal table. Rows
/// whose keys appear in the log between the watermarks are newer there, so they are dropped from
/// the chunk. The rest are emitted at the position of the closing watermark, as if they had been
/// read then.
///
/// - idle: there are no tables to read, or the snapshot is paused
/// - reading: `run` is set, and its opening watermark has not been seen yet
/// - open: changed keys are tracked until the closing watermark
///
/// Source: Andreakis and Papapanagiotou, "DBLog: A Watermark Based Change-Data-Capture Framework".
package struct IncrementalSnapshot {
    /// The point in the log at which a signal arrives.
    package struct Position {
        let offset: ConnectMap
        let source: (TableName) -> ConnectValue

        /// - Parameters:
        ///   - offset: the source offset, without the snapshot's progress.
        ///   - source: returns the `source` field for rows of a table that are emitted here.
        package init(offset: ConnectMap, source: @escaping (TableName) -> ConnectValue) {
            self.offset = offset
            self.source = source
        }
    }

    /// The remaining work. Append its entries to the offset of every streamed record.
    package private(set) var progress: SnapshotProgress
    private let records: ChangeRecords
    private let source: any ChunkSource
    private let log: Logger
    private var run: ChunkRun?
    /// The most recently started run, even if abandoned, because it may still be using the source.
    private var lastRun: ChunkRun?
    private var isPaused = false
    /// The changes streamed since the chunk's opening watermark; nil outside the watermark window.
    private var changes: ChangesInWindow?
    private var recent = RecentTransactions()

    /// Resumes the snapshot in the stored offset, if there is one.
    package init(
        _ records: ChangeRecords, _ source: any ChunkSource, after stored: ConnectMap?,
        _ log: Logger
    ) {
        self.records = records
        self.source = source
        self.log = log
        progress = stored.flatMap { SnapshotProgress($0) } ?? SnapshotProgress()
        readNext()
    }

    private mutating func readNext() {
        changes = nil
        run = nil
        guard !isPaused, let table = progress.tables.first else { return }
        run = ChunkRun(table, progress, from: source, records.settings.watermarks, after: lastRun)
        lastRun = run
    }

    /// Aborts the snapshot if its watermarks cannot be written, because they would never appear in
    /// the log.
    ///
    /// - Throws: the source's error if it is transient, so that the task restarts.
    package mutating func checkRun() throws {
        guard let error = run?.failure else { return }
        if source.isTransient(error) { throw error }
        log.error(
            """
            aborted the incremental snapshot because its watermarks cannot be written to the \
            signal table: \(error)
            """
        )
        progress.remove { _ in true }
        readNext()
    }

    // MARK: Signals

    /// Handles a row inserted into the signal table.
    ///
    /// - Parameter capturedTables: returns the tables that a signal may name.
    /// - Returns: a chunk's records if the row is its closing watermark.
    package mutating func take(
        id: String, type: String, data: String?, at position: Position,
        capturedTables: () async throws -> [TableName]
    ) async throws -> [SourceRecord] {
        let signal: Signal
        do throws(DataError) { signal = try Signal(type: type, data: data) } catch {
            log.warning("ignoring the signal '\(id)': \(error)")
            return []
        }
        switch signal {
        case .opens: open(id)
        case .closes: return try await close(id, at: position)
        case .execute(let patterns, let conditions, let surrogateKey):
            let tables = select(patterns, from: try await capturedTables(), signal: id)
            add(requests(tables, conditions, surrogateKey, signal: id), signal: id)
        case .block where !records.settings.dialect.hasReadOnlySnapshots:
            log.warning(
                "ignoring the signal '\(id)': blocking snapshots are not supported; use incremental"
            )
        case .block(let patterns, let conditions):
            let tables = select(patterns, from: try await capturedTables(), signal: id)
            progress.blocking += requests(tables, conditions, nil, signal: id)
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
    package mutating func takeDeleted(id: String, at position: Position) async throws
        -> [SourceRecord]
    {
        guard records.settings.watermarks == .insertDelete else { return [] }
        return try await close(id, at: position)
    }

    private func select(_ patterns: [NamePattern], from captured: [TableName], signal: String)
        -> [TableName]
    {
        var tables: [TableName] = []
        for pattern in patterns {
            let exact = captured.filter(pattern.isName)
            let found = exact.isEmpty ? captured.filter(pattern.names) : exact
            if found.isEmpty {
                log.warning(
                    "the signal '\(signal)' names \(pattern.text), which matches no captured table")
            }
            tables += found.filter { !tables.contains($0) }
        }
        return tables
    }

    private func requests(
        _ tables: [TableName], _ conditions: [Signal.Condition], _ surrogateKey: String?,
        signal: String
    ) -> [SnapshotProgress.Table] {
        tables.map { table in
            let condition = conditions.first { $0.tables.names(table) }
            return .init(
                name: table, filter: condition?.filter, surrogateKey: surrogateKey, signal: signal)
        }
    }

    /// Removes the first `count` tables of `progress.blocking`, which the caller has read.
    package mutating func finishBlocking(count: Int) { progress.blocking.removeFirst(count) }

    private mutating func add(_ tables: [SnapshotProgress.Table], signal: String) {
        guard !tables.isEmpty else { return }
        let isIdle = progress.tables.isEmpty
        progress.add(tables, signal: signal)
        log.info("starting an incremental snapshot of \(tables.map(\.name.description))")
        if isIdle { readNext() }
    }

    private mutating func stop(_ patterns: [NamePattern]) {
        let current = progress.tables.first
        progress.remove { table in patterns.isEmpty || patterns.contains { $0.names(table) } }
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

    /// Records a transaction that starts in the log.
    package mutating func note(transaction: UInt64) { recent.add(transaction) }

    /// Records the keys of the changes streamed between a chunk's watermarks, so that the chunk's
    /// older rows with those keys are dropped.
    package mutating func note(_ records: [ConnectRecord], of table: TableName) {
        guard changes != nil, table == progress.tables.first?.name else { return }
        for record in records {
            if let key = record.key.value.struct { changes?.keys.insert(key.values) }
        }
    }

    /// Records that a table was truncated.
    package mutating func recordTruncation(_ table: TableName) {
        if table == progress.tables.first?.name { changes?.hasAll = true }
    }

    private mutating func open(_ id: String) {
        guard let run, id == run.id + "-open" else { return }
        changes = ChangesInWindow(before: recent)
    }

    private mutating func close(_ id: String, at position: Position) async throws -> [SourceRecord]
    {
        guard let run, let changes, id.hasPrefix(run.id) else { return [] }
        guard let table = progress.tables.first else { return [] }
        let chunk: SnapshotChunk
        switch try await run.chunk() {
        case .success(let found?): chunk = found
        case .success(nil):
            readNext()
            return []
        case .failure(let error):
            log.error("the incremental snapshot is skipping the table \(table.name): \(error)")
            progress.finishTable()
            readNext()
            return []
        }
        if let sees = chunk.sees, !changes.before.areAll(seenBy: sees) {
            // A commit was in the log before it was visible, so the chunk may have stale rows. Read
            // it again.
            readNext()
            return []
        }
        defer { readNext() }
        return send(chunk, without: changes, at: position)
    }

    /// Converts a chunk's rows to records. Each record's offset includes the remaining snapshot
    /// work.
    private mutating func send(
        _ chunk: SnapshotChunk, without changes: ChangesInWindow, at position: Position
    ) -> [SourceRecord] {
        let rows = chunk.rows.filter { row in
            guard let key = row.values.key.value.struct else { return true }
            return !changes.hasAll && !changes.keys.contains(key.values)
        }
        progress.maximumKey = chunk.maximumKey
        let place = position.offset.entries
        let source = position.source(chunk.format.table)
        var found: [SourceRecord] = []
        found.reserveCapacity(rows.count)
        for (index, row) in rows.enumerated() {
            progress.lastKey = row.key
            if index == rows.count - 1 { finish(chunk) }
            found.append(
                SourceRecord(
                    records.read(chunk.format, row.values, source: source),
                    sourcePartition: records.partition,
                    sourceOffset: ConnectMap(uniqueEntries: place + progress.entries)))
        }
        if rows.isEmpty { finish(chunk) }
        return found
    }

    private mutating func finish(_ chunk: SnapshotChunk) {
        progress.lastKey = chunk.lastKey ?? progress.lastKey
        guard chunk.isLast else { return }
        log.info("the incremental snapshot has finished the table \(chunk.format.table)")
        progress.finishTable()
        if progress.tables.isEmpty { log.info("the incremental snapshot is complete") }
    }
}

extension NamePattern {
    /// Returns whether the pattern is the table's name, whose parts may be in double quotes.
    fileprivate func isName(of table: TableName) -> Bool {
        table.description.utf8.elementsEqual(text.utf8.lazy.filter { $0 != UInt8(ascii: "\"") })
    }

    /// Returns whether the pattern is the table's name or matches it.
    fileprivate func names(_ table: TableName) -> Bool {
        isName(of: table) || matches(table.description)
    }
}

import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// A node's periodic tasks: checkpoints, retention, producer expiry and file deletion.
///
/// Runs on an I/O thread. A partition's lock is held only to read or change its state, never during
/// I/O on the directory's files.
public struct NodeMaintenance: Sendable {
    let view: BrokerView
    private let environment: NodeEnvironment

    public init(view: BrokerView, environment: NodeEnvironment) {
        self.view = view
        self.environment = environment
    }

    /// Writes one of the checkpoints of every directory: high watermarks
    /// (`replica.high.watermark.checkpoint.interval.ms`), recovery points, below which recovery
    /// need not look (`log.flush.offset.checkpoint.interval.ms`), or log start offsets.
    ///
    /// - Parameter isFinal: whether the node is stopping. Otherwise a checkpoint that finds no
    ///   space is left to the next round, because the previous one is still valid.
    public func checkpoint(_ kind: OffsetCheckpoint.Kind, isFinal: Bool = false)
        -> MaintenanceOutcome
    {
        var outcome = kind == .logStartOffset ? flushManifests() : MaintenanceOutcome()
        for status in view.directories.statuses() where status.error == .none {
            do throws(FileError) {
                try view.directories.checkpoint(kind, of: status.path)
            } catch {
                if error.isWriteWithoutSpace, !isFinal {
                    environment.report(
                        .directory(.space(.checkpointSkipped(reason: error.description))))
                } else {
                    outcome.failures.append((status.path, error))
                }
            }
        }
        return outcome
    }

    /// Deletes the segments that are past retention (`log.retention.check.interval.ms`) and expires
    /// idle producers (`producer.id.expiration.ms`).
    public func applyRetention(now: ClockReading) -> MaintenanceOutcome {
        applyRetention(to: view.allCells, now: now)
    }

    /// Expires idle producers (`producer.id.expiration.check.interval.ms`).
    public func expireProducers(now: ClockReading) {
        let time = view.expiryClock?.time(now, affectsPeers: false) ?? now.wallMs
        for cell in view.allCells { cell.expireProducers(now: time) }
    }

    /// Updates which directories are full, and applies retention to those. It is due within a
    /// second after an append, and every second while a directory is full.
    public func checkSpace(now: ClockReading) -> MaintenanceOutcome {
        let hasChanged = view.directories.space.check(now: now, environment)
        let full = view.directories.space.fullDirectories
        guard hasChanged || !full.isEmpty else { return MaintenanceOutcome() }
        let cells = view.allCells.filter { full.contains($0.logDirectory) }
        var outcome = applyRetention(to: cells, now: now)
        outcome.affectsSpace = true
        return outcome
    }

    private func applyRetention(to cells: [PartitionCell], now: ClockReading) -> MaintenanceOutcome
    {
        var outcome = MaintenanceOutcome()
        let own = view.expiryClock?.time(now, affectsPeers: false) ?? now.wallMs
        let shared = view.expiryClock?.time(now, affectsPeers: true) ?? own
        for cell in cells {
            let isFollowed = cell.locked { $0.leaderEpoch != nil && $0.replicas.count > 1 }
            applyRetention(to: cell, now: isFollowed ? shared : own, &outcome)
        }
        return outcome
    }

    /// Applies retention to one partition: for a tiered one, local retention. Blocks on the disk.
    ///
    /// - Parameter now: the time of `ExpiryClock`.
    package func applyRetention(
        to cell: PartitionCell, now: Int64, _ outcome: inout MaintenanceOutcome
    ) {
        do throws(LogError) {
            try rollDeletedSegmentIfFull(cell)
            if !environment.stores.isEmpty { try prepareLocalRetention(cell, now, &outcome) }
            // A tiered log that has rolled or advanced its start must be flushed to continue.
            guard try deleteSegments(of: cell, now, &outcome) else { return }
            try prepareLocalRetention(cell, now, &outcome)
            try deleteSegments(of: cell, now, &outcome)
        } catch {
            if case .io(let cause) = error { outcome.failures.append((cell.logDirectory, cause)) }
            environment.report(.log(.retentionFailed(cell.topicPartition, reason: "\(error)")))
        }
    }

    /// Closes an active segment that has only deleted records, if no append can do so.
    private func rollDeletedSegmentIfFull(_ cell: PartitionCell) throws(LogError) {
        // A roll writes a snapshot and index entries, and fails the log if they do not fit.
        guard cell.locked({ $0.log.isActiveSegmentDeleted }),
            view.directories.space.fullDirectories.contains(cell.logDirectory),
            environment.fileSystem.space(of: cell.logDirectory)?.usable ?? 0 >= 64 << 10
        else { return }
        let replica = cell.enter()
        defer { cell.leave() }
        if replica.currentEpoch != nil { try replica.log.rollDeletedSegment() }
    }

    /// Returns whether tiering is waiting for a flush of the log.
    @discardableResult
    private func deleteSegments(
        of cell: PartitionCell, _ now: Int64, _ outcome: inout MaintenanceOutcome
    ) throws(LogError) -> Bool {
        // Each lookup also loads the timestamps that the plans below need into their caches,
        // without holding the partition's lock during disk reads.
        func awaitedChecks() throws(LogError) -> [TimestampCheck] {
            try cell.lookUp { replica throws(LogError) -> [TimestampCheck] in
                guard replica.currentEpoch != nil else { return [] }
                return try replica.log.timestampChecksAwaitedByRetention(
                    now: now, highWatermark: replica.highWatermark,
                    expiringUpTo: limits(of: cell, replica).end)
            }
        }
        let checks = try awaitedChecks()
        if !checks.isEmpty {
            try outcome.verify(checks, of: cell)
            // A damaged segment expires with the next one, which may be unverified.
            try outcome.verify(awaitedChecks(), of: cell)
        }
        cell.expireProducers(now: now)
        let reasons = try expire(cell, now, &outcome)
        if !reasons.isEmpty { outcome.wakes += try cell.storeStart(view.settings.durability) }
        let replica = cell.enter()
        defer { cell.leave() }
        guard replica.currentEpoch != nil else { return false }
        let log = replica.log
        let result = try log.deleteExpired(
            because: reasons, now: now, highWatermark: replica.highWatermark)
        outcome.deletions += result.files.map { ($0, log.config.fileDeleteDelayMs) }
        report(result, of: log)
        return log.needsFlushForTiering
    }

    /// Advances the log start offset past expired segments, and returns the reason for each.
    private func expire(
        _ cell: PartitionCell, _ now: Int64, _ outcome: inout MaintenanceOutcome
    ) throws(LogError) -> [RetentionPlan.Reason] {
        let replica = cell.enter()
        defer { cell.leave() }
        outcome.wakes += view.damage?.check(replica) ?? []
        guard replica.currentEpoch != nil else { return [] }
        let start = replica.log.logStartOffset
        let (end, hold) = limits(of: cell, replica)
        let reasons = try replica.log.expire(now: now, upTo: end, hold: hold)
        if replica.log.logStartOffset > start { outcome.wakes += replica.logStartOffsetMoved() }
        return reasons
    }

    /// Returns how far a locked replica may expire records. In a full directory it waits neither
    /// for the topic's table nor for a leader that does (ADR 87).
    private func limits(of cell: PartitionCell, _ replica: PartitionReplica)
        -> (end: Offset, hold: TableHold?)
    {
        guard let hold = cell.tableHold else { return (replica.retentionEnd, nil) }
        return view.directories.space.isFull(cell.logDirectory)
            ? (replica.confirmedHighWatermark, nil) : (replica.retentionEnd, hold)
    }

    private func report(_ result: RetentionResult, of log: PartitionLog) {
        guard !result.reasons.isEmpty else { return }
        let key = log.config.tiering?.mode == .tiered ? "local.retention" : "retention"
        let names: [(RetentionPlan.Reason, String)] = [
            (.logStartOffset, "the log start offset"), (.size, "\(key).bytes"),
            (.time, "\(key).ms"),
        ]
        let reason = names.filter { result.reasons.contains($0.0) }.map(\.1)
        environment.report(
            .log(
                .segmentsDeleted(
                    log.topicPartition, count: result.reasons.count, bytes: result.bytes,
                    start: log.localStartOffset, reason: reason.joined(separator: " and "))))
    }

    /// Makes the state durable that recovery needs once local retention has deleted segments.
    private func prepareLocalRetention(
        _ cell: PartitionCell, _ now: Int64, _ outcome: inout MaintenanceOutcome
    ) throws(LogError) {
        guard cell.locked({ $0.log.keepsRemoteHead || $0.log.needsFlushForTiering }) else { return }
        try flushForTiering(cell, &outcome)
        var rebuilt = Offset.zero
        while let offset = try rebuildSnapshot(of: cell, above: rebuilt, now) { rebuilt = offset }
        if rebuilt > .zero { try flushForTiering(cell, &outcome) }
    }

    /// Rebuilds the next snapshot that local retention needs. Returns its offset, or `nil` if none
    /// is missing or the log has changed.
    private func rebuildSnapshot(
        of cell: PartitionCell, above previous: Offset, _ now: Int64
    ) throws(LogError) -> Offset? {
        let source = try cell.lookUp { replica throws(LogError) -> SnapshotSource? in
            guard replica.currentEpoch != nil else { return nil }
            return try replica.log.snapshotAwaitedByRetention(
                now: now, highWatermark: replica.highWatermark)
        }
        guard let source, source.offset > previous else { return nil }
        let snapshot: [UInt8]
        do throws(FileError) {
            snapshot = try source.read()
        } catch {
            // The log was truncated, moved or deleted meanwhile.
            if error.isNotFound { return nil }
            throw .io(error)
        }
        let replica = cell.enter()
        defer { cell.leave() }
        guard replica.currentEpoch != nil else { return nil }
        try replica.log.storeSnapshot(snapshot, from: source)
        return source.offset
    }

    private func flushForTiering(_ cell: PartitionCell, _ outcome: inout MaintenanceOutcome)
        throws(LogError)
    {
        do throws(FileError) {
            outcome.wakes += try cell.flush(view.settings.durability) {
                $0.currentEpoch != nil && $0.log.needsFlushForTiering
            }
        } catch {
            throw .io(error)
        }
    }

    private var onlineCells: [PartitionCell] {
        let online = Set(view.directories.statuses().filter { $0.error == .none }.map(\.path))
        return view.allCells.filter { online.contains($0.logDirectory) }
    }

    /// Syncs every log. With `replicated` durability, this writes the data that the operating
    /// system has not flushed by itself.
    public func flushAll() -> MaintenanceOutcome { flush { _ in true } }

    /// Whether closed segments may be unsynced and need a periodic flush, which is the case with
    /// `replicated` durability. With `flushed` durability, appends schedule their own syncs.
    public var leavesSegmentsUnsynced: Bool { view.settings.durability == .replicated }

    /// Syncs the logs whose last closed segment is not on disk yet. With `replicated` durability no
    /// request waits for that sync, and without it recovery would have to read everything ever
    /// written.
    public func flushClosedSegments() -> MaintenanceOutcome {
        guard leavesSegmentsUnsynced else { return MaintenanceOutcome() }
        return flush { $0.log.flushedOffset < $0.log.activeSegmentBaseOffset }
    }

    private func flushManifests() -> MaintenanceOutcome {
        flush { $0.log.needsFlushForManifest && $0.log.failure == nil }
    }

    private func flush(where isWanted: (PartitionReplica) -> Bool) -> MaintenanceOutcome {
        var outcome = MaintenanceOutcome()
        for cell in onlineCells where cell.locked(isWanted) {
            do throws(FileError) {
                outcome.wakes += try cell.flush(view.settings.durability, where: isWanted)
            } catch {
                outcome.failures.append((cell.logDirectory, error))
            }
        }
        return outcome
    }
}

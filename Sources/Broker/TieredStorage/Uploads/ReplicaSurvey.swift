import BrokerMetrics
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells
import RemoteLog

/// The state of a leader's log at one instant.
struct LeaderLogState: Sendable {
    let epoch: LeaderEpoch
    let config: LogConfig
    let lineage: Lineage
    /// The closed segments that end above the log start offset.
    let closed: [ClosedSegment]
    /// The end of the closed segments that are durable and below the last stable offset, or below
    /// the high watermark while a recovery point waits.
    let stableEnd: Offset
    /// The end of the durable, replicated segments whose `remote.copy.lag.ms` or
    /// `remote.copy.lag.bytes` has passed.
    let agedEnd: Offset
    let uploadedEnd: Offset?
    let cleaningCount: Int
    /// The highest log start offset that is durable here, and that every in-sync follower has.
    let settledStart: Offset
    /// The time in ms until the active segment must be rolled; `nil` if it need not be.
    let rollsInMs: Int64?

    /// Whether no in-sync replica can become leader with a lower log start offset.
    var isStartSettled: Bool { settledStart >= lineage.logStartOffset }
    /// The end of the segments to upload.
    var dueEnd: Offset { min(stableEnd, agedEnd) }
    /// The end of the closed segments.
    var closedEnd: Offset { closed.last?.offsets.upperBound ?? lineage.localStartOffset }
    /// Whether some records exist only in the store.
    var hasRemoteHead: Bool { lineage.localStartOffset > lineage.logStartOffset }
    /// Whether the store holds a copy of a log that the cleaner may rewrite.
    var isBackup: Bool { config.tiering?.mode == .backup && !hasRemoteHead }
    /// Whether closed segments are uploaded.
    var copies: Bool { config.tiering?.isCopyDisabled == false }
}

/// The periodic work on one replica's log that may wait for the disk: rolling, retention, flushing,
/// and reading the resulting state. It runs in the background.
struct ReplicaSurvey: Sendable {
    /// The replica's role, with the state that the tiering thread needs.
    enum Role: Sendable {
        /// The replica is offline, deleted or read-only.
        case none
        /// `awaitsUpload` is true if local retention is waiting for a newer catalog.
        case follower(awaitsUpload: Bool)
        case leader(LeaderLogState)
    }

    /// The result of a survey.
    struct Report: Sendable {
        var role: Result<Role, StoreError>
        var outcome: MaintenanceOutcome
        /// The deletion by total retention, if there was one.
        var expiry: UploadEvent?
    }

    let cell: PartitionCell
    let host: any TierHost
    /// Milliseconds since 1970.
    let nowMs: Int64
    /// The time by which segments expire (`ExpiryClock`).
    let expiryMs: Int64
    /// Whether a leader applies total retention.
    let expires: Bool
    /// Whether a leader rolls its active segment before the upload interval has passed.
    let rolls: Bool
    /// Whether to apply local retention, because more segments are known to be uploaded.
    let trims: Bool
    /// The offset through which a recovery point or a deletion needs the log uploaded now, if any.
    let pointEnd: Offset?

    /// Performs the survey. Blocks.
    func run() -> Report {
        var report = Report(role: .success(.none), outcome: MaintenanceOutcome())
        if trims { host.applyRetention(to: cell, now: expiryMs, &report.outcome) }
        do throws(LogError) {
            report.role = .success(try role(&report.outcome, &report.expiry))
        } catch {
            // The failure of a log has been reported already, and so has its deletion.
            if case .failed = error { return report }
            report.role = .failure(StoreError(.localFile, "\(error)"))
        }
        return report
    }

    private func role(
        _ outcome: inout MaintenanceOutcome, _ expiry: inout UploadEvent?
    ) throws(LogError) -> Role {
        let (isOnline, epoch, tiering) = cell.locked {
            ($0.currentEpoch != nil, $0.leaderEpoch, $0.log.config.tiering)
        }
        guard isOnline else { return .none }
        if case .readOnly? = tiering?.mode { return .none }
        guard let epoch else {
            guard tiering?.isCopyDisabled == false else { return .follower(awaitsUpload: false) }
            let awaits = try cell.lookUp { replica throws(LogError) -> Bool in
                try replica.log.isRetentionAwaitingUpload(
                    now: nowMs, highWatermark: replica.highWatermark)
            }
            return .follower(awaitsUpload: awaits)
        }
        if let tiering, !tiering.isCopyDisabled { try roll(tiering, epoch) }
        if expires, tiering?.mode == .tiered,
            let end = try expiredEnd(&outcome)
        {
            let (start, config) = cell.locked { ($0.log.logStartOffset, $0.log.config) }
            outcome.wakes += cell.raiseLogStart(to: end, inEpoch: epoch)
            if start < end, cell.locked({ $0.log.logStartOffset }) >= end {
                sometimes(.tierRecordsExpired)
                expiry = .expired(
                    cell.topicPartition, start..<end, retentionMs: config.retentionMs,
                    retentionBytes: config.retentionBytes)
            }
        }
        // The timestamp checks of retention and of uploads only record their findings.
        outcome.wakes += cell.locked { host.reportFindings(of: $0.log) }
        let durableStart = cell.locked { $0.log.logStartOffset }
        do throws(FileError) {
            outcome.wakes += try cell.flush(host.durability) {
                $0.currentEpoch != nil && $0.log.needsFlushForTiering
            }
        } catch {
            outcome.failures.append((cell.logDirectory, error))
            return .none
        }
        return try cell.lookUp { replica throws(LogError) -> Role in
            guard replica.leaderEpoch == epoch, !replica.log.isRetired else { return .none }
            return .leader(try survey(replica, epoch, durableStart: durableStart))
        }
    }

    private func roll(_ tiering: TieringConfig, _ epoch: LeaderEpoch) throws(LogError) {
        let replica = cell.enter()
        defer { cell.leave() }
        guard replica.leaderEpoch == epoch else { return }
        let isNeeded = rolls || replica.log.activeSegmentBaseOffset < pointEnd ?? .zero
        let ageMs = isNeeded ? .min : tiering.uploadIntervalMs
        try replica.log.rollActiveSegment(olderThanMs: ageMs, now: nowMs)
    }

    /// Returns the end of the segments that are past total retention.
    private func expiredEnd(_ outcome: inout MaintenanceOutcome) throws(LogError) -> Offset? {
        let (config, lineage, highWatermark) = cell.locked {
            ($0.log.config, $0.log.lineage, $0.highWatermark)
        }
        guard config.delete, config.retentionMs >= 0 || config.retentionBytes >= 0 else {
            return nil
        }
        let start = lineage.logStartOffset
        let (localStart, closed, bytes, catalog) = cell.locked { replica in
            (
                replica.log.localStartOffset, replica.log.closedSegments(endingAbove: start),
                replica.log.sizeInBytes(endingAbove: start), cell.remote?.catalog
            )
        }
        guard localStart == lineage.localStartOffset else { return nil }
        // The age and size of the oldest records must be known first (KAFKA-20732).
        if localStart > start {
            guard catalog?.segmentIndex(of: start) != nil,
                catalog?.segmentIndex(of: localStart - 1) != nil
            else { return nil }
        }
        let retention = TotalRetention(
            lineage, remote: catalog?.segments ?? [], closed: closed, localBytes: bytes)
        func end(under hold: TableHold?) throws(LogError) -> Offset? {
            let minAgeMs = min(config.retentionMs, hold?.waitMs ?? .max)
            return try retention.expiredEnd(
                config, highWatermark: highWatermark, nowMs: expiryMs, hold: hold
            ) { offset throws(LogError) in
                try verifiedTimestamp(at: offset, localStart, ifOlderThan: minAgeMs, &outcome)
            }
        }
        let (hold, uploadedEnd) = cell.locked { (cell.tableHold, $0.log.uploadedEnd) }
        // Local retention frees the uploaded segments, so only the others can fill the disk.
        if hold != nil, host.isFull(cell.logDirectory), let unheld = try end(under: nil),
            unheld > uploadedEnd ?? .zero
        {
            return unheld
        }
        return try end(under: hold)
    }

    /// Returns the largest timestamp of a local segment, or `.max` while it is unverified. Verifies
    /// it if the segment seems to be older than `minAgeMs`.
    private func verifiedTimestamp(
        at offset: Offset, _ localStart: Offset, ifOlderThan minAgeMs: Int64,
        _ outcome: inout MaintenanceOutcome
    ) throws(LogError) -> Int64 {
        var found = try timestamp(ofSegmentAt: offset, localStart: localStart)
        if !found.checks.isEmpty, expiryMs.saturatingDifference(found.ms) > minAgeMs {
            try outcome.verify(found.checks, of: cell)
            found = try timestamp(ofSegmentAt: offset, localStart: localStart)
        }
        return found.checks.isEmpty ? found.ms : .max
    }

    /// Returns the largest timestamp of a local segment, and the checks that must confirm it.
    private func timestamp(ofSegmentAt offset: Offset, localStart: Offset) throws(LogError)
        -> (ms: Int64, checks: [TimestampCheck])
    {
        try cell.lookUp { replica throws(LogError) -> (ms: Int64, checks: [TimestampCheck]) in
            let log = replica.log
            // Local retention may have deleted the segment meanwhile.
            guard log.localStartOffset == localStart else { return (.max, []) }
            let largest = try log.largestTimestamp(ofSegmentAt: offset)
            return (largest, try log.timestampChecks(ofSegmentAt: offset))
        }
    }

    private func survey(
        _ replica: PartitionReplica, _ epoch: LeaderEpoch, durableStart: Offset
    ) throws(LogError) -> LeaderLogState {
        let log = replica.log
        let start = log.logStartOffset
        let closed = log.closedSegments(endingAbove: start)
        let lastStable = replica.visibleEnd(readCommitted: pointEnd == nil)
        let replicated = closed.prefix {
            $0.isDurable && $0.offsets.upperBound <= replica.highWatermark
        }
        let stable = replicated.prefix { $0.offsets.upperBound <= lastStable }
        let adopted = max(.zero, replica.lowWatermark { replica.isInSync($0) })
        var rollsInMs: Int64?
        if let tiering = log.config.tiering, !tiering.isCopyDisabled,
            let since = log.activeSegmentStartMs(now: nowMs)
        {
            rollsInMs = since.saturatingSum(tiering.uploadIntervalMs).saturatingDifference(nowMs)
        }
        return LeaderLogState(
            epoch: epoch, config: log.config, lineage: log.lineage, closed: closed,
            stableEnd: stable.last?.offsets.upperBound ?? start,
            agedEnd: try agedEnd(log, replicated),
            uploadedEnd: log.uploadedEnd, cleaningCount: log.cleaningCount,
            settledStart: min(durableStart, adopted), rollsInMs: rollsInMs)
    }

    /// Applies the copy lag (KIP-1241): a segment is due once either limit is reached.
    private func agedEnd(
        _ log: PartitionLog, _ segments: ArraySlice<ClosedSegment>
    ) throws(LogError) -> Offset {
        var end = log.logStartOffset
        guard let tiering = log.config.tiering else { return end }
        let lagMs = tiering.copyLagMs == -1 ? tiering.localRetentionMs : tiering.copyLagMs
        let lagBytes =
            tiering.copyLagBytes == -1 ? tiering.localRetentionBytes : tiering.copyLagBytes
        if lagMs == 0 || lagBytes == 0 || pointEnd != nil {
            return segments.last?.offsets.upperBound ?? end
        }
        var newerBytes = log.sizeInBytes(endingAbove: end)
        for segment in segments {
            newerBytes -= segment.size
            var isDue =
                segment.offsets.upperBound <= log.uploadedEnd ?? .zero
                || lagBytes > 0 && newerBytes >= lagBytes
            if !isDue, lagMs > 0 {
                let largest = try log.largestTimestamp(ofSegmentAt: segment.offsets.lowerBound)
                let age = nowMs.saturatingDifference(largest)
                isDue = age < 0 || age >= lagMs
            }
            guard isDue else { break }
            end = segment.offsets.upperBound
        }
        return end
    }
}

import ClusterController
import KafkaConfig
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// Compacts the node's logs, or its share of them, the dirtiest first, one at a time.
///
/// A round runs on an I/O thread, at once (`round`) or in parts (`begin`, `step`); rounds do not
/// overlap. A partition's lock is held only to look at its segments and to swap cleaned ones in.
public final class NodeCleaner: @unchecked Sendable {
    // Sendable: the owner starts a round only once the one before has returned.
    private let environment: NodeEnvironment
    private let share: CleanerAssignment
    private let pace: @Sendable (Int) -> Void
    private var settings = CleanerSettings()
    /// When the last round began, in milliseconds since 1970.
    private var lastRound: Int64?
    private var current: Round?
    private var schedule = CleaningSchedule()
    /// The number of repairs that each uncleanable log had when its cleaning started.
    private var repairCounts: [TopicPartition: Int] = [:]
    /// When each log last lacked the space for a compaction, in milliseconds since 1970.
    private var postponed: [TopicPartition: Int64] = [:]
    private var random: SplitMix64
    /// The cleaner's metrics. Read them only between rounds.
    public private(set) var report = CleanerReport()

    /// The maximum number of logs compacted per directory in one round; the rest wait for the next
    /// round.
    static let logsPerRound = 64
    /// How long a log is not compacted after it lacked the space, in ms. Each attempt may make its
    /// directory full for a moment.
    static let noSpaceBackoffMs: Int64 = 300_000

    /// The state of a log cleaner run (round) that is in progress.
    private final class Round {
        let view: BrokerView
        let now: Int64
        let expiryMs: Int64
        /// The remaining directories; the first is being processed.
        var directories: ArraySlice<String>
        /// The partitions with compaction enabled in the first directory, once processing of it has
        /// started.
        var cells: [PartitionCell]?
        /// The number of compactions started in the current log directory during this run.
        var count = 0
        var cleaning: Cleaning?

        init(_ view: BrokerView, now: Int64, expiryMs: Int64) {
            self.expiryMs = expiryMs
            self.view = view
            self.now = now
            let online = view.directories.statuses().filter { $0.error == .none }
            directories = online.map(\.path)[...]
        }

        func leaveDirectory() {
            directories = directories.dropFirst()
            cells = nil
            count = 0
            cleaning = nil
        }
    }

    /// One log that is being compacted.
    private struct Cleaning {
        let cell: PartitionCell
        let work: CleanerWork
        /// `file.delete.delay.ms`
        let deleteDelayMs: Int64
        /// Whether tombstones and markers stay longer, for a replica outside the ISR (ADR 69).
        let awaitsReplica: Bool

        /// Whether the work must stop. A replica that has left the ISR may be copying the log.
        var isSuperseded: Bool {
            cell.locked { $0.log.supersedes(work) || $0.awaitsReplica && !awaitsReplica }
        }
    }

    /// - Parameters:
    ///   - share: the logs assigned to this cleaner.
    ///   - pace: called with the number of bytes read and written; returns when the throttle allows
    ///     more (`log.cleaner.io.max.bytes.per.second`).
    public init(
        environment: NodeEnvironment, seed: UInt64, share: CleanerAssignment = .whole,
        pace: @escaping @Sendable (Int) -> Void = { _ in }
    ) {
        self.environment = environment
        self.share = share
        self.pace = pace
        self.random = SplitMix64(seed: seed)
    }

    /// Compacts the logs that are due at `now`, in milliseconds since 1970. Does nothing within
    /// `log.cleaner.backoff.ms` of the previous round.
    ///
    /// - Parameter expiryMs: the result of `BrokerView.compactionTime`; by default `now`.
    public func round(_ view: BrokerView, now: Int64, expiryMs: Int64? = nil)
        -> MaintenanceOutcome
    {
        var outcome = MaintenanceOutcome()
        guard begin(view, now: now, expiryMs: expiryMs) else { return outcome }
        while step(&outcome) {}
        return outcome
    }

    /// Whether `log.cleaner.backoff.ms` have passed since the last round began.
    public func isDue(_ view: BrokerView, now: Int64) -> Bool {
        remainingBackoffMs(view, now: now) == 0
    }

    /// Returns the time until `log.cleaner.backoff.ms` have passed since the last round began.
    public func remainingBackoffMs(_ view: BrokerView, now: Int64) -> Int64 {
        guard let lastRound, now >= lastRound else { return 0 }
        let backoffMs = view.controller.brokerConfigs.number(.logCleanerBackoffMs)
        return max(0, backoffMs - (now - lastRound))
    }

    /// Records a round without any I/O, for a node that has no compacted logs.
    public func recordEmptyRound(_ view: BrokerView, now: Int64) {
        lastRound = now
        guard view.controller.brokerConfigs.flag(.logCleanerEnable) else { return }
        report.begin(now: now, uncleanable: uncleanable(view))
    }

    /// Starts a log cleaner run (round). Returns `false` if none is due yet, one is in progress, or
    /// `log.cleaner.enable` is off.
    ///
    /// The dynamic `log.cleaner.*` configs are reread for each round.
    public func begin(_ view: BrokerView, now: Int64, expiryMs: Int64? = nil) -> Bool {
        guard current == nil, isDue(view, now: now) else { return false }
        let configs = view.controller.brokerConfigs
        lastRound = now
        guard configs.flag(.logCleanerEnable) else { return false }
        resumeRepairedLogs(view)
        settings = CleanerSettings(configs, cleaners: share.count)
        report.begin(now: now, uncleanable: uncleanable(view))
        postponed = postponed.filter { (0..<Self.noSpaceBackoffMs).contains(now - $0.value) }
        current = Round(view, now: now, expiryMs: expiryMs ?? now)
        return true
    }

    private func resumeRepairedLogs(_ view: BrokerView) {
        for (partition, count) in repairCounts {
            let cell = view.topic(named: partition.topic)?[partition.partition]
            guard cell?.locked({ $0.log.damage.repairCount }) != count else { continue }
            schedule.forget(partition)
            repairCounts[partition] = nil
        }
    }

    /// Returns the number of uncleanable logs in each log directory.
    private func uncleanable(_ view: BrokerView) -> [String: Int] {
        schedule.uncleanableLogs.reduce(into: [:]) { counts, log in
            let cell = view.topic(named: log.partition.topic)?[log.partition.partition]
            if let cell { counts[cell.logDirectory, default: 0] += 1 }
        }
    }

    /// Does a bounded amount of the current log cleaner run. Returns `false` once the run has
    /// ended.
    public func step(_ outcome: inout MaintenanceOutcome) -> Bool {
        guard let round = current, let directory = round.directories.first else {
            current = nil
            return false
        }
        do throws(FileError) {
            if let cleaning = round.cleaning {
                try go(on: cleaning, in: directory, round, &outcome)
            } else if let cells = round.cells {
                try cleanNext(of: cells, in: directory, round, &outcome)
            } else {
                let cells = round.view.compactedCells(in: directory)
                    .filter { share.contains($0.topicPartition) }
                for cell in cells {
                    outcome.wakes += try flushClosedSegments(
                        of: cell, round.view.settings.durability)
                }
                round.cells = cells
            }
        } catch {
            outcome.failures.append((directory, error))
            round.leaveDirectory()
        }
        return true
    }

    private func cleanNext(
        of cells: [PartitionCell], in directory: String, _ round: Round,
        _ outcome: inout MaintenanceOutcome
    ) throws(FileError) {
        try lowerCheckpoints(ofTruncated: cells, in: directory, round.view.directories)
        guard round.count < Self.logsPerRound,
            let (cell, range) = next(of: cells, round.view, round.expiryMs)
        else { return round.leaveDirectory() }
        guard round.view.directories.space.permits(0, in: directory, for: .rewrite) else {
            schedule.finish(cell.topicPartition)
            return postpone(cell, round)
        }
        // Advance the recovery point so that recovery need not read compacted data, although it
        // could. A log may have advanced since the previous log was compacted.
        if round.count == 0 || !PlantedBug.unexplainedGap.isPlanted {
            try round.view.directories.checkpoint(.recoveryPoint, of: directory)
        }
        round.count += 1
        do {
            let (input, delay) = try cell.prepareCleaning(range)
            // A finding supersedes the work.
            try cell.verifyCompactionLag(of: range)
            outcome.wakes += cell.locked { round.view.damage?.reportFindings(of: $0.log) } ?? []
            let awaitsReplica = cell.locked { $0.awaitsReplica }
            let graceMs = awaitsReplica ? round.view.settings.replication.tombstoneGraceMs : 0
            let work = CleanerWork(
                input, settings: settings, now: round.now,
                expiryMs: round.expiryMs.saturatingDifference(graceMs), using: &random)
            round.cleaning = Cleaning(
                cell: cell, work: work, deleteDelayMs: delay, awaitsReplica: awaitsReplica)
        } catch {
            environment.report(.log(.compactionFailed(cell.topicPartition, reason: "\(error)")))
            schedule.finish(cell.topicPartition)
        }
    }

    private func lowerCheckpoints(
        ofTruncated cells: [PartitionCell], in directory: String, _ directories: any DirectoryAccess
    ) throws(FileError) {
        let lowered = cells.count { cell in
            cell.locked { replica in
                guard !replica.log.isRetired, let end = replica.log.takeLowestTruncation(),
                    let cleaned = directories.cleanedOffset(of: cell.topicPartition, in: directory)
                else { return false }
                return directories.recordCleaned(
                    cell.topicPartition, to: min(cleaned, end), in: directory)
            }
        }
        if lowered > 0 { try directories.checkpoint(.cleaner, of: directory) }
    }

    private func go(
        on cleaning: Cleaning, in directory: String, _ round: Round,
        _ outcome: inout MaintenanceOutcome
    ) throws(FileError) {
        let partition = cleaning.cell.topicPartition
        do throws(CleanerError) {
            guard let end = try step(cleaning, round, &outcome) else { return }
            round.cleaning = nil
            guard schedule.finish(partition) else { return }
            report.cleaned += 1
            cleaning.cell.locked { replica in
                // Do not record the cleaned offset of a deleted log: a new log may already use its
                // name.
                guard !replica.log.isRetired else { return }
                round.view.directories.recordCleaned(partition, to: end, in: directory)
            }
        } catch {
            round.cleaning = nil
            schedule.finish(partition)
            return failed(cleaning, error, round.view, &outcome)
        }
        try round.view.directories.checkpoint(.cleaner, of: directory)
    }

    /// Runs one step of a cleaning. Once it is done, returns the offset at which the log's next
    /// cleaning starts.
    private func step(
        _ cleaning: Cleaning, _ round: Round, _ outcome: inout MaintenanceOutcome
    ) throws(CleanerError) -> Offset? {
        if cleaning.isSuperseded { throw .superseded }
        switch try cleaning.work.step() {
        case .again(let bytes):
            pace(bytes)
            // The next step may write as much as this one has processed.
            let directory = cleaning.cell.logDirectory
            guard round.view.directories.space.permits(bytes, in: directory, for: .rewrite) else {
                postpone(cleaning.cell, round)
                throw .superseded
            }
            return nil
        case .needsLock:
            outcome.wakes += try cleaning.cell.announceSwap(
                cleaning.work, round.view.settings.durability)
            let replica = cleaning.cell.enter()
            defer { cleaning.cell.leave() }
            for file in try replica.log.swap(cleaning.work, now: round.now) {
                outcome.deletions.append((file, cleaning.deleteDelayMs))
            }
            return nil
        case .done(let result): return result.endOffset
        }
    }

    private func postpone(_ cell: PartitionCell, _ round: Round) {
        postponed[cell.topicPartition] = round.now
        let reason =
            "\(cell.logDirectory) lacks the space for a copy of a segment; free up disk space"
        environment.report(.log(.compactionFailed(cell.topicPartition, reason: reason)))
    }

    private func failed(
        _ cleaning: Cleaning, _ error: CleanerError, _ view: BrokerView,
        _ outcome: inout MaintenanceOutcome
    ) {
        let cell = cleaning.cell
        var error = error
        do throws(CleanerError) { try cleaning.work.cancel() } catch let other { error = other }
        // Ignore the error if the log was deleted: its files are gone or belong to a new topic.
        if cell.locked({ $0.log.isRetired }) { return }
        switch error {
        case .io(let cause): outcome.failures.append((cell.logDirectory, cause))
        // The files may have been replaced during the read.
        case .corrupt where cleaning.isSuperseded: break
        case .corrupt(let path, let reason):
            environment.report(.log(.logUncleanable(path: path, reason: reason)))
            schedule.markUncleanable(cell.topicPartition, reason: reason)
            repairCounts[cell.topicPartition] = cleaning.work.repairCount
            cell.locked { $0.log.suspect(file: path, reason: reason, rewrites: false) }
            outcome.wakes +=
                view.damage?.readFailed(.corrupt("\(path): \(reason)"), in: cell.topicPartition)
                ?? []
        // The log was truncated or moved concurrently; the next round considers it again.
        case .superseded: break
        }
    }

    /// Flushes closed segments, because only data on disk is compacted and nothing else guarantees
    /// that with `martlet.durability=replicated`. Returns the requests to wake.
    private func flushClosedSegments(
        of cell: PartitionCell, _ durability: Durability
    ) throws(FileError) -> [WaitTicket] {
        try cell.flush(durability) { $0.log.flushedOffset < $0.log.activeSegmentBaseOffset }
    }

    private func next(
        of cells: [PartitionCell], _ view: BrokerView, _ now: Int64
    ) -> (PartitionCell, CleanableRange)? {
        var candidates: [CleaningSchedule.Candidate] = []
        for cell in cells where schedule.isIdle(cell.topicPartition) {
            guard postponed[cell.topicPartition] == nil else { continue }
            do throws(LogError) {
                let candidate = try cell.lookUp {
                    replica throws(LogError) -> CleaningSchedule.Candidate? in
                    guard !replica.log.isRetired, !replica.log.hasDamage else { return nil }
                    let range = try cell.cleanableRange(replica, view.directories, now: now)
                    return .init(
                        topicPartition: cell.topicPartition, range: range,
                        minCleanableDirtyRatio: replica.log.config.minCleanableDirtyRatio)
                }
                if let candidate { candidates.append(candidate) }
            } catch {
                environment.report(
                    .log(.compactionFailed(cell.topicPartition, reason: "\(error)")))
            }
        }
        report.note(candidates)
        guard let chosen = schedule.begin(candidates) else { return nil }
        let cell = cells.first { $0.topicPartition == chosen.topicPartition }
        return cell.map { ($0, chosen.range) }
    }
}

extension CleanerSettings {
    /// One cleaner's share of the `log.cleaner.*` keys in force.
    fileprivate init(_ configs: EffectiveBrokerConfigs, cleaners: Int) {
        self.init()
        dedupeBufferBytes = Int(configs.number(.logCleanerDedupeBufferSize)) / cleaners
        ioBufferBytes = Int(configs.number(.logCleanerIOBufferSize)) / cleaners
        dedupeBufferLoadFactor = configs.real(.logCleanerIOBufferLoadFactor)
    }
}

extension PartitionReplica {
    /// Whether an assigned replica is outside the ISR, so that it may lack committed records.
    fileprivate var awaitsReplica: Bool {
        replicas.count > 1 && !replicas.allSatisfy(isInSync)
            && !PlantedBug.missedTombstone.isPlanted
    }
}

extension PartitionCell {
    /// Returns the range that the locked replica may compact, within all its holds.
    fileprivate func cleanableRange(
        _ replica: PartitionReplica, _ directories: any DirectoryAccess, now: Int64
    ) throws(LogError) -> CleanableRange {
        let checkpoint = directories.cleanedOffset(of: topicPartition, in: logDirectory)
        let hold = tableHold.flatMap { directories.space.isFull(logDirectory) ? nil : $0 }
        let end = min(
            replica.confirmedHighWatermark, holds.pausesCleaner ? .zero : holds.cleanableEnd,
            try replica.log.cleanableEnd(under: hold, checkpoint: checkpoint, now: now))
        return try replica.log.cleanableRange(checkpoint: checkpoint, highWatermark: end, now: now)
    }

    /// Makes the manifest allow for the swap that `work` has ready. Returns the requests to wake.
    fileprivate func announceSwap(
        _ work: CleanerWork, _ durability: Durability
    ) throws(CleanerError) -> [WaitTicket] {
        do {
            let replica = enter()
            defer { leave() }
            try replica.log.announceSwap(work)
        }
        do throws(FileError) { return try flushManifest(durability) } catch { throw .io(error) }
    }

    /// Returns the input for cleaning `range`, and the delay in ms before the old files are
    /// deleted.
    fileprivate func prepareCleaning(
        _ range: CleanableRange
    ) throws(LogError) -> (CleanerInput, Int64) {
        try lookUp { replica throws(LogError) in
            let input = try replica.log.cleanerInput(range, highWatermark: replica.highWatermark)
            return (input, replica.log.config.fileDeleteDelayMs)
        }
    }
}

extension BrokerView {
    /// The partitions in one log directory whose `cleanup.policy` has `compact`.
    func compactedCells(in directory: String) -> [PartitionCell] {
        allCells.filter { cell in
            cell.logDirectory == directory
                && cell.locked {
                    $0.log.config.compact && !$0.log.isMoving && $0.log.allowsCleaning
                }
        }
    }
}

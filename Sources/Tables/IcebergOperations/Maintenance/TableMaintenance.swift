import Iceberg
import KafkaText

/// The result of `TableMaintenance.step`.
package struct MaintenanceStep: Sendable {
    /// Whether another step may have work to do at once.
    package var hasMore = true
    /// The snapshot that the step added. It has the same rows as its parent.
    package var snapshot: IcebergSnapshot?
    /// The rows that are in other files than in the snapshot's parent.
    package var moves: [FileMove] = []
}

/// Compacts a table, expires its snapshots and deletes its unreachable files, in bounded steps.
///
/// The three kinds of work take turns, and a failure of one does not stop the others.
package final class TableMaintenance {
    /// The milliseconds before work that has failed is tried again. They double each time.
    static let retryDelay: ClosedRange<Int64> = 10_000...600_000
    /// The milliseconds after which a table with few new snapshots is examined again.
    static let planningInterval: Int64 = 10_000
    /// The milliseconds for which a few expired snapshots wait for more, to save commits.
    static let expiryInterval: Int64 = 600_000

    private enum Job: Int, CaseIterable { case compaction, expiry, removal }

    /// When a job last found nothing to do.
    private struct Pause {
        let uptime: Int64
        let sequenceNumber: Int64
    }

    private struct Failure {
        let retryUptime: Int64
        let delay: Int64
        let message: String
    }

    private let table: OpenTable
    private let removal: FileRemoval
    /// The difference between the two clocks at the start.
    private let clockOffset: Int64
    private var turn = 0
    private var failures: [Job: Failure] = [:]
    private var pauses: [Job: Pause] = [:]
    private var compaction: Compaction?
    /// Data files that compaction cannot read, with the reasons.
    private var unreadable = UTF8Dictionary<Failure>()
    private var lastExpiry: Int64?
    /// When the table was first seen with each recent sequence number.
    private var sightings: [(uptime: Int64, sequenceNumber: Int64)] = []

    /// Starts the maintenance of a table. Keep it for as long as the table is open, because it
    /// remembers which files wait for deletion.
    package init(_ table: OpenTable) {
        self.table = table
        removal = FileRemoval(table)
        clockOffset = table.environment.now() - table.environment.uptime()
    }

    /// Why some of the work is failing or on hold. It is retried without further action.
    package var problem: String? {
        let messages =
            Job.allCases.compactMap { failures[$0]?.message }
            + unreadable.valuesSortedByKey().prefix(1).map(\.message)
        return messages.isEmpty ? nil : messages.joined(separator: " ")
    }

    /// Does one bounded step, which may commit to the table and reload it. Call it after each
    /// commit, periodically, and again while the result has more. Commits may interleave.
    ///
    /// - Parameter mayMoveRows: If false, a finished compaction is not committed yet.
    package func step(mayMoveRows: Bool = true) -> MaintenanceStep {
        for _ in Job.allCases {
            let job = Job.allCases[turn]
            turn = (turn + 1) % Job.allCases.count
            if let failure = failures[job], uptime < failure.retryUptime { continue }
            do {
                let result = try run(job, mayMoveRows: mayMoveRows)
                let isRunning = job == .removal ? removal.isRunning : compaction != nil
                if job == .expiry || !isRunning { failures[job] = nil }
                if let result { return result }
            } catch {
                fail(job, error)
                return MaintenanceStep()
            }
        }
        return MaintenanceStep(hasMore: false)
    }

    /// Discards the work in progress, and closes its files.
    package func abandon() {
        compaction = nil
        removal.abandon()
    }

    private var uptime: Int64 { table.environment.uptime() }

    /// The time that decides ages. It does not follow a forward jump of the wall clock.
    private var now: Int64 { min(table.environment.now(), uptime + clockOffset) }

    /// Returns nil if the job has nothing to do. After a conflict, reloads the table.
    private func run(_ job: Job, mayMoveRows: Bool) throws -> MaintenanceStep? {
        guard try table.properties.flag("martlet.maintenance") != false else {
            abandon()
            return nil
        }
        let base = table.loaded.metadataLocation
        do {
            switch job {
            case .compaction: return try compact(mayMoveRows: mayMoveRows)
            case .expiry: return try expire()
            case .removal: return try removal.step(now: now)
            }
        } catch let error as CatalogError where error.kind == .conflict {
            try table.reload()
            guard table.loaded.metadataLocation != base else { throw error }
            return MaintenanceStep()
        } catch is StaleChange {
            compaction = nil
            return MaintenanceStep()
        }
    }

    private func fail(_ job: Job, _ error: any Error) {
        let longest = Self.retryDelay.upperBound
        let isPermanent = error is DataError || (error as? TableFileError)?.kind == .missing
        if job == .compaction, isPermanent, let path = compaction?.currentPath {
            unreadable[path] = Failure(
                retryUptime: uptime + longest, delay: longest,
                message: "Compaction skips a file. \(error)")
        } else {
            let subject = ["Compaction", "Snapshot expiry", "File deletion"][job.rawValue]
            let delay =
                failures[job].map { min(2 * $0.delay, longest) } ?? Self.retryDelay.lowerBound
            failures[job] = Failure(
                retryUptime: uptime + delay, delay: delay,
                message: "\(subject) is on hold. \(error)")
        }
        if job == .removal { removal.abandon() }
        guard job == .compaction else { return }
        // The store may be full, and each retry writes the files again.
        if (error as? TableFileError)?.kind == .failed { compaction?.discard() }
        compaction = nil
    }

    /// Returns whether a job that found nothing to do should look again.
    private func isDue(_ job: Job, afterSnapshots count: Int) -> Bool {
        guard let pause = pauses[job] else { return true }
        let new = table.metadata.lastSequenceNumber - pause.sequenceNumber
        // Only the passing of time changes the outcome for an idle table.
        let interval = new == 0 ? 6 * Self.planningInterval : Self.planningInterval
        guard new >= count || uptime - pause.uptime >= interval else { return false }
        pauses[job] = nil
        return true
    }

    private func pause(_ job: Job) -> MaintenanceStep? {
        pauses[job] = Pause(uptime: uptime, sequenceNumber: table.metadata.lastSequenceNumber)
        return nil
    }

    private func compact(mayMoveRows: Bool) throws -> MaintenanceStep? {
        guard let compaction else {
            guard isDue(.compaction, afterSnapshots: CompactionPlan.dataFanIn) else { return nil }
            let files = try SnapshotFiles(of: table.metadata.currentSnapshot, in: table)
            unreadable = unreadable.filter { uptime < $0.value.retryUptime && files[$0.key] != nil }
            let plan = CompactionPlan(
                files.live.filter { unreadable[$0.file.path] == nil },
                targetSize: try table.properties.targetFileSize, now: now)
            if plan.jobs.isEmpty, files.dangling.isEmpty { return pause(.compaction) }
            compaction = try Compaction(plan.jobs, table: table)
            return MaintenanceStep()
        }
        guard compaction.isWritten else {
            try compaction.advance()
            return MaintenanceStep()
        }
        guard mayMoveRows else { return nil }
        let result = try compaction.commit()
        self.compaction = nil
        return result
    }

    private func expire() throws -> MaintenanceStep? {
        let settled = try settledSequenceNumber()
        let batch = max(1, try table.properties.maxSnapshots / 4)
        guard isDue(.expiry, afterSnapshots: batch) else { return nil }
        func plan() throws -> SnapshotExpiry? {
            guard try table.properties.allowsDeletion,
                try table.properties.flag("martlet.maintenance") != false
            else { return nil }
            let expiry = try SnapshotExpiry(table.metadata, now: now, settled: settled)
            let hasWaited = lastExpiry.map { uptime - $0 >= Self.expiryInterval } ?? true
            let count = expiry.snapshots.count + expiry.refs.count
            return count >= (hasWaited ? 1 : batch) ? expiry : nil
        }
        guard try plan() != nil else { return pause(.expiry) }
        // New tags and changed properties do not make a commit fail.
        try table.reload()
        guard var expiry = try plan() else { return pause(.expiry) }
        // Older catalogs reject this update.
        if table.catalog.isBuiltIn { expiry.removeUnusedSchemas(of: table.metadata) }
        let statistics = table.metadata.statisticsFiles
        do {
            try table.commit(expiry.commit)
        } catch {
            // A sweep loads the table again, and keeps the files of every snapshot that remains.
            if error.kind == .unknownOutcome { removal.add(expiry.snapshots, files: []) }
            throw error
        }
        lastExpiry = uptime
        let remaining = UTF8Set(table.metadata.statisticsFiles)
        removal.add(expiry.snapshots, files: statistics.filter { !remaining.contains($0) })
        _ = pause(.expiry)
        return MaintenanceStep()
    }

    /// Returns the sequence number that the table had at least `minSnapshotAge` ago. Snapshots'
    /// timestamps are not used for this, because other clocks have set them.
    private func settledSequenceNumber() throws -> Int64 {
        let latest = table.metadata.lastSequenceNumber
        let uptime = uptime
        if sightings.last?.sequenceNumber != latest { sightings.append((uptime, latest)) }
        let age = try table.properties.minSnapshotAge
        let old = sightings.prefix { uptime - $0.uptime >= age }.count
        guard old > 0 else { return -1 }
        sightings.removeFirst(old - 1)
        return sightings[0].sequenceNumber
    }
}

import BrokerCore
import BrokerMetrics
import CFileCalls
import NIOCore
import PartitionCells
import Synchronization

/// Defines the node's maintenance tasks, and starts the thread that runs them.
///
/// Most tasks have work only after a change. The code that makes the change requests them
/// (`MaintenanceTasks`), and they repeat until the change has settled. An idle node only writes its
/// checkpoints, which detects a failed disk, and applies the rules that depend on the time:
/// retention, compaction and scrubbing.
final class Maintenance: Sendable {
    private typealias Job = MaintenanceThread.Job

    private let shell: NodeShell
    private let environment: NodeEnvironment
    private let intervals: MaintenanceIntervals
    private let cleaners: CleanerThreads
    private let mover: ReplicaMover
    private let clock = Clock()
    private let lastTrimNs = Atomic(Clock().monotonicNs)

    /// How long no task must have been requested before free heap memory is released. Releasing it
    /// locks the allocator.
    private static let quietTime = TimeAmount.seconds(5)
    /// The interval at which a node that is never quiet releases it.
    private static let busyTrimInterval = TimeAmount.minutes(2)

    init(
        shell: NodeShell, environment: NodeEnvironment, pool: IOThreads,
        intervals: MaintenanceIntervals
    ) {
        self.shell = shell
        self.environment = environment
        self.intervals = intervals
        cleaners = CleanerThreads(
            shell: shell, environment: environment,
            firstRound: max(intervals.cleaning, intervals.initialDelay))
        mover = ReplicaMover(environment: environment)
        let scrubbing = ScrubJob(shell: shell, environment: environment).job(period: intervals.idle)
        shell.maintenance.start(
            processJobs() + producerJobs() + logJobs() + [scrubbing], pool: pool)
        shell.maintenance.request([.afterView, .moves, .descriptors])
    }

    /// Stops starting tasks.
    func stop() { shell.maintenance.stop() }

    /// The number of log cleaners.
    var cleanerCount: Int { cleaners.count }

    /// Stops the cleaners. Call it after the event loops have stopped.
    func stopCleaners() { cleaners.stop() }

    // MARK: Tasks

    /// The tasks that concern connections, memory and metrics.
    private func processJobs() -> [Job] {
        let shell = shell
        let second = TimeAmount.seconds(1)
        return [
            Job(task: .views, delay: second, period: nil) {
                for loop in shell.loops { loop.wakeForView() }
                return .done
            },
            Job(task: .stalls, delay: second, period: nil) {
                shell.memory.check()
                return shell.memory.isShort ? .again : .done
            },
            onRequest(.descriptors, second) {
                shell.files.closeIdleFilesIfScarce() ? .again : .done
            },
            Job(task: .groupLag, delay: .milliseconds(GroupLags.sampleIntervalMs), period: nil) {
                guard shell.lags.isWatched else { return .done }
                return .blocking { shell.sampleGroupLag() }
            },
            Job(task: .heap, delay: Self.quietTime * 2, period: nil) { [self] in trimHeap() },
            onRequest(.certificates, intervals.certificates) {
                shell.certificateChecks.hasStores
                    ? .blocking { shell.certificateChecks.poll() } : .done
            },
        ]
    }

    private func trimHeap() -> MaintenanceThread.Step {
        let isQuiet = shell.maintenance.quietNs >= Self.quietTime.nanoseconds
        let ageNs = clock.monotonicNs - lastTrimNs.load(ordering: .relaxed)
        if isQuiet || ageNs >= Self.busyTrimInterval.nanoseconds {
            mf_trim_heap()
            lastTrimNs.store(clock.monotonicNs, ordering: .relaxed)
        }
        return isQuiet ? .done : .again
    }

    /// The tasks that concern logs. Retention is last, because it may take long.
    private func logJobs() -> [Job] {
        let cleaning = min(intervals.cleaning, .seconds(1))
        let watermarks = intervals.highWatermarks
        let idleWatermarks = intervals.checkpointsWhileIdle ? watermarks : idle(watermarks)
        return [
            Job(task: .cleaning, delay: cleaning, period: nil) { [self] in
                .after(max(cleaning, cleaners.startRounds()))
            },
            onRequest(.diskSpace, .seconds(1)) { [self] in
                .blocking { [self] in
                    shell.carryOut(current.checkSpace(now: clock.now))
                    return !shell.view.directories.space.fullDirectories.isEmpty
                }
            },
            onRequest(.closedSegments, intervals.closedSegments) { [self] in
                guard current.leavesSegmentsUnsynced else { return .done }
                return once { $0.flushClosedSegments() }
            },
            Job(task: .highWatermarks, delay: watermarks, period: idleWatermarks) { [self] in
                .blocking { [self] in checkpointHighWatermarks() }
            },
            every(.recoveryPoints, intervals.recoveryPoints) { $0.checkpoint(.recoveryPoint) },
            every(.logStartOffsets, intervals.logStartOffsets) { $0.checkpoint(.logStartOffset) },
            onRequest(.moves, intervals.moves) { [self] in
                guard mover.hasWork(shell.view) else { return .done }
                return .blocking { [self] in advanceMoves() }
            },
            retentionJob(period: intervals.retention),
        ]
    }

    private func producerJobs() -> [Job] {
        guard let period = intervals.producers else { return [] }
        return [
            Job(task: .producers, delay: period, period: period) { [self] in
                .blocking { [self] in
                    current.expireProducers(now: clock.now)
                    return false
                }
            }
        ]
    }

    private func retentionJob(period: TimeAmount) -> Job {
        let startNs = clock.monotonicNs
        return Job(task: .retention, delay: min(period, .seconds(1)), period: period) { [self] in
            guard clock.monotonicNs - startNs >= intervals.initialDelay.nanoseconds else {
                return .done
            }
            return .blocking { [self] in
                let outcome = current.applyRetention(now: clock.now)
                shell.carryOut(outcome)
                return outcome.isRetentionUnfinished
            }
        }
    }

    /// Returns whether a high watermark may still advance without another append.
    private func checkpointHighWatermarks() -> Bool {
        // Look first: records that are committed during the checkpoint may be missing from it.
        let hasMore = shell.view.hasUncommittedRecords
        shell.carryOut(current.checkpoint(.highWatermark))
        return hasMore
    }

    /// Returns whether a move is still in progress.
    private func advanceMoves() -> Bool {
        shell.carryOut(mover.round(shell.view, now: clock.now))
        shell.maintenance.request(.highWatermarks)
        return mover.hasWork(shell.view)
    }

    // MARK: Building blocks

    private var current: NodeMaintenance {
        NodeMaintenance(view: shell.view, environment: environment)
    }

    private func idle(_ interval: TimeAmount) -> TimeAmount { max(interval, intervals.idle) }

    /// Returns a task that runs on request, and also rarely without one, so that it covers changes
    /// that are too rare to have a request of their own.
    private func onRequest(
        _ task: MaintenanceTasks, _ delay: TimeAmount,
        _ start: @escaping @Sendable () -> MaintenanceThread.Step
    ) -> Job {
        Job(task: task, delay: delay, period: idle(delay), start: start)
    }

    private func every(
        _ task: MaintenanceTasks, _ interval: TimeAmount,
        _ work: @escaping @Sendable (NodeMaintenance) -> MaintenanceOutcome
    ) -> Job {
        Job(task: task, delay: interval, period: interval) { [self] in once(work) }
    }

    private func once(
        _ work: @escaping @Sendable (NodeMaintenance) -> MaintenanceOutcome
    ) -> MaintenanceThread.Step {
        .blocking { [self] in
            shell.carryOut(work(current))
            return false
        }
    }
}

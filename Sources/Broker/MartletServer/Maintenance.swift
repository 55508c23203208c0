import BrokerCore
import KafkaWire
import LogStorage
import NIOCore
import NIOPosix

/// The intervals of a node's periodic tasks, with Kafka's config names and defaults.
public struct MaintenanceIntervals: Sendable {
    /// `replica.high.watermark.checkpoint.interval.ms`
    public var highWatermarks = TimeAmount.seconds(5)
    /// `log.flush.offset.checkpoint.interval.ms`
    public var recoveryPoints = TimeAmount.seconds(60)
    /// `log.flush.start.offset.checkpoint.interval.ms`
    public var logStartOffsets = TimeAmount.seconds(60)
    /// `log.retention.check.interval.ms`
    public var retention = TimeAmount.minutes(5)
    /// How often partition leaders check whether a follower lags too far behind to stay in the ISR.
    public var followers = TimeAmount.seconds(1)
    /// The delay before the cleaner first checks for work (`log.cleaner.backoff.ms`, which may
    /// change later).
    public var cleaning = TimeAmount.seconds(15)
    /// How often closed segments are synced with `martlet.durability=replicated`.
    public var closedSegments = TimeAmount.seconds(1)
    /// How often replica moves between log directories are advanced.
    public var moves = TimeAmount.milliseconds(50)
    /// How often a node with no move in progress checks for new ones.
    var newMoves = TimeAmount.seconds(1)
    /// How often files that are due for deletion are removed.
    public var deletions = TimeAmount.seconds(1)
    /// How often key and certificate files are checked for changes.
    public var certificates = TimeAmount.seconds(1)
    public init() {}
}

/// Schedules the node's periodic maintenance on the I/O pool, with at most one round of each task
/// at a time. A task that the node does not need wakes no pool thread.
final class Maintenance: Sendable {
    private let tasks: [RepeatedTask]
    private let cleaners: CleanerThreads

    init(
        shell: NodeShell, environment: NodeEnvironment, pool: IOThreads,
        eventLoop: any EventLoop, intervals: MaintenanceIntervals,
        certificates: NodeCertificates, log: EventLog
    ) {
        let clock = Clock()
        let cleaners = CleanerThreads(
            shell: shell, environment: environment, eventLoop: eventLoop)
        self.cleaners = cleaners
        let mover = ReplicaMover(environment: environment)
        func every(
            _ interval: TimeAmount,
            if isNeeded: @escaping @Sendable (NodeMaintenance) -> Bool = { _ in true },
            _ work: @escaping @Sendable (NodeMaintenance) -> NodeMaintenance.Outcome
        ) -> RepeatedTask {
            @Sendable func current() -> NodeMaintenance {
                NodeMaintenance(view: shell.view, environment: environment)
            }
            return eventLoop.scheduleRepeatedAsyncTask(initialDelay: interval, delay: interval) {
                _ in
                guard isNeeded(current()) else { return eventLoop.makeSucceededVoidFuture() }
                return pool.runIfActive(eventLoop: eventLoop) { shell.carryOut(work(current())) }
            }
        }
        tasks = [
            every(intervals.highWatermarks) { $0.checkpoint(.highWatermark) },
            every(intervals.recoveryPoints) { $0.checkpoint(.recoveryPoint) },
            every(intervals.logStartOffsets) { $0.checkpoint(.logStartOffset) },
            every(intervals.closedSegments, if: { $0.leavesSegmentsUnsynced }) {
                $0.flushClosedSegments()
            },
            every(intervals.retention) { $0.applyRetention(now: clock.wallMs) },
            every(intervals.followers, if: { $0.hasFollowers }) {
                $0.checkFollowers(now: clock.now)
            },
            every(intervals.certificates, if: { _ in !certificates.isEmpty }) { _ in
                certificates.refresh(log)
                return .init()
            },
            eventLoop.scheduleRepeatedTask(
                initialDelay: intervals.cleaning, delay: min(intervals.cleaning, .seconds(1))
            ) { _ in
                cleaners.startRounds()
            },
            eventLoop.scheduleRepeatedAsyncTask(initialDelay: .zero, delay: .zero) { _ in
                guard mover.hasWork(shell.view) else {
                    return eventLoop.scheduleTask(in: intervals.newMoves) {}.futureResult
                }
                return pool.runIfActive(eventLoop: eventLoop) {
                    shell.carryOut(mover.round(shell.view, now: clock.now))
                }.flatMap { eventLoop.scheduleTask(in: intervals.moves) {}.futureResult }
            },
            eventLoop.scheduleRepeatedTask(
                initialDelay: intervals.deletions, delay: intervals.deletions
            ) { _ in
                shell.onController { $0.removeDueFiles() }
            },
            eventLoop.scheduleRepeatedTask(initialDelay: .seconds(1), delay: .seconds(1)) { _ in
                shell.sweep()
            },
        ]
    }

    func stop() {
        for task in tasks { task.cancel() }
    }

    var cleanerCount: Int { cleaners.count }

    /// Stops the cleaners. Call it after the event loops have stopped.
    func stopCleaners() throws { try cleaners.stop() }
}

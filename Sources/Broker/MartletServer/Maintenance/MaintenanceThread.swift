import Foundation
import NIOConcurrencyHelpers
import NIOCore
import PosixFiles
import Synchronization

/// Runs a node's maintenance tasks when they are due, and sleeps otherwise. Work that accesses the
/// disk runs on the I/O pool.
final class MaintenanceThread: @unchecked Sendable {
    // Sendable: `requested` is atomic, and all other mutable state is guarded by `condition`.

    /// The result of starting a task.
    enum Step {
        /// The task has no more work until it is requested or its period ends.
        case done
        /// The task must run again after its delay.
        case again
        /// The task must run again after this time.
        case after(TimeAmount)
        /// The task continues on an I/O thread, and returns whether it must run again.
        case blocking(@Sendable () -> Bool)
    }

    /// A task with its timing.
    struct Job: Sendable {
        let task: MaintenanceTasks
        /// The time from a request to the run.
        let delay: TimeAmount
        /// The interval at which the task runs without a request; `nil` for never.
        let period: TimeAmount?
        /// Called on the maintenance thread, which it must not block.
        let start: @Sendable () -> Step
    }

    private let condition = TimedCondition()
    private let clock = Clock()
    private var schedule = MaintenanceSchedule(now: Clock().monotonicNs)
    /// The tasks that have been requested since they last started.
    private let requested = Atomic<UInt32>(0)
    private var lastRequestNs: Int64 = 0
    /// When the sleeping thread wakes up unless it is signaled (monotonic ns); `nil` while it is
    /// not sleeping.
    private var wakesAt: Int64?
    private var stopping = false
    private let ended = ConditionLock(value: true)

    /// The time since a task was last requested, in ns. A busy node requests some every second.
    var quietNs: Int64 { condition.withLock { clock.monotonicNs - lastRequestNs } }

    /// Starts the thread. Jobs that are due together run in the order given.
    func start(_ jobs: [Job], pool: IOThreads) {
        update { now in
            for job in jobs {
                schedule.add(
                    job.task, delay: job.delay.nanoseconds, period: job.period?.nanoseconds)
            }
            let earlier = MaintenanceTasks(rawValue: requested.load(ordering: .relaxed))
            schedule.request(earlier, now: now)
        }
        ended.lock()
        ended.unlock(withValue: false)
        Thread.detachNewThread { [self] in
            Thread.current.name = "maintenance"
            while let due = nextRound() { run(jobs.filter { due.contains($0.task) }, pool) }
            ended.lock()
            ended.unlock(withValue: true)
        }
    }

    /// Runs each task within its delay. Call it after the change that the task must see, from any
    /// thread. It costs one atomic load if the tasks are already requested.
    func request(_ tasks: MaintenanceTasks) {
        guard requested.load(ordering: .relaxed) & tasks.rawValue != tasks.rawValue else { return }
        update { now in
            requested.bitwiseOr(tasks.rawValue, ordering: .relaxed)
            lastRequestNs = now
            schedule.request(tasks, now: now)
        }
    }

    /// Stops the thread and waits for it. Work on the I/O pool may still be running.
    func stop() {
        condition.withLock { stopping = true }
        condition.signal()
        ended.lock(whenValue: true)
        ended.unlock()
    }

    /// Changes the schedule, and wakes the thread if it would otherwise oversleep.
    private func update(_ change: (_ now: Int64) -> Void) {
        condition.lock()
        change(clock.monotonicNs)
        let isLate = wakesAt.map { (schedule.nextDue ?? .max) < $0 } ?? false
        if isLate { wakesAt = nil }
        condition.unlock()
        if isLate { condition.signal() }
    }

    private func nextRound() -> MaintenanceTasks? {
        condition.lock()
        defer {
            wakesAt = nil
            condition.unlock()
        }
        while !stopping {
            let due = schedule.takeDue(now: clock.monotonicNs)
            if !due.isEmpty {
                // A change that a task misses is made after the task has released the lock of the
                // changed state, so that its request finds the bit cleared.
                requested.bitwiseAnd(~due.rawValue, ordering: .relaxed)
                return due
            }
            let next = schedule.nextDue
            wakesAt = next ?? .max
            condition.wait(until: next)
        }
        return nil
    }

    private func run(_ jobs: [Job], _ pool: IOThreads) {
        var blocking: [(task: MaintenanceTasks, work: @Sendable () -> Bool)] = []
        for job in jobs {
            switch job.start() {
            case .done: finished(job.task, hasMore: false)
            case .again: finished(job.task, hasMore: true)
            case .after(let delay): finished(job.task, hasMore: true, delay: delay.nanoseconds)
            case .blocking(let work): blocking.append((job.task, work))
            }
        }
        guard !blocking.isEmpty else { return }
        pool.submit { [self, blocking] state in
            guard case .active = state else { return }
            for (task, work) in blocking { finished(task, hasMore: work()) }
        }
    }

    private func finished(_ task: MaintenanceTasks, hasMore: Bool, delay: Int64? = nil) {
        update { schedule.finished(task, hasMore: hasMore, delay: delay, now: $0) }
    }
}

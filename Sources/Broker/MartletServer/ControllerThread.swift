import BrokerCore
import Dispatch
import Foundation
import KafkaProtocol
import KafkaReplication
import KafkaWire
import NIOCore
import PosixFiles

/// Runs the node's controller and its timers serially on one thread.
final class ControllerThread: @unchecked Sendable {
    // Sendable: `queue`, `urgent` and `stopping` are guarded by `condition`; the other mutable
    // state is used only on this thread.
    private enum Work: Sendable {
        case job(ControllerJob, StepWork)
        case call(StepTask, @Sendable (NodeController) -> Void)
    }

    private let condition = TimedCondition()
    private var queue: [Work] = []
    /// The jobs that run before `queue`.
    private var urgent: [(ControllerJob, StepWork)] = []
    private var stopping = false
    private let controller: NodeController
    private let clock = Clock()
    private var steps = StepMeter()
    private let stepHistory: StepHistory
    /// The caller that is waiting for controlled shutdown, and when it started (monotonic ms).
    private var departure: (done: DispatchSemaphore, begun: Int64)?
    private var reports = RecentSamples<ControllerReport>(windowSeconds: 30)
    private let removalIntervalMs: Int64
    /// When files that wait for deletion are next removed (monotonic ms); `nil` if there are none.
    private var nextRemoval: Int64?
    private let carryOut: @Sendable (NodeController.Effects) -> Void

    /// - Parameter removalInterval: the minimum time between two removals of files.
    init(
        _ controller: sending NodeController, removalInterval: TimeAmount, stepHistory: StepHistory,
        carryOut: @escaping @Sendable (NodeController.Effects) -> Void
    ) {
        self.controller = controller
        self.stepHistory = stepHistory
        removalIntervalMs = max(1, removalInterval.nanoseconds / 1_000_000)
        self.carryOut = carryOut
        Thread.detachNewThread { [self] in
            Thread.current.name = "controller"
            run()
        }
    }

    /// Runs `work` after all previously submitted work.
    func submit(as task: StepTask = .other, _ work: @escaping @Sendable (NodeController) -> Void) {
        condition.withLock { queue.append(.call(task, work)) }
        // Signal after unlocking, so that the woken thread does not block on the lock.
        condition.signal()
    }

    /// Runs `job` after all previously submitted work or, if it is urgent, as soon as possible.
    func submit(job: ControllerJob, as work: StepWork) {
        condition.withLock {
            if job.isUrgent { urgent.append((job, work)) } else { queue.append(.job(job, work)) }
        }
        condition.signal()
    }

    /// Passes the controller's metrics to the node's metrics aggregator.
    func report(to fold: MetricsAggregator) {
        submit(as: .metrics) { [self] controller in
            let latest = controller.report()
            let start = reports.windowStart(current: latest, now: clock.monotonicNs)
            var first = start.value
            first.createdMs = start.at / 1_000_000
            fold.take([first, latest])
        }
    }

    /// Performs controlled shutdown: hands over the node's leaderships, and blocks until that
    /// completes. It times out after 30 seconds, or 3 seconds without contact with a controller.
    func leave() {
        let done = DispatchSemaphore(value: 0)
        submit { [self] controller in
            departure = (done, clock.monotonicMs)
            controller.leave()
        }
        done.wait()
    }

    /// Stops the thread after all previously submitted work.
    func stop() {
        condition.lock()
        stopping = true
        condition.signal()
        condition.unlock()
    }

    private static let departureMs: Int64 = 30_000
    private static let noQuorumTimeoutMs: Int64 = 3000

    /// Wakes the caller of `leave` if controlled shutdown has completed or timed out.
    private func checkDeparture() {
        guard let departure else { return }
        let now = clock.monotonicMs
        let isUnrecoverable =
            now >= departure.begun + Self.departureMs
            || now >= max(departure.begun, controller.lastContactMs) + Self.noQuorumTimeoutMs
        guard controller.hasLeft || isUnrecoverable else { return }
        self.departure = nil
        departure.done.signal()
    }

    private func run() {
        while let round = nextRound(until: nextDeadline) {
            let now = clock.monotonicNs
            if now >= reports.nextDue {
                step(.metrics) { reports.add(controller.report(), now: now) }
            }
            defer {
                removeDueFiles()
                checkDeparture()
            }
            perform(round)
            // Fire the controller's timers only after the queued work, so that a message that has
            // already arrived is processed before a timeout for it.
            guard let due = controller.nextDeadline, due <= clock.monotonicMs else { continue }
            step(.timers) {
                controller.timersDue()
                carryOut(controller.takeEffects())
            }
        }
    }

    private func step(_ task: StepTask, _ body: () -> Void) {
        steps.begin(.task(task), now: clock.monotonicNs)
        body()
        endStep()
    }

    private func endStep() {
        let now = clock.monotonicNs
        guard let step = steps.end(now: now) else { return }
        stepHistory.add(step, client: step.work.client(), now: now)
    }

    /// Runs `round` in order, and urgent jobs as they arrive. Consecutive jobs form groups, which
    /// share a flush of the metadata log and are one step.
    private func perform(_ round: [Work]) {
        var rest = round[...]
        func nextJob() -> ControllerJob? {
            var next = condition.withLock { urgent.isEmpty ? nil : urgent.removeFirst() }
            if next == nil, case .job(let job, let work)? = rest.first {
                rest.removeFirst()
                next = (job, work)
            }
            guard let (job, work) = next else { return nil }
            steps.begin(work, now: clock.monotonicNs)
            return job
        }
        repeat {
            if controller.submit(taking: nextJob) {
                carryOut(controller.takeEffects())
                endStep()
            }
            if case .call(let task, let work)? = rest.first {
                rest.removeFirst()
                step(task) {
                    work(controller)
                    carryOut(controller.takeEffects())
                }
            }
        } while !rest.isEmpty
    }

    /// The longest wait for a file's deletion time, in ms, because the wall clock may jump.
    private static let maxRemovalWaitMs: Int64 = 60_000

    /// Starts the removal of the files that are due, and schedules the next one.
    private func removeDueFiles() {
        guard controller.nextFileRemoval != nil else {
            nextRemoval = nil
            return
        }
        let now = clock.monotonicMs
        if let nextRemoval, nextRemoval <= now {
            step(.fileRemoval) {
                controller.removeDueFiles()
                carryOut(controller.takeEffects())
            }
        }
        nextRemoval = controller.nextFileRemoval.map { due in
            let waitMs = min(max(0, due.saturatingSum(-clock.wallMs)), Self.maxRemovalWaitMs)
            return ((now + waitMs) / removalIntervalMs + 1) * removalIntervalMs
        }
    }

    private var nextDeadline: Int64? {
        // Poll during controlled shutdown, so that `leave` returns soon after it ends.
        let look = departure == nil ? Int64.max : clock.monotonicMs + 100
        let next = min(controller.nextDeadline ?? .max, nextRemoval ?? .max, look)
        return next == .max ? nil : next
    }

    /// Waits for submitted work. Returns an empty array at `deadline` (monotonic ms) or if there
    /// are only urgent jobs, and `nil` when the thread must stop.
    private func nextRound(until deadline: Int64?) -> [Work]? {
        condition.lock()
        defer { condition.unlock() }
        while queue.isEmpty, urgent.isEmpty {
            if stopping { return nil }
            if let deadline, deadline <= clock.monotonicMs { return [] }
            condition.wait(until: deadline?.saturatingProduct(1_000_000))
        }
        return exchange(&queue, with: [])
    }
}

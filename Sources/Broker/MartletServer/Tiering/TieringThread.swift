import BrokerCore
import Foundation
import KafkaWire
import NIOConcurrencyHelpers
import PosixFiles
import RemoteLog
import TieredStorage

/// Runs the node's `NodeTiering` and its timers serially on one thread. It passes requests to the
/// stores and background jobs to the I/O threads, and never waits for either.
final class TieringThread: @unchecked Sendable {
    // Sendable: `queue`, `latestView` and `stopping` are guarded by `condition`.
    typealias Work = @Sendable (NodeTiering, ClockReading) -> Void

    private let condition = TimedCondition()
    private var queue: [Work] = []
    /// The newest view that the core has not seen.
    private var latestView: BrokerView?
    private var stopping = false
    private let ended = ConditionLock(value: false)
    private let clock = Clock()
    private let stores: NodeStores
    private let pool: IOThreads
    private let carryOut: @Sendable (NodeTiering.Effects) -> Void

    /// Creates the queue. Submitted work waits until `start`.
    ///
    /// - Parameter carryOut: executes all effects except `work`.
    init(
        view: BrokerView, stores: NodeStores, pool: IOThreads,
        carryOut: @escaping @Sendable (NodeTiering.Effects) -> Void
    ) {
        latestView = view
        self.stores = stores
        self.pool = pool
        self.carryOut = carryOut
    }

    /// Starts the thread, which creates the core from the latest view.
    func start(_ environment: NodeEnvironment) {
        Thread.detachNewThread { [self] in
            Thread.current.name = "tiering"
            if let tiering = makeCore(environment) { run(tiering, environment) }
            ended.lock()
            ended.unlock(withValue: true)
        }
    }

    /// Passes a view to the core, before any work that is submitted later. It replaces a view that
    /// is still waiting.
    func publish(_ view: BrokerView) { update { latestView = view } }

    /// Runs `work` after all previously submitted work, unless the thread is stopping.
    func submit(_ work: @escaping Work) { update { queue.append(work) } }

    /// Stops the thread and waits for it, and then closes the stores.
    func stop() {
        update {
            stopping = true
            queue = []
            latestView = nil
        }
        ended.lock(whenValue: true)
        ended.unlock()
        stores.close()
    }

    private func update(_ change: () -> Void) {
        condition.lock()
        if !stopping { change() }
        condition.unlock()
        condition.signal()
    }

    /// Returns `nil` if the thread is already stopping.
    private func makeCore(_ environment: NodeEnvironment) -> NodeTiering? {
        condition.lock()
        let view = latestView
        condition.unlock()
        return view.map {
            NodeTiering(
                host: NodeTierHost($0, environment), seed: .random(in: 0 ... .max), now: clock.now)
        }
    }

    private func run(_ tiering: NodeTiering, _ environment: NodeEnvironment) {
        while let round = nextRound(until: tiering.nextDeadline, environment) {
            for work in round {
                work(tiering, clock.now)
                perform(tiering.takeEffects())
            }
            guard let due = tiering.nextDeadline, due <= clock.monotonicMs else { continue }
            tiering.timersDue(now: clock.now)
            perform(tiering.takeEffects())
        }
        tiering.stop()
    }

    private func perform(_ effects: NodeTiering.Effects) {
        for effect in effects.work {
            switch effect {
            case .request(let ticket, let role, let request):
                stores.perform(request, on: role) { [self] outcome in
                    submit { $0.completed(ticket, outcome, now: $1) }
                }
            case .job(let ticket, let work):
                pool.submit { [self] state in
                    guard case .active = state else { return }
                    let result = work()
                    submit { $0.finished(ticket, result, now: $1) }
                }
            }
        }
        carryOut(effects)
    }

    /// Waits for work. Returns an empty array at `deadline` (monotonic ms), and `nil` when the
    /// thread must stop.
    private func nextRound(until deadline: Int64?, _ environment: NodeEnvironment) -> [Work]? {
        condition.lock()
        defer { condition.unlock() }
        while !stopping, queue.isEmpty, latestView == nil {
            if let deadline, deadline <= clock.monotonicMs { return [] }
            condition.wait(until: deadline?.saturatingProduct(1_000_000))
        }
        if stopping { return nil }
        var round = exchange(&queue, with: [])
        if let view = latestView.take() {
            round.insert({ $0.published(NodeTierHost(view, environment), now: $1) }, at: 0)
        }
        return round
    }
}

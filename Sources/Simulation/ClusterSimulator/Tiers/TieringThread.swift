import BrokerCore
import RemoteLog
import TieredStorage

/// The tiering thread of a process. Runs the production `NodeTiering` against the world's store.
final class TieringThread {
    private unowned let node: SimulatedNode
    private unowned let process: NodeProcess
    private unowned let store: SimulatedStore
    private let environment: NodeEnvironment
    private let core: NodeTiering
    private let timer = NodeTimer()
    /// The scheduled time of the last task that was posted to this thread.
    private var lastPost: Int64 = 0
    /// The view that the core has yet to see.
    private var nextView: BrokerView?
    private var events = 0

    /// The number of events in one process above which the core is considered to be in a busy loop.
    private static let maxEvents = 50_000

    init(
        _ process: NodeProcess, on node: SimulatedNode, environment: NodeEnvironment,
        store: SimulatedStore
    ) {
        self.node = node
        self.process = process
        self.store = store
        self.environment = environment
        core = NodeTiering(
            host: NodeTierHost(process.view, environment), seed: store.draws.next(), now: node.now)
        published(process.view)
    }

    /// Passes on a new view, unless a later one replaces it first.
    func published(_ view: BrokerView) {
        let isPosted = nextView != nil
        nextView = view
        guard !isPosted else { return }
        post { [self] in
            guard let view = nextView else { return }
            nextView = nil
            core.published(NodeTierHost(view, environment), now: node.now)
        }
    }

    func submit(_ job: TieringJob) { post { [self] in core.submit(job, now: node.now) } }

    /// Breaks retain cycles after the process has ended.
    func stop() { core.stop() }

    /// Runs `action` after the tasks that were posted earlier. The thread is occasionally slow.
    private func post(_ action: @escaping () -> Void) {
        let now = node.world.scheduler.now
        let delayUs = store.draws.draw(store.draws.chance(1) ? 200...100_000 : 1...200)
        lastPost = max(lastPost, now + delayUs * 1000)
        node.after(lastPost - now, process.generation) { [self] in run(action) }
    }

    private func run(_ action: () -> Void) {
        events += 1
        if events == Self.maxEvents {
            node.world.violation("the tiering thread of \(node.name) is in a busy loop")
        }
        guard events < Self.maxEvents else { return }
        action()
        let effects = core.takeEffects()
        for work in effects.work { start(work) }
        process.carryOut(effects)
        timer.set(core.nextDeadline.flatMap(Self.nanoseconds), on: node, process.generation) {
            [self] in run { core.timersDue(now: node.now) }
        }
    }

    private static func nanoseconds(_ ms: Int64) -> Int64? {
        ms < .max / 2_000_000 ? ms * 1_000_000 : nil
    }

    private func start(_ work: StoreScheduler.Effect) {
        switch work {
        case .request(let ticket, let role, let request):
            if role == .source, request.isChange {
                node.world.violation("\(node.name) changes the store of a read-only topic")
            }
            store.send(request, from: node) { [self] outcome in
                post { [self] in core.completed(ticket, outcome, now: node.now) }
            }
        case .job(let ticket, let job):
            node.after(store.draws.draw(10...10_000) * 1000, process.generation) { [self] in
                process.whenNotFlushing { [self] in
                    let result = job()
                    post { [self] in core.finished(ticket, result, now: node.now) }
                }
            }
        }
    }
}

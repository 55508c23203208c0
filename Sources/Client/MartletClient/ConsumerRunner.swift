import ClientCore
import CoreMetrics
import Logging
import NIOCore
import Synchronization

/// Connects tasks to a consumer's state machine, and delivers its rebalance events. Nothing in it
/// retains the `Consumer`, except a rebalance handler that captures it.
final class ConsumerRunner: Sendable {
    typealias Handler = @Sendable (RebalanceEvent) async -> Void

    let loop: ClientLoop<ConsumerCore>
    let waiters: ConsumerWaiters
    let progress: ReadProgress
    private let hasClosed = Atomic(false)

    private struct Events {
        var handler: Handler?
        /// The events that wait for the handler, with their tickets.
        var queue: [(RebalanceEvent, UInt64?)] = []
        var isHandling = false
        /// The task that runs the handler, and the ticket of its event.
        var running: (task: SenderID, ticket: UInt64?)?
    }
    private let events = Mutex(Events())

    /// - Throws: `invalidSetting`.
    init(
        _ settings: ConsumerSettings, log: Logger, metrics: any MetricsFactory,
        interceptors: [any ConsumerInterceptor], group: any EventLoopGroup
    ) throws(ClientError) {
        let waiters = ConsumerWaiters(interceptors)
        let progress = ReadProgress()
        self.waiters = waiters
        self.progress = progress
        var core = ConsumerCore(settings, seed: .random(in: 0 ... .max))
        core.supervisesReader = true
        loop = try ClientLoop(
            core, kind: .consumer, network: settings.network, log: log, metrics: metrics,
            group: group, prepare: { progress.apply(to: &$0) }
        ) { outputs in
            for output in outputs { waiters.emit(output) }
        }
        waiters.onRebalance { [weak self] in self?.handle($0, ticket: $1) }
    }

    /// Whether `close` has been called.
    var isClosed: Bool { hasClosed.load(ordering: .acquiring) }

    /// Runs `body` on the state machine, whose positions are current then, and advances it.
    func change<Value>(
        _ body: (inout ConsumerCore, ClientInstant) throws(ClientError) -> Value
    ) throws(ClientError) -> Value {
        try loop.enter { core, now in
            progress.apply(to: &core)
            return (Result { () throws(ClientError) in try body(&core, now) }, true)
        }.get()
    }

    /// Like `change`, for a change after which the reader's records may not be deliverable.
    func move(
        _ body: (inout ConsumerCore, ClientInstant) throws(ClientError) -> Void
    ) throws(ClientError) {
        defer { progress.invalidate() }
        try change(body)
    }

    /// Reads from the state machine, whose positions are current then.
    func read<Value>(_ body: (ConsumerCore) -> Value) -> Value {
        loop.enterUntimed { core in
            progress.apply(to: &core)
            return (body(core), false)
        }
    }

    // MARK: Rebalances

    func setHandler(_ handler: Handler?) {
        // The previous handler may be the consumer's last owner, so it outlives the lock.
        _ = events.withLock { exchange(&$0.handler, with: handler) }
    }

    /// Delivers events to the handler in order, on a task that runs while any are queued.
    private func handle(_ event: RebalanceEvent, ticket: UInt64?) {
        progress.invalidate()
        let (starts, hasHandler) = events.withLock { events in
            events.queue.append((event, ticket))
            return (!exchange(&events.isHandling, with: true), events.handler != nil)
        }
        guard starts else { return }
        guard hasHandler else {
            while let (_, ticket) = nextEvent() { finish(ticket) }
            return
        }
        Task {
            while let (event, ticket) = nextEvent() {
                let handler = events.withLock { events in
                    events.running = (.current, ticket)
                    return events.handler
                }
                await handler?(event)
                events.withLock { $0.running = nil }
                finish(ticket)
            }
        }
    }

    /// Whether the calling task is the rebalance handler, which no departure can wait for.
    var isInHandler: Bool { events.withLock { $0.running?.task == .current } }

    /// Completes the running event and all later ones without the handler.
    private func bypassHandler() {
        setHandler(nil)
        finish(events.withLock { $0.running?.ticket })
        while let (_, ticket) = nextEvent() { finish(ticket) }
    }

    private func nextEvent() -> (RebalanceEvent, UInt64?)? {
        events.withLock { events in
            events.isHandling = !events.queue.isEmpty
            return events.isHandling ? events.queue.removeFirst() : nil
        }
    }

    private func finish(_ ticket: UInt64?) {
        guard let ticket else { return }
        loop.enter { core, now in
            progress.apply(to: &core)
            return (core.finishRebalance(ticket, now: now), true)
        }
        progress.invalidate()
    }

    // MARK: Shutdown

    /// Leaves the group within `timeout`, and stops the loop. It ignores cancellation.
    func close(timeout: Duration) async {
        hasClosed.store(true, ordering: .releasing)
        waiters.close()
        let left = waiters.awaitDeparture()
        loop.enter { core, now in
            progress.apply(to: &core)
            return (core.leave(now: now), true)
        }
        if isInHandler { bypassHandler() }
        let deadline = ClientLoop<ConsumerCore>.now + timeout
        loop.at(deadline) { [weak left] in left?.end(.failure(.timedOut("leaving the group"))) }
        if case .failure = await left.outcome(), !read(\.hasLeft) {
            loop.log.warning(
                """
                closing before the consumer has committed and left its group, so records may be \
                repeated, and its partitions stay unread until its session expires
                """)
        }
        await loop.stop(by: deadline) { core, now in core.shutDown(now: now) }
        waiters.endDepartureWaits()
        progress.hold(nil, serial: 0)
        setHandler(nil)
        // As with the handler, the predicate is released outside the lock.
        _ = loop.enterUntimed { core in (core.takePattern(), false) }
    }
}

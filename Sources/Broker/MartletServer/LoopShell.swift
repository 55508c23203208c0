import BrokerCore
import BrokerMetrics
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire
import LogStorage
import NIOCore
import PartitionCells
import Synchronization

/// Performs the I/O of one event loop. It passes socket and timer events to the broker's request
/// logic (`BrokerLoop`), executes the effects that this returns, and has no broker logic itself.
///
/// Everything here runs on the event loop's thread.
final class LoopShell: @unchecked Sendable {
    // Sendable: the methods that other threads may call hop to the event loop before they access
    // mutable state that is not synchronized.
    let eventLoop: any EventLoop
    let log: EventLog
    let progress = LoopProgress()
    let stepHistory: StepHistory
    private var steps = StepMeter()
    /// Whether the current step continues after `drain`.
    private var isStepHeld = false
    /// The API of the latest request in the current read; `nil` before the first.
    private var readKey: Int16?
    private let core: BrokerLoop
    private unowned let node: NodeShell
    private let clock: Clock
    private var handlers: [ConnectionID: ConnectionHandler] = [:]
    private var unflushed: [ConnectionHandler] = []
    private var unswept: [ConnectionID] = []
    private var timer: Scheduled<Void>?
    private var timerInstant = Int64.max
    private var flushes: [(cell: PartitionCell, urgency: FlushUrgency)] = []
    private var isDraining = false
    /// The batch of the broker logic's effects, such as responses to send, that is being executed.
    private var effects: [LoopEffect] = []
    /// When bytes last arrived from a client. If requests are being timed, the monotonic time is
    /// read again for each further request in the same read.
    private var arrival = ClockReading(wallMs: 0, monotonicNs: 0)
    private var isArrivalFresh = false
    private var lastReader: ConnectionID?
    /// When the event loop started to hold responses back in order to flush them together
    /// (monotonic ns); `nil` while it is not doing so.
    private var batchingSince: Int64?
    private static let maxBatchingNs: Int64 = 500_000
    private var isWatchingSlices = false
    private let peers: PeerShell
    private let maintenance: MaintenanceThread
    /// The core's `appendMark` when maintenance was last requested.
    private var appendMark = 0
    /// The newest view that the core has not seen.
    private let offeredView = Mutex<BrokerView?>(nil)
    private let hasOfferedView = Atomic(false)
    private let isConnected = Atomic(false)
    /// The thread's recent CPU time, in ns.
    private var cpuTimes = RecentSamples<Int64>(windowSeconds: 15)
    /// The scheduler time slice that an event loop's thread requests, in ns. It is short, so that a
    /// waking loop preempts a thread with a longer slice (ADR 22).
    static let sliceNs: UInt64 = 100_000

    init(
        core: BrokerLoop, eventLoop: any EventLoop, node: NodeShell, clock: Clock,
        log: EventLog, peers: PeerSettings,
        certificates: NodeCertificates, links: LinkSecurity
    ) {
        self.core = core
        self.eventLoop = eventLoop
        self.node = node
        self.clock = clock
        self.log = log
        self.maintenance = node.maintenance
        stepHistory = StepHistory(thread: "loop-\(core.index)") { log.report($0) }
        self.peers = PeerShell(
            eventLoop: eventLoop, clock: clock, settings: peers, certificates: certificates,
            links: links)
        self.peers.answered = { [unowned self] id, outcome in
            self.node.peerResponded(outcome)
            core.peerResponded(id, outcome, now: beginEvent(.task(.nodeResponse)))
            drain()
        }
        self.peers.inStep = { [unowned self] in step(.nodeResponse, $0) }
        eventLoop.requestScheduling(sliceNs: Self.sliceNs, log: log)
        eventLoop.execute { [progress] in progress.identifyThread() }
    }

    /// Prepares the core for an event, and returns the current time. The caller must `drain`.
    private func beginEvent(_ work: StepWork) -> ClockReading {
        let now = clock.now
        steps.begin(work, now: now.monotonicNs)
        progress.beginEvent(now: now.monotonicNs)
        if now.monotonicNs >= cpuTimes.nextDue {
            cpuTimes.add(Clock.threadTime, now: now.monotonicNs)
            core.ageMetrics(now: now.monotonicNs)
        }
        if hasOfferedView.load(ordering: .relaxed) {
            steps.rename(.task(.metadata))
            adoptView()
            steps.begin(work, now: clock.monotonicNs)
        }
        return now
    }

    // MARK: Steps

    /// Measures `body` as one step, however many events it handles. Must run on the event loop.
    func step(_ task: StepTask, _ body: () -> Void) {
        guard !isStepHeld else { return body() }
        isStepHeld = true
        steps.begin(.task(task), now: clock.monotonicNs)
        body()
        isStepHeld = false
        endStep()
    }

    private func endStep() {
        guard !isStepHeld else { return }
        let now = clock.monotonicNs
        guard let step = steps.end(now: now) else { return }
        stepHistory.add(step, client: step.work.client(connected: core.client(of:)), now: now)
    }

    /// Attributes the current step to a frame's API. The clock is read only if the API differs from
    /// that of the previous frame in the same read.
    private func attribute(_ frame: RawSpan, of connection: ConnectionID) {
        guard frame.byteCount >= 2 else { return }
        let key = frame.unsafeLoadUnaligned(as: Int16.self).bigEndian
        guard key != readKey else { return }
        if readKey == nil {
            steps.rename(.frames(apiKey: key, connection))
        } else {
            steps.begin(.frames(apiKey: key, connection), now: clock.monotonicNs)
        }
        readKey = key
    }

    /// Returns the work of the request that waits under `ticket`.
    private func work(of ticket: WaitTicket) -> StepWork {
        core.request(waitingUnder: ticket).map(StepWork.request) ?? .task(.other)
    }

    // MARK: Connection events

    func opened(
        _ handler: ConnectionHandler, listener: String, serves: APIListeners, clientAddress: String
    ) {
        handlers[handler.id] = handler
        isConnected.store(true, ordering: .relaxed)
        let now = beginEvent(.task(.connections))
        core.connected(
            handler.id, listener: listener, serves: serves, clientAddress: clientAddress, now: now)
        // Execute the effects now, because admitting the new connection may close other
        // connections.
        drain()
    }

    /// Sets the connection's principal from the client's certificate.
    func identified(_ handler: ConnectionHandler, as principal: Principal) {
        core.identified(handler.id, as: principal)
    }

    func handshakeEnded(_ handler: ConnectionHandler, _ outcome: HandshakeOutcome) {
        core.handshakeEnded(handler.id, succeeded: outcome == .succeeded)
    }

    func closed(_ handler: ConnectionHandler) {
        node.logins.forget(handler.id)
        let wasOpen = handlers.removeValue(forKey: handler.id) != nil
        isConnected.store(!handlers.isEmpty, ordering: .relaxed)
        guard wasOpen else { return }
        if !steps.isRunning { steps.begin(.task(.connections), now: clock.monotonicNs) }
        core.disconnected(handler.id)
        drain()
    }

    /// Records that bytes have arrived on a connection.
    func recordActivity(from handler: ConnectionHandler) {
        arrival = beginEvent(.task(.connections))
        readKey = nil
        isArrivalFresh = true
        core.bytesArrived(from: handler.id, now: arrival)
    }

    func received(_ frame: inout MutableRawSpan, on handler: ConnectionHandler, isFollowed: Bool) {
        // Frames from one read share the wall-clock time that is used for record timestamps.
        if !isArrivalFresh, core.needsClockReading { arrival.monotonicNs = clock.monotonicNs }
        isArrivalFresh = false
        attribute(frame.bytes, of: handler.id)
        core.received(
            &frame, on: handler.id, isFollowed: isFollowed || batchingSince != nil, now: arrival)
        if !core.awaitsNextFrame { carryOut() }
    }

    /// Called after each socket read. It flushes the responses to the first connection read in an
    /// event loop iteration immediately, and holds back later ones until the iteration ends or 0.5
    /// ms have passed (ADR 23).
    func readEnded(on handler: ConnectionHandler) {
        // Flush immediately if this connection was also the last one read. An event loop iteration
        // reads each connection once, so it is the only active one, or is about to close.
        guard handler.id != lastReader else { return drain() }
        lastReader = handler.id
        if let since = batchingSince {
            guard arrival.monotonicNs - since >= Self.maxBatchingNs else {
                if core.isTiming { core.worked(until: clock.monotonicNs) }
                return endStep()
            }
        } else {
            // Flush the held-back responses in a task, which NIO runs only after it has read all
            // ready sockets.
            eventLoop.execute { [self] in
                batchingSince = nil
                drain()
            }
        }
        batchingSince = arrival.monotonicNs
        drain()
    }

    // MARK: External events

    /// Runs `event` on the loop's thread, unless the loop is shutting down. May be called from any
    /// thread.
    func submit(
        as task: StepTask = .other, _ event: @escaping @Sendable (BrokerLoop, ClockReading) -> Void
    ) {
        execute { [self] in
            event(core, beginEvent(.task(task)))
            drain()
        }
    }

    /// Completes a delayed request or a callback with `result`. May be called from any thread.
    func complete(_ ticket: WaitTicket, _ result: WaitResult) {
        execute { [self] in finish(ticket, result) }
    }

    private func finish(_ ticket: WaitTicket, _ result: WaitResult) {
        core.completed(ticket, with: result, now: beginEvent(work(of: ticket)))
        drain()
    }

    /// The effects of one call to the node's controller that concern one event loop.
    struct Delivery: Sendable {
        /// The controller's requests to other nodes, whose connections this loop serves.
        var requests: [PeerRequest] = []
        var wakes: [WaitTicket] = []
        var completions: [(ticket: WaitTicket, result: WaitResult)] = []
    }

    /// Applies the latest view and then the controller's effects, with one wakeup of the loop. May
    /// be called from any thread.
    func deliver(_ delivery: Delivery) {
        execute { [self] in
            step(.other) {
                for request in delivery.requests { node.controllerPeers?.submit(request) }
                let now = beginEvent(.task(delivery.wakes.isEmpty ? .metadata : .delayedRequests))
                if !delivery.wakes.isEmpty { core.woken(delivery.wakes, now: now) }
                drain()
                for (ticket, result) in delivery.completions { finish(ticket, result) }
            }
        }
    }

    /// Applies new SASL settings to the connections, incoming and outgoing, that are opened from
    /// now on. May be called from any thread.
    func use(_ logins: SaslOptions) {
        execute { [self] in
            core.logins = logins.listeners
            peers.use(logins)
        }
    }

    // MARK: Views

    /// Whether the loop serves a connection. May be read on any thread.
    var hasConnections: Bool { isConnected.load(ordering: .relaxed) }

    /// Makes the loop adopt `view` before its next event, without waking it. The view replaces one
    /// that is still waiting. May be called from any thread.
    func offer(_ view: BrokerView) {
        // Release the replaced view outside of the lock.
        _ = offeredView.withLock { offered in
            hasOfferedView.store(true, ordering: .relaxed)
            return exchange(&offered, with: view)
        }
    }

    /// Wakes the loop if a view is waiting. May be called from any thread.
    func wakeForView() {
        if hasOfferedView.load(ordering: .relaxed) { submit(as: .metadata) { _, _ in } }
    }

    private func adoptView() {
        let view = offeredView.withLock { offered in
            hasOfferedView.store(false, ordering: .relaxed)
            return offered.take()
        }
        if let view { core.published(view) }
    }

    // MARK: Memory

    var isMemoryShort: Bool { node.memory.isShort }

    /// See `BrokerLoop.sendFailed`.
    func sendFailed(_ slice: FileSlice) { submit { core, _ in core.sendFailed(slice) } }

    /// Reports the bytes that a connection currently holds to the memory budget.
    func holds(_ connection: ConnectionID, _ bytes: Int, receiving frame: MemoryBudget.Frame? = nil)
    {
        node.memory.holds(connection, bytes, receiving: frame, on: self)
    }

    /// Pauses, resumes or closes a connection as the node's memory budget directs. A pause must be
    /// applied on the event loop; the other orders may come from any thread.
    func applyBudgetOrder(_ order: MemoryBudget.Order) {
        switch order {
        case .pause(let id):
            // A pause results from the connection's own `holds` call and must apply synchronously.
            // Otherwise the next read would already be requested, and another thread's `resume`
            // could overtake the pause.
            eventLoop.assertInEventLoop()
            handlers[id]?.pause(.memory)
        case .resume(let id): execute { [self] in handlers[id]?.resume(.memory) }
        case .close(let id):
            execute { [self] in
                log.connectionClosed(
                    id,
                    "the broker is low on memory, and the connection held buffers without making "
                        + "enough progress")
                handlers[id]?.close()
            }
        }
    }

    /// Registers a connection that has buffers, so that they are released within seconds if it is
    /// idle.
    func sweepLater(_ connection: ConnectionID) {
        unswept.append(connection)
        guard unswept.count == 1 else { return }
        eventLoop.scheduleTask(in: .seconds(1)) { [self] in
            let due = unswept
            unswept = []
            step(.connections) { for id in due { handlers[id]?.sweep() } }
        }
    }

    /// Passes this event loop's metrics to the node's metrics aggregator. May be called from any
    /// thread.
    func report(to fold: MetricsAggregator) {
        execute { [self] in
            let now = clock.monotonicNs
            steps.begin(.task(.metrics), now: now)
            defer { endStep() }
            let busy = Clock.threadTime
            var report = core.report(now: now)
            let start = cpuTimes.windowStart(current: busy, now: now)
            if now > start.at {
                let busyRatio = Double(busy - start.value) / Double(now - start.at)
                report.idleRatio = min(1, max(0, 1 - busyRatio))
            }
            fold.take(report)
        }
    }

    private func execute(_ work: @escaping @Sendable () -> Void) {
        node.whileLoopsRun { eventLoop.execute(work) }
    }

    // MARK: Effects

    /// Executes all effects, flushes the queued responses and schedules the timer.
    func drain() {
        if progress.eventStart == 0 { progress.beginEvent(now: clock.monotonicNs) }
        if !steps.isRunning { steps.begin(.task(.responses), now: clock.monotonicNs) }
        carryOut()
        guard !isDraining else { return }
        flush()
        progress.endEvent()
        scheduleTimer()
        endStep()
        guard core.appendMark != appendMark else { return }
        appendMark = core.appendMark
        maintenance.request(.afterLogChange)
    }

    private func flush() {
        let worked = core.isTiming ? clock.monotonicNs : nil
        if let worked { core.worked(until: worked) }
        let hasResponses = !unflushed.isEmpty
        for handler in unflushed {
            handler.flush()
            if handler.checkSlices() { watchSlices() }
        }
        unflushed.clear()
        if let worked { core.sent(now: hasResponses ? clock.monotonicNs : worked) }
    }

    private func carryOut() {
        guard !isDraining else { return }
        isDraining = true
        defer { isDraining = false }
        while true {
            core.takeEffects(into: &effects)
            if effects.isEmpty { return }
            requestFlushes()
            for effect in effects { carryOut(effect) }
        }
    }

    /// Requests the flushes among the effects together, so that they share a sync, and first, so
    /// that the sync overlaps replication.
    private func requestFlushes() {
        for case .flush(let cell, let urgency) in effects { flushes.append((cell, urgency)) }
        guard !flushes.isEmpty else { return }
        node.flush(flushes)
        flushes.clear()
    }

    private func carryOut(_ effect: LoopEffect) {
        switch effect {
        case .send(let id, let response):
            guard let handler = handlers[id] else { return }
            // End the request's processing time here, because `send` may write records to the
            // socket immediately, and that counts as response send time.
            if core.isTiming, !response.slices.isEmpty { core.worked(until: clock.monotonicNs) }
            handler.send(response)
            if unflushed.last !== handler { unflushed.append(handler) }
        case .close(let id, let reason, let isRoutine):
            log.connectionClosed(id, reason, isRoutine: isRoutine)
            guard let handler = handlers.removeValue(forKey: id) else { return }
            handler.flush()
            handler.close()
        case .wake(let tickets):
            core.woken(tickets, now: clock.now)
            node.wake(tickets, except: core.index)
        // See `requestFlushes`.
        case .flush: break
        case .controller(let job): node.submit(job, as: work(of: job.ticket))
        case .background(let job): node.submit(job)
        case .tiering(let job): node.submit(job)
        case .warm(let slices, let ticket): node.warm(slices, ticket)
        case .peer(let request): peers.submit(request)
        case .brokerDisconnected(let id, let epoch):
            node.onController { $0.brokerDisconnected(id, epoch: epoch) }
        case .isr(let proposals): node.onController { $0.propose(proposals) }
        case .complete(let ticket, let result): node.complete(ticket, result)
        case .reloadCoordinator(let cell): node.onController { $0.reloadCoordinator(cell) }
        case .directoryFailed(let path, let error): node.directoryFailed(path, error)
        case .report(let event): log.report(event)
        case .pauseReading(let id, let reason): handlers[id]?.pause(.init(reason))
        case .resumeReading(let id, let reason): handlers[id]?.resume(.init(reason))
        case .checkCredentials(let id, let listener, let evidence):
            node.logins.check(evidence, of: id, listener: listener) { [self] verdict in
                submit { $0.credentialsChecked(of: id, verdict, now: $1) }
            }
        case .loggedIn(let id): handlers[id]?.loggedIn()
        case .holding(let id, let bytes): handlers[id]?.requestsHold(bytes)
        }
    }

    /// The interval at which the records that are waiting to be sent from log files are checked for
    /// truncation of the log.
    private static let sliceCheck = TimeAmount.milliseconds(250)

    /// Periodically closes the connections whose unsent records have been truncated from the log,
    /// for as long as any connection has records waiting to be sent.
    private func watchSlices() {
        guard !isWatchingSlices else { return }
        isWatchingSlices = true
        eventLoop.scheduleTask(in: Self.sliceCheck) { [self] in
            isWatchingSlices = false
            let waiting = Array(handlers.values).filter { $0.checkSlices() }
            if !waiting.isEmpty { watchSlices() }
        }
    }

    /// The shortest delay of the timer, in ns. NIO runs all tasks that are due before it polls the
    /// sockets again, so the slices of a long task would otherwise run without a break.
    private static let minTimerNs: Int64 = 50_000

    private func scheduleTimer() {
        guard let next = core.nextDeadline, next < timerInstant else { return }
        timer?.cancel()
        timerInstant = next
        let delay = max(Self.minTimerNs, next - clock.now.monotonicNs)
        timer = eventLoop.scheduleTask(in: .nanoseconds(delay)) { [self] in
            timer = nil
            timerInstant = .max
            core.timersDue(now: beginEvent(.task(.timers)))
            drain()
        }
    }
}

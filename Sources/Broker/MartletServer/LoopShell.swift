import BrokerCore
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import LogStorage
import NIOCore
import Replication

/// The shell of one event loop: carries out what its `BrokerLoop` asks for. Decides nothing.
///
/// Everything here runs on the event loop's thread.
final class LoopShell: @unchecked Sendable {
    // Sendable: `submit` alone may be called from other threads; it hops to the event loop.
    let eventLoop: any EventLoop
    let log: EventLog
    private let core: BrokerLoop
    private unowned let node: NodeShell
    private let clock: Clock
    private var handlers: [ConnectionID: ConnectionHandler] = [:]
    private var unflushed: [ConnectionHandler] = []
    private var unswept: [ConnectionID] = []
    private var timer: Scheduled<Void>?
    private var timerInstant = Int64.max
    private var isDraining = false
    /// What is being carried out.
    private var effects: [LoopEffect] = []
    /// When the last bytes came. The clock is read again for requests in them that are timed.
    private var arrival = ClockReading(wallMs: 0, monotonicNs: 0)
    private var isArrivalFresh = false
    private var lastReader: ConnectionID?
    /// Since when the answers of this wake wait for each other (monotonic, ns).
    private var gatheringSince: Int64?
    private static let longestGatheringNs: Int64 = 500_000
    private var isWatchingSlices = false
    private let peers: PeerShell
    /// A thread that wakes takes the core from one with longer slices than its own (ADR 22).
    private static let sliceNs: UInt64 = 100_000

    init(
        core: BrokerLoop, eventLoop: any EventLoop, node: NodeShell, clock: Clock,
        log: EventLog, peers: PeerSettings,
        certificates: NodeCertificates
    ) {
        self.core = core
        self.eventLoop = eventLoop
        self.node = node
        self.clock = clock
        self.log = log
        self.peers = PeerShell(
            eventLoop: eventLoop, clock: clock, settings: peers, certificates: certificates)
        self.peers.answered = { [unowned self] id, outcome in
            core.peerAnswered(id, outcome, now: clock.now)
            drain()
        }
        eventLoop.askForScheduling(sliceNs: Self.sliceNs, log: log)
    }

    // MARK: Events of connections

    func opened(
        _ handler: ConnectionHandler, listener: String, serves: APIListeners, clientAddress: String
    ) {
        handlers[handler.id] = handler
        core.connected(
            handler.id, listener: listener, serves: serves, clientAddress: clientAddress,
            now: clock.now)
        // Others may have to make room.
        drain()
    }

    /// The client's certificate says who it is.
    func identified(_ handler: ConnectionHandler, as principal: Principal) {
        core.identified(handler.id, as: principal)
    }

    func closed(_ handler: ConnectionHandler) {
        node.logins.forget(handler.id)
        guard handlers.removeValue(forKey: handler.id) != nil else { return }
        core.disconnected(handler.id)
        drain()
    }

    /// Bytes came in.
    func heard(from handler: ConnectionHandler) {
        arrival = clock.now
        isArrivalFresh = true
        core.heard(from: handler.id, now: arrival)
    }

    func received(_ frame: inout MutableRawSpan, on handler: ConnectionHandler, isFollowed: Bool) {
        // What comes in one read comes at one time, as far as records' timestamps go.
        if !isArrivalFresh, core.wantsInstant { arrival.monotonicNs = clock.monotonicNs }
        isArrivalFresh = false
        core.received(
            &frame, on: handler.id, isFollowed: isFollowed || gatheringSince != nil, now: arrival)
        if !core.awaitsNextFrame { carryOut() }
    }

    /// The first read of a wake is answered at once, the others together at its end (ADR 23).
    func readEnded(on handler: ConnectionHandler) {
        // A wake reads a connection once. Twice in a row it is alone, or about to close.
        guard handler.id != lastReader else { return drain() }
        lastReader = handler.id
        if let since = gatheringSince {
            guard arrival.monotonicNs - since >= Self.longestGatheringNs else {
                if core.isTiming { core.worked(until: clock.monotonicNs) }
                return
            }
        } else {
            // Tasks run once all that woke the loop is read.
            eventLoop.execute { [self] in
                gatheringSince = nil
                drain()
            }
        }
        gatheringSince = arrival.monotonicNs
        drain()
    }

    // MARK: Events of others

    /// Runs `event` on the loop's thread, unless the loop is about to end; from any thread.
    func submit(_ event: @escaping @Sendable (BrokerLoop, ClockReading) -> Void) {
        execute { [self] in
            event(core, clock.now)
            drain()
        }
    }

    /// Switches new connections, incoming and outgoing, to `logins`; from any thread.
    func use(_ logins: LoginOptions) {
        execute { [self] in
            core.logins = logins.listeners
            peers.use(logins)
        }
    }

    // MARK: Memory

    var isMemoryShort: Bool { node.memory.isShort }

    /// The connection holds so many bytes now.
    func holds(_ connection: ConnectionID, _ bytes: Int) {
        node.memory.holds(connection, bytes, on: self)
    }

    /// Does what the memory budget says; from any thread.
    func obey(_ order: MemoryBudget.Order) {
        switch order {
        case .pause(let id):
            // It answers the connection's own `holds`. Any later, the next read would be asked for
            // already, and another thread's `resume` could overtake it.
            eventLoop.assertInEventLoop()
            handlers[id]?.pause(.memory)
        case .resume(let id): execute { [self] in handlers[id]?.resume(.memory) }
        case .close(let id):
            execute { [self] in
                log.connectionClosed(id, "it held memory that is short and made no progress")
                handlers[id]?.close()
            }
        }
    }

    /// The connection has buffers that the next `sweep` is to look at.
    func sweepLater(_ connection: ConnectionID) { unswept.append(connection) }

    /// Gives back what connections keep that are not used; from any thread.
    func sweep() {
        execute { [self] in
            let due = unswept
            unswept = []
            for id in due { handlers[id]?.sweep() }
        }
    }

    /// Tells what the loop has counted; from any thread.
    func report(to fold: NodeFold) {
        execute { [self] in fold.take(core.report(now: clock.monotonicNs)) }
    }

    private func execute(_ work: @escaping @Sendable () -> Void) {
        node.whileLoopsRun { eventLoop.execute(work) }
    }

    // MARK: Effects

    /// Carries out all effects, sends what was queued, sets the timer.
    func drain() {
        carryOut()
        guard !isDraining else { return }
        flush()
        scheduleTimer()
    }

    private func flush() {
        let worked = core.isTiming ? clock.monotonicNs : nil
        if let worked { core.worked(until: worked) }
        let hasAnswers = !unflushed.isEmpty
        for handler in unflushed {
            handler.flush()
            if handler.checkSlices() { watchSlices() }
        }
        unflushed.clear()
        if let worked { core.sent(now: hasAnswers ? clock.monotonicNs : worked) }
    }

    private func carryOut() {
        guard !isDraining else { return }
        isDraining = true
        defer { isDraining = false }
        while true {
            core.takeEffects(into: &effects)
            if effects.isEmpty { return }
            for effect in effects { carryOut(effect) }
        }
    }

    private func carryOut(_ effect: LoopEffect) {
        switch effect {
        case .send(let id, let response):
            guard let handler = handlers[id] else { return }
            // Records may leave at once, which counts as sending.
            if core.isTiming, !response.slices.isEmpty { core.worked(until: clock.monotonicNs) }
            handler.send(response)
            if unflushed.last !== handler { unflushed.append(handler) }
        case .close(let id, let reason):
            log.connectionClosed(id, reason)
            guard let handler = handlers.removeValue(forKey: id) else { return }
            handler.flush()
            handler.close()
        case .wake(let tickets):
            core.woken(tickets, now: clock.now)
            node.wake(tickets, except: core.index)
        case .flush(let cell, let urgency): node.flush(cell, urgency)
        case .controller(let job): node.submit(job)
        case .background(let job): node.submit(job)
        case .warm(let slices, let ticket): node.warm(slices, ticket)
        case .peer(let request): peers.submit(request)
        case .brokerDisconnected(let id, let epoch):
            node.onController { $0.brokerDisconnected(id, epoch: epoch) }
        case .isr(let proposal): node.onController { $0.propose([proposal]) }
        case .complete(let ticket, let message): node.complete(ticket, message)
        case .reloadCoordinator(let cell): node.onController { $0.reloadCoordinator(cell) }
        case .directoryFailed(let path, let error): node.directoryFailed(path, error)
        case .report(let event): log.report(event)
        case .pauseReading(let id, let reason): handlers[id]?.pause(.init(reason))
        case .resumeReading(let id, let reason): handlers[id]?.resume(.init(reason))
        case .checkLogin(let id, let listener, let evidence):
            node.logins.check(evidence, of: id, listener: listener) { [self] verdict in
                submit { $0.loginChecked(of: id, verdict, now: $1) }
            }
        case .loggedIn(let id): handlers[id]?.loggedIn()
        case .holding(let id, let bytes): handlers[id]?.requestsHold(bytes)
        }
    }

    /// How long a connection may try to send records that are gone.
    private static let sliceCheck = TimeAmount.milliseconds(250)

    /// Looks after the records that clients have yet to read, for as long as there are any.
    private func watchSlices() {
        guard !isWatchingSlices else { return }
        isWatchingSlices = true
        eventLoop.scheduleTask(in: Self.sliceCheck) { [self] in
            isWatchingSlices = false
            let waiting = Array(handlers.values).filter { $0.checkSlices() }
            if !waiting.isEmpty { watchSlices() }
        }
    }

    private func scheduleTimer() {
        guard let next = core.nextDeadline, next < timerInstant else { return }
        timer?.cancel()
        timerInstant = next
        let delay = max(0, next - clock.now.monotonicNs)
        timer = eventLoop.scheduleTask(in: .nanoseconds(delay)) { [self] in
            timer = nil
            timerInstant = .max
            core.timersDue(now: clock.now)
            drain()
        }
    }
}

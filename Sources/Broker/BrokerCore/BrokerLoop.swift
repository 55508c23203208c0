import BrokerMetrics
import KafkaProtocol
public import KafkaSecurity
import KafkaWire
import LogStorage
import Replication

/// The core of one event loop: the connections it serves and the requests that wait on it.
///
/// Events come in through `connected`, `received`, `disconnected`, `woken`, `completed`,
/// `timersDue` and `published`; what the shell must do comes out of `takeEffects()`. The shell
/// calls it from one thread at a time. Answers of one connection leave in the order of its
/// requests.
public final class BrokerLoop {
    public let index: Int32
    let limits: LoopLimits
    /// The SASL rules for new connections, by listener.
    public var logins: [String: LoginRules]
    /// Validates changes of this node's dynamic security configs; `nil` accepts all.
    public var securityConfigValidator: SecurityConfigValidator?
    /// What clients may do by the quotas of `view`; filled as they come.
    var clientLimits: [ClientQuotaKind: [QuotaClient: ClientLimit?]] = [:]
    /// What its challenges to clients are made of.
    var nonces: Nonces
    var view: BrokerView { didSet { lastTopic = nil } }
    /// Most requests name the topic of the one before.
    var lastTopic: FoundTopic.Known?
    var connections = Connections()
    var newcomers: Newcomers
    var pending: [WaitTicket: PendingRequest] = [:]
    var sessions: FetchSessionCache
    var random: SplitMix64
    var deadlines = DeadlineQueue()
    /// Coordinator shards and markers that wait here for the high watermark or for an instant.
    var resumptions: [UInt64: any Resumable] = [:]
    /// What this loop does with answers that it asked for itself.
    var continuations: [UInt64: (any KafkaMessage, ClockReading) -> Void] = [:]
    /// Requests to other nodes.
    var peerCalls = PeerCalls<(PeerOutcome, ClockReading) -> Void>()
    /// Markers for other brokers.
    var markerOutbox = MarkerOutbox()
    /// Fetches that wait, by their session.
    var sessionPolls: [Int32: WaitTicket] = [:]
    /// What is watched of fetch sessions, by session.
    var watches: [Int32: SessionWatch] = [:]
    /// Fetchers of the partitions that this node follows.
    var fetchers: [FetcherID: ReplicaFetcher] = [:]
    /// Transactional produce requests that wait for an earlier one of their connection.
    var produceLines: [ConnectionID: ProduceLine] = [:]
    /// Clients that push their metrics, and what is wanted of them.
    var telemetryClients = TelemetryClients()
    var telemetrySubscriptions: TelemetrySubscriptions?
    let meter = LoopMeter()
    /// Whose request is worked on, if its client's time has a bound, and since when.
    var charge: (limit: ClientLimit, begun: Int64)?
    /// What has gone in and out of all partitions here: it only grows, whatever partitions come
    /// and go.
    var traffic = Traffic()
    /// Requests that have begun to wait since the clock was read.
    var parked: [PendingRequest] = []
    var joinedWrites = JoinedWrites()
    var spareExchanges = SpareExchanges()
    private var nextRequest: UInt64 = 1
    /// When a connection may have been idle for too long (monotonic, ns); `nil` without any.
    private var nextIdleCheck: Int64?
    private var effects: [LoopEffect] = []
    /// Whom to wake, in one effect behind the others.
    private var wakes: [WaitTicket] = []

    public init(
        index: Int32, view: BrokerView, limits: LoopLimits, random: SplitMix64,
        logins: LoginSettings = LoginSettings()
    ) {
        self.index = index
        self.view = view
        self.limits = limits
        self.logins = logins.listeners
        newcomers = Newcomers(room: limits.newcomers)
        nonces = Nonces(secret: logins.secret)
        self.random = random
        self.sessions = FetchSessionCache(slots: limits.fetchSessions)
        follow()
    }

    // MARK: Events

    /// A client has come, or another node.
    ///
    /// - Parameter serves: which APIs the listener serves.
    public func connected(
        _ id: ConnectionID, listener: String, serves: APIListeners = .broker,
        clientAddress: String, now: ClockReading
    ) {
        let login = logins[listener].map { ConnectionLogin($0) }
        connections.add(
            ConnectionCore(
                id: id, listener: listener, serves: serves,
                requester: Requester(.anonymous, host: clientAddress), login: login))
        meter.opened(on: listener)
        heard(from: id, now: now)
        if let login { awaitLogin(of: id, login, now: now) }
    }

    /// A client's certificate says who it is; with SASL its login has the last word.
    public func identified(_ id: ConnectionID, as principal: Principal) {
        connections[id]?.identified(as: LoggedIn(principal))
    }

    /// Bytes came in, be they a whole frame or not.
    public func heard(from id: ConnectionID, now: ClockReading) {
        if charge != nil { endCharge(now.monotonicNs) }
        meter.arrived(now: now.monotonicNs)
        connections[id]?.lastActive = now.monotonicNs
        guard nextIdleCheck == nil, let limit = limits.idleNs else { return }
        nextIdleCheck = now.monotonicNs &+ limit
    }

    /// The client is gone: its delayed requests are dropped.
    public func disconnected(_ id: ConnectionID) {
        let connection = connections.remove(id)
        if let connection { meter.closed(on: connection.listener) }
        if let broker = connection?.broker {
            emit(.brokerDisconnected(broker.id, epoch: broker.epoch))
        }
        produceLines[id] = nil
        newcomers.left(id)
        let gone = pending.filter { $0.value.context.connection == id }.keys
        for ticket in gone.sorted(by: { $0.request < $1.request }) { forget(ticket) }
    }

    /// Delayed requests may have become ready.
    public func woken(_ tickets: [WaitTicket], now: ClockReading) {
        worked(until: now.monotonicNs)
        // Each partition of a request names it.
        var last: UInt64?
        for request in tickets.lazy.filter({ $0.loop == self.index }).map(\.request).sorted() {
            if request != last { retry(request, now: now, expired: false) }
            last = request
        }
    }

    /// The controller or a background job has the answer of a request.
    public func completed(_ ticket: WaitTicket, message: any KafkaMessage, now: ClockReading) {
        guard ticket.loop == index else { return }
        worked(until: now.monotonicNs)
        if let body = continuations.removeValue(forKey: ticket.request) {
            return body(message, now)
        }
        guard let request = pending.removeValue(forKey: ticket) else { return }
        if case .part(let gathering, let part) = request.kind {
            if let whole = gathering.take(message, as: part) { answer(whole, to: request.context) }
        } else {
            restAsTold(by: message, request.context)
            answer(message, to: request.context)
        }
    }

    /// Runs what is due by `now`.
    public func timersDue(now: ClockReading) {
        worked(until: now.monotonicNs)
        while let request = deadlines.popDue(by: now.monotonicNs) {
            retry(request, now: now, expired: true)
        }
        // The next timer is not set for a request that has been answered.
        while let request = deadlines.first, !isWaiting(request) { deadlines.removeFirst() }
        closeIdle(now: now)
    }

    /// The instant (monotonic, ns) of the next timer.
    public var nextDeadline: Int64? {
        guard let nextIdleCheck else { return deadlines.next }
        return min(deadlines.next ?? .max, nextIdleCheck)
    }

    /// Closes the connections of which nothing was heard for too long, unless they wait for an
    /// answer; looks again when the next one may be due.
    private func closeIdle(now: ClockReading) {
        guard let due = nextIdleCheck, due <= now.monotonicNs, let limit = limits.idleNs else {
            return
        }
        var next = Int64.max
        var idle: [ConnectionID] = []
        for id in connections.ids {
            // To wait for an answer is not to be idle.
            if connections[id]?.outstanding ?? 0 > 0 { heard(from: id, now: now) }
            let end = (connections[id]?.lastActive ?? 0) &+ limit
            if end <= now.monotonicNs { idle.append(id) } else { next = min(next, end) }
        }
        // Of many connections one is always the next: they are looked at a few times each limit.
        let soonest = now.monotonicNs &+ limit / Self.idleChecksPerLimit
        nextIdleCheck = idle.count < connections.count ? max(next, soonest) : nil
        for id in idle.sorted(by: { $0.rawValue < $1.rawValue }) {
            close(id, "idle for longer than connections.max.idle.ms")
        }
    }

    /// How late a connection may be found idle, as a part of the time that it may be.
    private static let idleChecksPerLimit: Int64 = 64

    /// The cluster has changed: later requests see `view`.
    public func published(_ view: BrokerView) {
        self.view = view
        clientLimits = [:]
        for watch in watches.values { watch.viewChanged() }
        follow()
    }

    // MARK: Effects

    /// Everything the shell has to do since the last call, in order.
    public func takeEffects() -> [LoopEffect] {
        var taken: [LoopEffect] = []
        takeEffects(into: &taken)
        return taken
    }

    /// The same, in the room of `taken`, whose elements are dropped.
    public func takeEffects(into taken: inout [LoopEffect]) {
        writeJoined()
        if deadlines.isCrowded { deadlines.prune(keeping: isWaiting) }
        if !wakes.isEmpty {
            effects.append(.wake(wakes))
            wakes = []
        }
        taken.clear()
        swap(&taken, &effects)
    }

    func emit(_ effect: LoopEffect) {
        guard case .wake(let tickets) = effect else { return effects.append(effect) }
        if wakes.isEmpty { wakes = tickets } else { wakes += tickets }
    }

    /// The shell has to know before it asks for the connection's next read.
    func pauseReading(_ connection: ConnectionID, _ reason: ReadingPause) {
        emit(.pauseReading(connection, reason))
        joinedWrites.isFollowed = false
    }

    /// Drops the answers to a client that the shell has not taken yet.
    func withdrawAnswers(to connection: ConnectionID) {
        effects.removeAll { if case .send(connection, _) = $0 { true } else { false } }
    }

    // MARK: Answers

    /// Encodes `message` and sends it once its turn has come.
    func answer(_ message: some KafkaMessage, to context: RequestContext) {
        countError(in: message, to: context)
        if context.throttleMs > 0, var told = message as? any ThrottledResponse {
            told.throttleTimeMs = max(told.throttleTimeMs, context.throttleMs)
            encode(told, to: context)
        } else {
            encode(message, to: context)
        }
    }

    private func encode(_ message: some KafkaMessage, to context: RequestContext) {
        finish(context) { () throws(WireError) in
            if let envelope = context.envelope {
                try OutgoingResponse(message, to: context, in: envelope)
            } else {
                try OutgoingResponse(message, to: context)
            }
        }
    }

    /// The same for an answer whose fields `body` writes.
    ///
    /// - Parameter partitions: how many it tells of.
    func answer(
        _ context: RequestContext, partitions: Int, slices: [FileSlice] = [],
        _ body: (inout WireWriter) throws(WireError) -> Void
    ) {
        finish(context) { () throws(WireError) in
            try OutgoingResponse(to: context, slices: slices, capacity: 80 + 40 * partitions, body)
        }
    }

    private func finish(
        _ context: RequestContext, encoding response: () throws(WireError) -> OutgoingResponse
    ) {
        do {
            finish(context, with: try response())
        } catch {
            close(context.connection, "cannot encode \(context.apiKey.name) answer: \(error)")
        }
    }

    /// Notes the answer of a request (`nil`: none is expected) and sends what may leave.
    func finish(_ context: RequestContext, with response: OutgoingResponse?) {
        guard let client = connections[context.connection] else { return }
        let wasLoaded = isLoaded(client)
        if context.heldBytes > 0 { hold(-context.heldBytes, of: client) }
        if context.times.isTimed { response?.times = context.times }
        var hasLeft = false
        client.complete(context.slot, with: response) { answer in
            if let times = answer.times { meter.leave(times) }
            emit(.send(context.connection, answer))
            hasLeft = true
        }
        if let response {
            if !hasLeft, response.times != nil { meter.answer(&response.times) }
        } else if context.times.isTimed {
            meter.leave(context.times)
        }
        if wasLoaded && !isLoaded(client) { emit(.resumeReading(context.connection, .outstanding)) }
    }

    /// Whether the client has as many or as large unanswered requests as it may have.
    func isLoaded(_ client: ConnectionCore) -> Bool {
        client.outstanding >= limits.outstandingPerConnection
            || client.heldBytes >= limits.heldBytesPerConnection
    }

    /// Notes that unanswered requests of the client hold so many bytes more.
    func hold(_ bytes: Int, of client: ConnectionCore) {
        client.heldBytes += bytes
        emit(.holding(client.id, bytes: client.heldBytes))
    }

    func close(_ connection: ConnectionID, _ reason: String) {
        emit(.close(connection, reason: reason))
        disconnected(connection)
    }

    // MARK: Delayed requests

    /// Keeps `request` until it is answered, woken or due.
    func delay(_ request: PendingRequest, ticket: WaitTicket, deadline: Int64?) {
        pending[ticket] = request
        if request.context.times.isTimed { parked.append(request) }
        if let deadline { deadlines.add(ticket.request, at: deadline) }
    }

    func newTicket() -> WaitTicket {
        defer { nextRequest += 1 }
        return WaitTicket(loop: index, request: nextRequest)
    }

    private func isWaiting(_ number: UInt64) -> Bool {
        pending[WaitTicket(loop: index, request: number)] != nil || resumptions[number] != nil
    }

    private func retry(_ number: UInt64, now: ClockReading, expired: Bool) {
        let ticket = WaitTicket(loop: index, request: number)
        if let shard = resumptions.isEmpty ? nil : resumptions.removeValue(forKey: number) {
            return shard.resume(on: self, now: now)
        }
        guard let request = pending[ticket] else { return }
        switch request.kind {
        case .produce(let produce):
            retryProduce(produce, request.context, ticket: ticket, expired: expired)
        case .fetch(let fetch):
            retryFetch(fetch, request.context, ticket: ticket, expired: expired)
        case .elsewhere, .part: break
        }
    }

    private func forget(_ ticket: WaitTicket) {
        guard let request = pending.removeValue(forKey: ticket) else { return }
        switch request.kind {
        case .produce(let produce): produce.cancel(ticket)
        case .fetch(let fetch):
            fetch.cancel(ticket)
            endSessionPoll(fetch, ticket)
        case .elsewhere, .part: break
        }
    }
}

/// A request that waits for a partition, a timer, the controller or background work.
final class PendingRequest {
    enum Kind {
        case produce(ProduceExchange)
        case fetch(PendingFetch)
        /// The answer comes through `completed`.
        case elsewhere
        /// A part of the answer comes through `completed`.
        case part(Gathering, Int)
    }
    var context: RequestContext
    let kind: Kind

    init(context: RequestContext, kind: Kind) {
        self.context = context
        self.kind = kind
    }
}

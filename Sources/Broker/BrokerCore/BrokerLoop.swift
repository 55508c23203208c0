import BrokerMetrics
import KafkaProtocol
public import KafkaSecurity
import KafkaWire
import LogStorage
import Replication

/// The core of one event loop: its connections and its delayed requests.
///
/// The inputs are `connected`, `received`, `disconnected`, `woken`, `completed`, `timersDue` and
/// `published`; `takeEffects()` returns the actions that the shell must perform. The shell calls
/// the loop from one thread at a time. Responses on a connection are sent in request order.
public final class BrokerLoop {
    public let index: Int32
    let limits: LoopLimits
    /// The SASL rules for new connections, by listener.
    public var logins: [String: LoginRules]
    /// Validates changes of this node's dynamic security configs; `nil` accepts all.
    public var securityConfigValidator: SecurityConfigValidator?
    /// The client limits derived from the quotas in `view`, filled lazily.
    var clientLimits: [ClientQuotaKind: [QuotaClient: ClientLimit?]] = [:]
    /// The source of nonces for authentication challenges.
    var nonces: Nonces
    var view: BrokerView { didSet { lastTopic = nil } }
    /// The topic of the previous request, cached because most requests repeat it.
    var lastTopic: FoundTopic.Known?
    var connections = Connections()
    var newcomers: Newcomers
    var pending: [WaitTicket: PendingRequest] = [:]
    var sessions: FetchSessionCache
    var random: SplitMix64
    var deadlines = DeadlineQueue()
    /// Coordinator shards and marker writes that wait on this loop for the high watermark or a
    /// deadline.
    var resumptions: [UInt64: any Resumable] = [:]
    /// Callbacks for the responses to requests that this loop issued itself.
    var continuations: [UInt64: (any KafkaMessage, ClockReading) -> Void] = [:]
    /// Requests to other nodes.
    var peerCalls = PeerCalls<(PeerOutcome, ClockReading) -> Void>()
    /// Transaction markers queued for other brokers.
    var markerOutbox = MarkerOutbox()
    /// Delayed fetches, by fetch session.
    var sessionPolls: [Int32: WaitTicket] = [:]
    /// The partition watches of fetch sessions, by session.
    var watches: [Int32: SessionWatch] = [:]
    /// Fetchers of the partitions that this node follows.
    var fetchers: [FetcherID: ReplicaFetcher] = [:]
    /// Transactional produce requests queued behind an earlier one on the same connection.
    var produceLines: [ConnectionID: ProduceLine] = [:]
    /// The clients that push metrics, and the metrics requested from them.
    var telemetryClients = TelemetryClients()
    var telemetrySubscriptions: TelemetrySubscriptions?
    let meter = LoopMeter()
    /// The limit charged for the current request and when charging began; `nil` unless the client
    /// has a request time quota.
    var charge: (limit: ClientLimit, begun: Int64)?
    /// Total traffic of all partitions on this loop. It never decreases, even when partitions are
    /// removed.
    var traffic = Traffic()
    /// Requests that were delayed since the last clock reading.
    var parked: [PendingRequest] = []
    var joinedWrites = JoinedWrites()
    var spareExchanges = SpareExchanges()
    private var nextRequest: UInt64 = 1
    /// The time of the next idle check (monotonic, ns); `nil` if there are no connections.
    private var nextIdleCheck: Int64?
    private var effects: [LoopEffect] = []
    /// The requests to wake, combined into one effect that follows the others.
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

    /// Registers a new connection from a client or another node.
    ///
    /// - Parameter serves: the APIs that the listener serves.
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

    /// Sets the principal from the client's certificate. SASL authentication overrides it.
    public func identified(_ id: ConnectionID, as principal: Principal) {
        connections[id]?.identified(as: LoggedIn(principal))
    }

    /// Records that bytes were received, whether or not they complete a frame.
    public func heard(from id: ConnectionID, now: ClockReading) {
        if charge != nil { endCharge(now.monotonicNs) }
        meter.arrived(now: now.monotonicNs)
        connections[id]?.lastActive = now.monotonicNs
        guard nextIdleCheck == nil, let limit = limits.idleNs else { return }
        nextIdleCheck = now.monotonicNs &+ limit
    }

    /// Removes a closed connection and drops its delayed requests.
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

    /// Retries delayed requests that may have become ready.
    public func woken(_ tickets: [WaitTicket], now: ClockReading) {
        worked(until: now.monotonicNs)
        // A request can appear once for each of its partitions.
        var last: UInt64?
        for request in tickets.lazy.filter({ $0.loop == self.index }).map(\.request).sorted() {
            if request != last { retry(request, now: now, expired: false) }
            last = request
        }
    }

    /// Completes a request with the response from the controller or a background job.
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

    /// Runs the timers that are due at `now`.
    public func timersDue(now: ClockReading) {
        worked(until: now.monotonicNs)
        while let request = deadlines.popDue(by: now.monotonicNs) {
            retry(request, now: now, expired: true)
        }
        // Discard deadlines of completed requests, so that no timer is set for them.
        while let request = deadlines.first, !isWaiting(request) { deadlines.removeFirst() }
        closeIdle(now: now)
    }

    /// The deadline of the next timer (monotonic, ns).
    public var nextDeadline: Int64? {
        guard let nextIdleCheck else { return deadlines.next }
        return min(deadlines.next ?? .max, nextIdleCheck)
    }

    /// Closes connections that have been idle for too long, unless they have requests in flight,
    /// and schedules the next check.
    private func closeIdle(now: ClockReading) {
        guard let due = nextIdleCheck, due <= now.monotonicNs, let limit = limits.idleNs else {
            return
        }
        var next = Int64.max
        var idle: [ConnectionID] = []
        for id in connections.ids {
            // A connection that is waiting for a response is not idle.
            if connections[id]?.outstanding ?? 0 > 0 { heard(from: id, now: now) }
            let end = (connections[id]?.lastActive ?? 0) &+ limit
            if end <= now.monotonicNs { idle.append(id) } else { next = min(next, end) }
        }
        // With many connections one is always about to expire, so limit the number of checks per
        // idle timeout.
        let soonest = now.monotonicNs &+ limit / Self.idleChecksPerLimit
        nextIdleCheck = idle.count < connections.count ? max(next, soonest) : nil
        for id in idle.sorted(by: { $0.rawValue < $1.rawValue }) {
            close(id, "idle for longer than connections.max.idle.ms")
        }
    }

    /// The maximum number of checks per idle timeout. An idle connection is detected at most this
    /// fraction of the timeout late.
    private static let idleChecksPerLimit: Int64 = 64

    /// Installs a new view of the cluster for subsequent requests.
    public func published(_ view: BrokerView) {
        self.view = view
        clientLimits = [:]
        for watch in watches.values { watch.viewChanged() }
        follow()
    }

    // MARK: Effects

    /// Returns the effects accumulated since the last call, in the order in which the shell must
    /// perform them.
    public func takeEffects() -> [LoopEffect] {
        var taken: [LoopEffect] = []
        takeEffects(into: &taken)
        return taken
    }

    /// Like `takeEffects()`, but reuses the storage of `taken` and discards its elements.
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

    /// Pauses reading. The shell must see this effect before it requests the connection's next
    /// read.
    func pauseReading(_ connection: ConnectionID, _ reason: ReadingPause) {
        emit(.pauseReading(connection, reason))
        joinedWrites.isFollowed = false
    }

    /// Drops the connection's responses that the shell has not taken yet.
    func withdrawAnswers(to connection: ConnectionID) {
        effects.removeAll { if case .send(connection, _) = $0 { true } else { false } }
    }

    // MARK: Responses

    /// Encodes `message` and sends it after the responses to all earlier requests.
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

    /// Sends, in request order, a response whose fields `body` writes.
    ///
    /// - Parameter partitions: the number of partitions in the response.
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

    /// Records a request's response (`nil` if none is expected) and sends all responses that are
    /// now in order.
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

    /// Returns whether the client has reached the limit on the number or size of its in-flight
    /// requests.
    func isLoaded(_ client: ConnectionCore) -> Bool {
        client.outstanding >= limits.outstandingPerConnection
            || client.heldBytes >= limits.heldBytesPerConnection
    }

    /// Adds `bytes` to the memory held by the client's in-flight requests.
    func hold(_ bytes: Int, of client: ConnectionCore) {
        client.heldBytes += bytes
        emit(.holding(client.id, bytes: client.heldBytes))
    }

    func close(_ connection: ConnectionID, _ reason: String) {
        emit(.close(connection, reason: reason))
        disconnected(connection)
    }

    // MARK: Delayed requests

    /// Holds `request` until it completes, is woken or times out.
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
        /// The response is delivered through `completed`.
        case elsewhere
        /// One part of the response is delivered through `completed`.
        case part(Gathering, Int)
    }
    var context: RequestContext
    let kind: Kind

    init(context: RequestContext, kind: Kind) {
        self.context = context
        self.kind = kind
    }
}

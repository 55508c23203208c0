import BrokerMetrics
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
public import KafkaSecurity
import KafkaWire
import LogStorage
import PartitionCells

/// The core of one event loop. It routes events to its parts and requests to their handlers
/// (`API`), which use it through `RequestServices`.
///
/// The inputs are `connected`, `received`, `disconnected`, `woken`, `completed`, `timersDue` and
/// `published`; `takeEffects()` returns the actions that the shell must perform. The shell calls
/// the loop from one thread at a time. Responses on a connection are sent in request order.
public final class BrokerLoop {
    public let index: Int32
    let limits: LoopLimits
    /// The SASL rules for new connections, by listener.
    public var logins: [String: SaslRules]
    /// Validates changes of this node's dynamic security configs; `nil` accepts all.
    public var securityConfigValidator: SecurityConfigValidator?
    private(set) var view: BrokerView { didSet { lastTopic = nil } }
    /// The topic of the previous request, cached because most requests repeat it.
    var lastTopic: FoundTopic.Known?
    var random: SplitMix64

    // The event loop's components. Each keeps its state private.
    var connections: Connections
    var delayed: DelayedRequests
    var fetchSessions: FetchSessions
    var shares = LoopShares()
    var quotas = LoopQuotas()
    var telemetry = ClientTelemetry()
    var joinedWrites = JoinedWrites()
    var exchangePool = ProduceExchangePool()
    var produceQueues = ProduceQueues()
    /// The work that validating produced batches may still take during the current event.
    var validationBudget = ValidationJob.inlineBudget
    /// The bytes that this loop may append before it consults `DiskSpace` again.
    var spaceAllowance = 0
    var markerOutbox = MarkerOutbox()
    var sharePersister = SharePersister()
    let fetchers = ReplicaFetchers()
    private let withdrawalDriver = WithdrawalDriver()
    private let repairs = ReplicaRepairs()
    private let tableOffsets = TableOffsetPoll()
    private lazy var comparisons = view.scrub?.comparisons.map { LoopComparisonHost(self, $0) }
    private var links: LoopLinks?
    private var balancer: LoopBalancer?
    let meter = LoopMeter()
    var traffic = TrafficCounter()
    private var peerCalls = PeerCalls<(PeerOutcome, ClockReading) -> Void>()
    private var effects = EffectQueue()

    public init(
        index: Int32, view: BrokerView, limits: LoopLimits, random: SplitMix64,
        logins: SaslListenerSettings = SaslListenerSettings()
    ) {
        self.index = index
        self.view = view
        self.limits = limits
        self.logins = logins.listeners
        self.random = random
        connections = Connections(limits, nonces: Nonces(secret: logins.secret))
        delayed = DelayedRequests(loop: index)
        fetchSessions = FetchSessions(slots: limits.fetchSessions)
        fetchers.reconcile(on: self)
        repairs.viewChanged(on: self)
        tableOffsets.viewChanged(on: self)
        followLinks()
        followBalancer()
    }

    // MARK: Events

    /// Registers a new connection from a client or another node.
    ///
    /// - Parameter serves: the APIs that the listener serves.
    public func connected(
        _ id: ConnectionID, listener: String, serves: APIListeners = .broker,
        clientAddress: String, now: ClockReading
    ) {
        let login = logins[listener].map { SaslAuthenticator($0) }
        connections.add(
            ConnectionCore(
                id: id, listener: listener, serves: serves,
                requester: Requester(.anonymous, host: clientAddress), login: login))
        meter.opened(on: listener)
        bytesArrived(from: id, now: now)
        if let login { SaslHandler(loop: self).awaitAuthentication(of: id, login, now: now) }
    }

    /// Sets the principal from the client's certificate. SASL authentication overrides it.
    public func identified(_ id: ConnectionID, as principal: Principal) {
        connections[id]?.identified(as: AuthenticatedClient(principal))
    }

    /// Records that bytes were received, whether or not they complete a frame.
    public func bytesArrived(from id: ConnectionID, now: ClockReading) {
        if quotas.isCharging { quotas.stopCharging(now: now.monotonicNs) }
        validationBudget = ValidationJob.inlineBudget
        meter.arrived(now: now.monotonicNs)
        connections.recordActivity(of: id, now: now.monotonicNs)
    }

    /// Removes a closed connection and drops its delayed requests.
    public func disconnected(_ id: ConnectionID) {
        let connection = connections.remove(id)
        if let connection { meter.closed(on: connection.listener) }
        if let broker = connection?.broker {
            emit(.brokerDisconnected(broker.id, epoch: broker.epoch))
        }
        produceQueues.close(id, maxBytes: limits.frameBytes)
        if connection?.outstanding != 0 {
            for ticket in delayed.tickets(of: id) { cancel(ticket) }
        }
        closeShareSessions(of: id)
    }

    /// Retries delayed requests that may have become ready.
    public func woken(_ tickets: [WaitTicket], now: ClockReading) {
        worked(until: now.monotonicNs)
        // Retry each request only once, although several of its partitions may have woken it.
        var last: UInt64?
        for request in tickets.lazy.filter({ $0.loop == self.index }).map(\.request).sorted() {
            if request != last {
                retry(WaitTicket(loop: index, request: request), now: now, expired: false)
            }
            last = request
        }
    }

    /// Passes the result of the controller, a coordinator or a background job to its waiter.
    public func completed(_ ticket: WaitTicket, with result: WaitResult, now: ClockReading) {
        guard ticket.loop == index else { return }
        switch result {
        case .response(let message): completed(ticket, message: message, now: now)
        case .value(let value):
            worked(until: now.monotonicNs)
            delayed.removeCallback(ticket)?(value, now)
        }
    }

    /// Responds to a suspended request of this loop, unless its client has disconnected.
    func completed(_ ticket: WaitTicket, message: any KafkaMessage, now: ClockReading) {
        worked(until: now.monotonicNs)
        guard let request = delayed.remove(ticket) else { return }
        if case .part(let receive) = request.kind { return receive(message, now) }
        muteIfThrottled(by: message, request.context)
        // A client's large request to the controller has a large response. Responses to other nodes
        // are encoded here, because the I/O threads may be waiting for a disk.
        if request.context.heldBytes > 0,
            API.with(key: request.context.apiKey.rawValue)?.isForwarded == true
        {
            return inBackground(request.context) { _ in message }
        }
        respond(message, to: request.context)
    }

    /// Runs the timers that are due at `now`, and one slice of a long task.
    public func timersDue(now: ClockReading) {
        worked(until: now.monotonicNs)
        while let ticket = delayed.popExpired(by: now.monotonicNs) {
            retry(ticket, now: now, expired: true)
        }
        runSlice(now: now)
        delayed.skipStaleDeadlines()
        for id in connections.checkIdle(now: now.monotonicNs) {
            close(id, "idle for longer than connections.max.idle.ms", isRoutine: true)
        }
    }

    /// The deadline of the next timer (monotonic, ns).
    public var nextDeadline: Int64? {
        guard let idleCheck = connections.nextIdleCheck else { return delayed.nextDeadline }
        return min(delayed.nextDeadline ?? .max, idleCheck)
    }

    /// Resumes a fetch after its prefetch has finished.
    public func warmed(_ ticket: WaitTicket) { FetchHandler(loop: self).warmed(ticket) }

    /// Resumes authentication after the client's credentials have been checked.
    public func credentialsChecked(
        of connection: ConnectionID, _ verdict: VerificationResult, now: ClockReading
    ) {
        SaslHandler(loop: self).credentialsChecked(of: connection, verdict, now: now)
    }

    /// Installs a new snapshot of the cluster metadata and local partitions for subsequent
    /// requests, and starts or stops replica fetchers to match it.
    public func published(_ view: BrokerView) {
        self.view = view
        setOutdated(.isolated, view.settings.isIsolated)
        view.directories.space.revoke(&spaceAllowance)
        quotas.viewChanged()
        followBlockedMetadata()
        emit(.wake(fetchSessions.viewChanged()))
        fetchers.reconcile(on: self)
        repairs.viewChanged(on: self)
        tableOffsets.viewChanged(on: self)
        followLinks()
        followBalancer()
    }

    private func followLinks() {
        if links != nil || !view.links.links.isEmpty { startedLinks().viewChanged(on: self) }
    }

    private func followBalancer() {
        balancer = balancer ?? view.balancer.map { LoopBalancer(self, $0.board) }
        balancer?.viewChanged()
    }

    /// Returns the loop's part for links, which it creates on first use.
    func startedLinks() -> LoopLinks {
        let started = links ?? LoopLinks(self)
        links = started
        return started
    }

    // MARK: Effects

    /// Returns the effects accumulated since the last call, in the order in which the shell must
    /// perform them.
    public func takeEffects() -> [LoopEffect] {
        var taken: [LoopEffect] = []
        takeEffects(into: &taken)
        return taken
    }

    /// Replaces the contents of `taken` with the effects accumulated since the last call. Unlike
    /// `takeEffects()`, it reuses the array's storage.
    public func takeEffects(into taken: inout [LoopEffect]) {
        writeJoined()
        delayed.pruneDeadlines()
        effects.drain(into: &taken)
    }

    /// Whether the caller should pass in the next request before it sends responses, so that the
    /// batches of consecutive Produce requests can share one write to the log.
    public var awaitsNextFrame: Bool { joinedWrites.isFollowed }

    /// Writes the produced batches that were buffered in order to share one write per partition. No
    /// response has been sent since they were appended. If a write fails, the connection's queued
    /// responses are wrong, so they are dropped and the connection is closed; the client retries.
    private func writeJoined() {
        joinedWrites.isFollowed = false
        while let (cell, connection) = joinedWrites.pop() {
            do {
                let replica = cell.enter()
                defer { cell.leave() }
                try replica.log.writeDeferred()
            } catch {
                emit(.directoryFailed(path: cell.logDirectory, error))
                effects.dropResponses(to: connection)
                guard connections[connection] != nil else { continue }
                close(connection, "the log directory failed: \(error.message)")
            }
        }
    }

    /// Queues an effect for the shell.
    func emit(_ effect: LoopEffect) { effects.append(effect) }

    /// Queues the wake of a delayed request, unless that was the last one queued.
    func wake(_ ticket: WaitTicket) { effects.wake(ticket) }

    /// Requests a flush, as urgently as the partition's waiters need it.
    func requestFlush(_ replica: PartitionReplica, _ cell: PartitionCell) {
        cell.trackFootprint()
        let urgency = replica.takeFlushRequest(
            durability: view.settings.durability, mostBytes: limits.flushPace.intervalBytes)
        if let urgency { emit(.flush(cell, urgency)) }
    }

    /// Stops reading from a connection. The network layer must see this effect before it requests
    /// the connection's next read.
    func pauseReading(_ connection: ConnectionID, _ reason: ReadingPause) {
        emit(.pauseReading(connection, reason))
        joinedWrites.isFollowed = false
    }

    // MARK: Requests to other nodes

    /// Sends a request to another node; `then` gets its outcome, on this loop.
    func sendRequest<Request: KafkaRequest>(
        _ node: BrokerID, at endpoint: PeerEndpoint, lane: PeerLane = .control,
        _ message: Request, versions: ClosedRange<Int16>? = nil, timeoutMs: Int64,
        then: @escaping (PeerOutcome, ClockReading) -> Void
    ) {
        let id = peerCalls.add(then)
        emit(
            .peer(
                PeerRequest(
                    id: id, to: endpoint, node: node, lane: lane, message: message,
                    versions: versions, timeoutMs: timeoutMs)))
    }

    /// Sends a link's or the balancer's steps to the active controller; `then` gets the response on
    /// this loop, or `nil` if the outcome is unknown.
    func submitSteps(
        _ request: IncrementalAlterConfigsRequest,
        then: @escaping (IncrementalAlterConfigsResponse?, ClockReading) -> Void
    ) {
        let callback = delayed.callback(then)
        let work = ControllerWork.steps(request) { callback.result($0) }
        emit(.controller(ControllerJob(ticket: callback.ticket, work: work)))
    }

    /// Delivers the outcome of a request to another node.
    public func peerResponded(_ id: UInt64, _ outcome: PeerOutcome, now: ClockReading) {
        peerCalls.take(id)?(outcome, now)
    }

    // MARK: Responses

    /// Encodes `message` and sends it after the responses to all earlier requests.
    func respond(_ message: some KafkaMessage, to context: RequestContext) {
        countError(in: message, to: context)
        finish(context) { () throws(WireError) in try .encoding(message, to: context) }
    }

    /// Computes and encodes a response on the I/O threads, so that the loop only sends its bytes.
    func inBackground(
        _ context: RequestContext, _ work: @escaping BackgroundJob.Work<any KafkaMessage>
    ) {
        let ticket = suspend(context)
        inBackground({ EncodedResponse(work(&$0), to: context) }) { [unowned self] encoded, _ in
            guard let context = delayed.remove(ticket)?.context else { return }
            count(errors: encoded.errorCodes, to: context)
            finish(context) { () throws(WireError) in try encoded.response.get() }
        }
    }

    /// Sends, in request order, a response whose fields `body` writes.
    ///
    /// - Parameter partitions: the number of partitions in the response.
    func respond(
        to context: RequestContext, partitions: Int, slices: [FileSlice] = [],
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
            close(context.connection, "cannot encode the \(context.apiKey.name) response: \(error)")
        }
    }

    /// Records a request's response (`nil` if none is expected) and sends all responses that are
    /// now in order.
    func finish(_ context: RequestContext, with response: OutgoingResponse?) {
        guard let client = connections[context.connection] else { return }
        let wasAtLimit = client.isAtLimit(limits)
        if context.heldBytes > 0 { emit(client.hold(-context.heldBytes)) }
        if context.times.isTimed { response?.times = context.times }
        var hasLeft = false
        client.complete(context.slot, with: response) { result in
            if let times = result.times { meter.leave(times) }
            emit(.send(context.connection, result))
            hasLeft = true
        }
        if let response {
            if !hasLeft, response.times != nil { meter.answer(&response.times) }
        } else if context.times.isTimed {
            meter.leave(context.times)
        }
        if wasAtLimit && !client.isAtLimit(limits) {
            emit(.resumeReading(context.connection, .outstanding))
        }
    }

    /// Closes a connection; the shell logs `reason`, at debug level if the closure is routine.
    func close(_ connection: ConnectionID, _ reason: String, isRoutine: Bool = false) {
        emit(.close(connection, reason: reason, isRoutine: isRoutine))
        disconnected(connection)
    }

    // MARK: Delayed requests

    private func retry(_ ticket: WaitTicket, now: ClockReading, expired: Bool) {
        if let operation = delayed.removeOperation(ticket) {
            return operation.resume(on: self, now: now)
        }
        if ticket.request == WaitTicket.withdrawals.request {
            if ticket == WaitTicket.withdrawals { withdrawalDriver.start(on: self, now: now) }
            return followBlockedMetadata()
        }
        guard let request = delayed[ticket] else {
            if ticket == WaitTicket.repairs { repairs.startQueued(on: self) }
            if ticket.request == WaitTicket.comparisons.request { comparisons?.wake(now: now) }
            return
        }
        switch request.kind {
        case .produce(let produce):
            ProduceHandler(loop: self).retry(
                produce, request.context, ticket: ticket, expired: expired)
        case .fetch(let fetch):
            FetchHandler(loop: self).retry(fetch, request.context, ticket: ticket, expired: expired)
        case .external, .part: break
        }
    }

    private func cancel(_ ticket: WaitTicket) {
        guard let request = delayed.remove(ticket) else { return }
        switch request.kind {
        case .produce(let produce): produce.cancel(ticket)
        case .fetch(let fetch):
            fetch.cancel(ticket)
            fetchSessions.endPoll(fetch, ticket)
        case .external, .part:
            // An operation that waits under the request's ticket must deregister itself.
            if delayed.hasOperation(ticket) { emit(.wake([ticket])) }
        }
    }
}

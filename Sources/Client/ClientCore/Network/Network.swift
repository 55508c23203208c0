import KafkaConnection
package import KafkaProtocol
import KafkaWire

/// The connection state of one client, without sockets: connected nodes, their API versions,
/// in-flight requests, and the metadata for routing.
///
/// The producer, consumer or admin client tags each request and reads its outcome from
/// `completions`. Every request completes exactly once: with the response frame, or with
/// `disconnected` if its connection closes or it times out. A timeout also closes the connection.
package struct Network<Tag> {
    let settings: NetworkSettings
    /// `connections.max.idle.ms`; `nil` for no limit.
    private let maxIdle: Duration?
    var random: SplitMix64
    var metadata = ClusterMetadata()
    var refresh = MetadataRefresh()
    package var telemetry: ClientTelemetry
    /// The newest feature levels that any broker has reported (KIP-584).
    private(set) var features = ClusterFeatures()
    var nodes: [NodeKey: NetworkNode<Tag>] = [:]
    private var owners: [ConnectionID: NodeKey] = [:]
    private var nextConnection: UInt64 = 1
    var effects: [ConnectionEffect] = []
    /// The statistics accumulated since the last `takeStatistics`.
    var statistics = ClientStatistics()
    /// The number of connections that failed, or closed before their setup completed.
    private(set) var failedConnections = 0
    /// The number of connections closed because of a security failure or an unusable node.
    var securityFailures = 0
    var saslProbe = SaslProbe()
    /// The completed requests that the producer, consumer or admin client has not handled yet.
    package private(set) var completions: [Completion<Tag>] = []

    package init(_ kind: ClientKind, _ settings: NetworkSettings, seed: UInt64) {
        self.settings = settings
        let idle = settings.connectionMaxIdle ?? .seconds(kind == .admin ? 300 : 540)
        // Use at least 1 ms, so that a new connection can be used before it counts as idle.
        maxIdle = idle < .zero ? nil : max(idle, .milliseconds(1))
        telemetry = ClientTelemetry(kind, isEnabled: settings.pushesMetrics)
        random = SplitMix64(seed: seed)
        addBootstrapNodes()
    }

    package mutating func takeEffects() -> [ConnectionEffect] {
        defer { effects = [] }
        return effects
    }
    package mutating func takeCompletions() -> [Completion<Tag>] {
        defer { completions = [] }
        return completions
    }

    // MARK: Nodes

    mutating func addBootstrapNodes() {
        for (index, address) in settings.bootstrap.enumerated()
        where nodes[.bootstrap(index)] == nil {
            nodes[.bootstrap(index)] = NetworkNode(address: address)
        }
    }

    /// Synchronizes `nodes` with the metadata. Closes the bootstrap connections that have no
    /// request in flight, and those to brokers that have moved or are gone.
    mutating func adoptBrokers(now: ClientInstant) {
        guard !metadata.brokers.isEmpty else { return }
        for key in nodes.keys.sorted() {
            guard let node = nodes[key] else { continue }
            switch key {
            case .bootstrap:
                if node.inFlight.isEmpty { remove(key, "the connection is no longer needed", now) }
            case .coordinator: break
            case .broker(let id):
                if metadata.brokers[id]?.address != node.address {
                    remove(key, "the broker is no longer in the cluster's metadata", now)
                }
            }
        }
        for (id, broker) in metadata.brokers where nodes[.broker(id)] == nil {
            nodes[.broker(id)] = NetworkNode(address: broker.address)
        }
    }

    private mutating func remove(_ key: NodeKey, _ reason: String, _ now: ClientInstant) {
        end(key, reason: reason, now: now)
        nodes[key] = nil
    }

    /// Returns whether a request can be sent to `key` now. Starts connecting if there is no
    /// connection.
    mutating func isReady(_ key: NodeKey, now: ClientInstant) -> Bool {
        guard let node = nodes[key] else { return false }
        switch node.state {
        case .ready:
            if let until = node.throttledUntil, until > now { return false }
            return node.inFlight.count < settings.maxInFlight
        case .idle:
            if node.retryAt.map({ $0 <= now }) ?? true { connect(key, now) }
            return false
        case .connecting, .negotiating, .authenticating: return false
        }
    }

    /// Returns the number of in-flight requests to `key`.
    func inFlightCount(_ key: NodeKey) -> Int { nodes[key]?.inFlight.count ?? 0 }

    /// Returns the highest version of `api` that both the client and the node support. The node
    /// must be ready.
    package func version(of api: APIKey, _ key: NodeKey, atMost limit: Int16 = .max) -> Int16? {
        let versions = api.validVersions
        guard limit >= versions.lowerBound else { return nil }
        return nodes[key]?.connectionState?.version(
            of: api, in: versions.lowerBound...min(limit, versions.upperBound))
    }

    /// Returns the least loaded ready node, or starts connecting to one if none is ready.
    ///
    /// If every known broker is failing, the bootstrap servers are added again (KIP-899).
    mutating func anyReady(now: ClientInstant) -> NodeKey? {
        let keys = generalNodes
        var best: NodeKey?
        for key in keys where nodes[key]?.isReady == true {
            guard isReady(key, now: now) else { continue }
            if best.map({ inFlightCount(key) < inFlightCount($0) }) ?? true { best = key }
        }
        if let best { return best }
        guard !keys.contains(where: { nodes[$0]?.connection != nil }) else { return nil }
        if settings.rebootstraps, keys.allSatisfy({ (nodes[$0]?.failures ?? 0) > 0 }) {
            addBootstrapNodes()
        }
        let due = generalNodes.filter { nodes[$0]?.retryAt.map { $0 <= now } ?? true }
        if let key = due.randomElement(using: &random) { connect(key, now) }
        return nil
    }

    /// The nodes that accept any request, which excludes the coordinator connections.
    var generalNodes: [NodeKey] {
        nodes.keys.filter { if case .coordinator = $0 { false } else { true } }.sorted()
    }

    /// Returns whether the last attempt to reach the node failed.
    func isFailing(_ key: NodeKey) -> Bool {
        guard let node = nodes[key] else { return true }
        return node.failures > 0 && node.connection == nil
    }

    /// The reason why no broker is available, if known.
    var lastProblem: String? {
        let keys = generalNodes
        guard !keys.contains(where: { nodes[$0]?.isHealthy == true }) else { return nil }
        for key in keys {
            if let lastProblem = nodes[key]?.lastProblem { return "\(key): \(lastProblem)" }
        }
        return nil
    }

    /// Returns the reason why no broker is reachable, if all are failing and an attempt has failed
    /// since `failedConnections` was `count`.
    func unreachable(after count: Int) -> String? {
        guard failedConnections > count, generalNodes.allSatisfy({ isFailing($0) }) else {
            return nil
        }
        return lastProblem
    }

    /// Returns the reason why this node is unreachable, if its last connection attempt failed and
    /// the client's total number of failed connections has risen above `count`.
    func unreachable(_ key: NodeKey, after count: Int) -> String? {
        guard failedConnections > count, isFailing(key) else { return nil }
        return nodes[key]?.lastProblem
    }

    /// Returns a timeout error for `what`, including any known connection problem.
    func timedOut(_ what: String) -> ClientError {
        .timedOut(lastProblem.map { "\(what); \($0)" } ?? what)
    }

    /// Records a coordinator's address.
    mutating func learnCoordinator(_ id: BrokerID, at address: BrokerAddress, now: ClientInstant) {
        let key = NodeKey.coordinator(id)
        if let node = nodes[key] {
            if node.address == address {
                nodes[key]?.failures = 0
                return
            }
            remove(key, "moved", now)
        }
        nodes[key] = NetworkNode(address: address)
    }

    private mutating func connect(_ key: NodeKey, _ now: ClientInstant) {
        guard let address = nodes[key]?.address else { return }
        let id = ConnectionID(rawValue: nextConnection)
        nextConnection += 1
        owners[id] = key
        let timeout = settings.connectTimeout(
            after: nodes[key]?.setupFailures ?? 0, using: &random)
        nodes[key]?.setupTimeout = timeout
        nodes[key]?.state = .connecting(id, deadline: now + timeout)
        effects.append(.connect(id, address))
    }

    /// Stops sending to `key` for the throttle time in its response (KIP-219).
    mutating func applyThrottle<R: KafkaResponse>(
        _ answer: R, of key: NodeKey, _ now: ClientInstant
    ) {
        guard let reported = answer as? any ThrottledResponse else { return }
        let pause = Duration.milliseconds(Int64(reported.throttleTimeMs))
        statistics.track(ClientStatistics.Throttle(api: R.apiKey, duration: max(.zero, pause)))
        guard pause > .zero else { return }
        nodes[key]?.throttledUntil = now + pause
    }

    /// Decodes the response of a completed request, and honors the throttle time in it.
    package mutating func answer<R: KafkaRequest>(
        _ completion: Completion<Tag>, _: R.Type, _ now: ClientInstant
    ) throws(ClientError) -> R.Response {
        let answer = try completion.decode(R.self)
        applyThrottle(answer, of: completion.node, now)
        return answer
    }

    /// Closes all connections. In-flight requests fail with `disconnected`.
    package mutating func close(now: ClientInstant) {
        for key in nodes.keys.sorted() { end(key, reason: "the client is closed", now: now) }
    }

    // MARK: Requests

    /// Sends a request to a ready node.
    ///
    /// - Parameters:
    ///   - payloads: the record bytes that the request refers to by index as `external`.
    ///   - isAnswered: `false` for a request without a response (acks=0), which completes
    ///     immediately with an empty frame.
    ///   - timeout: how long the broker may delay its response, in addition to the request timeout.
    package mutating func send<R: KafkaRequest>(
        _ request: R, version: Int16, to key: NodeKey, _ tag: Tag, payloads: [[UInt8]] = [],
        isAnswered: Bool = true, timeout: Duration = .zero, now: ClientInstant
    ) {
        let deadline = now + settings.requestTimeout + timeout
        do throws(WireError) {
            try write(
                request, version: version, to: key, payloads: payloads,
                purpose: isAnswered ? .role(tag) : nil, deadline: deadline, now: now)
        } catch {
            let failure = ClientError.invalidRecord("\(R.apiKey.name) v\(version): \(error)")
            finish(tag, key, R.apiKey, version, .failure(failure))
            return
        }
        if !isAnswered { finish(tag, key, R.apiKey, version, .success([])) }
    }

    private mutating func finish(
        _ tag: Tag, _ key: NodeKey, _ api: APIKey, _ version: Int16,
        _ result: Result<[UInt8], ClientError>
    ) {
        completions.append(
            Completion(tag: tag, node: key, apiKey: api, version: version, result: result))
    }

    mutating func write<R: KafkaRequest>(
        _ request: R, version: Int16, to key: NodeKey, payloads: [[UInt8]] = [],
        purpose: NetworkNode<Tag>.Purpose?, deadline: ClientInstant, now: ClientInstant
    ) throws(WireError) {
        nodes[key]?.lastUsed = now
        try write(
            request, of: R.apiKey, version, to: key, payloads: payloads, purpose,
            deadline: purpose == nil ? nil : deadline, now)
    }

    /// Sends a connection setup request: ApiVersions, SaslHandshake or SaslAuthenticate.
    mutating func ask(
        _ question: NetworkNode<Tag>.ConnectionState.Question, of key: NodeKey,
        timeout: Duration, _ now: ClientInstant
    ) throws(WireError) {
        try write(
            question.message, of: question.apiKey, question.version, to: key, payloads: [], nil,
            deadline: now + timeout, now)
    }

    private mutating func write(
        _ message: some KafkaMessage, of api: APIKey, _ version: Int16, to key: NodeKey,
        payloads: [[UInt8]], _ purpose: NetworkNode<Tag>.Purpose?, deadline: ClientInstant?,
        _ now: ClientInstant
    ) throws(WireError) {
        guard let connection = nodes[key]?.connection,
            let writer = try nodes[key]?.connectionState?.write(
                message, of: api, version: version, for: purpose, now: now.nanoseconds,
                deadline: deadline?.nanoseconds)
        else { preconditionFailure("\(key) has no connection") }
        statistics.requests += 1
        statistics.sentBytes += writer.count + writer.splicedByteCount
        effects.append(
            .send(
                connection,
                OutgoingFrame(
                    fields: writer.toArray(), splices: writer.splices, payloads: payloads)))
    }

    // MARK: Events

    package mutating func handle(_ event: ConnectionEvent, now: ClientInstant) {
        switch event {
        case .connected(let id): connected(id, now)
        case .closed(let id, let reason):
            guard let key = owners[id] else { return }
            if nodes[key]?.inFlight.first?.purpose != nil { saslProbe.requestWasDropped() }
            drop(key, reason: reason, now: now)
        case .received(let id, let frame):
            guard let key = owners[id] else { return }
            received(frame, from: key, now)
        case .securityFailed(let id, let failure):
            guard let key = owners[id] else { return }
            reject(key, .security(failure), now: now)
        case .credentials(let id, let credentials):
            guard let key = owners[id] else { return }
            take(credentials, for: key, now)
        }
    }

    private mutating func connected(_ id: ConnectionID, _ now: ClientInstant) {
        guard let key = owners[id], case .connecting = nodes[key]?.state else { return }
        let connectionState = NetworkNode<Tag>.ConnectionState(clientID: settings.clientID)
        nodes[key]?.state = .negotiating(id)
        nodes[key]?.connectionState = connectionState
        nodes[key]?.lastUsed = now
        statistics.connectionsCreated += 1
        follow(.ask(connectionState.opening), of: key, now)
    }

    private mutating func received(_ frame: [UInt8], from key: NodeKey, _ now: ClientInstant) {
        guard let first = nodes[key]?.inFlight.first, frame.count >= 4,
            frame[0..<4].reduce(Int32(0), { $0 << 8 | Int32($1) }) == first.correlationID
        else {
            return fail(key, reason: "\(key) sent a response that matches no request", now: now)
        }
        _ = nodes[key]?.connectionState?.takeOldestInFlight()
        statistics.receivedBytes += 4 + frame.count
        statistics.track(
            ClientStatistics.Latency(
                api: first.apiKey, duration: .nanoseconds(now.nanoseconds &- first.sent),
                node: key.broker))
        guard let purpose = first.purpose else {
            return takeSetupResponse(frame, to: first, from: key, now)
        }
        if case .saslProbe = purpose { return takeSaslProbe(frame, first.version, from: key, now) }
        saslProbe.ruleOut()
        nodes[key]?.answered(now)
        switch purpose {
        case .saslProbe: break
        case .metadata(let asked):
            takeMetadata(frame, from: key, version: first.version, asked: asked, now)
        case .telemetry: takeTelemetry(frame, from: key, first.apiKey, version: first.version, now)
        case .controllers: takeControllers(frame, from: key, version: first.version, now)
        case .role(let tag): finish(tag, key, first.apiKey, first.version, .success(frame))
        }
    }

    /// Closes the connection because of a failure of the peer.
    mutating func fail(_ key: NodeKey, reason: String, now: ClientInstant) {
        if let id = nodes[key]?.connection { effects.append(.close(id)) }
        drop(key, reason: reason, now: now)
    }

    /// Handles a lost connection: fails its in-flight requests and starts the reconnect backoff.
    private mutating func drop(_ key: NodeKey, reason: String, now: ClientInstant) {
        if let id = nodes[key]?.connection { owners[id] = nil }
        let wasReady = nodes[key]?.isReady == true
        if !wasReady { failedConnections += 1 }
        let setupFailures = wasReady ? 0 : (nodes[key]?.setupFailures ?? 0) + 1
        nodes[key]?.setupFailures = setupFailures
        if case .connecting = nodes[key]?.state {} else { statistics.connectionsLost += 1 }
        let waiting = nodes[key]?.inFlight ?? []
        let failures = (nodes[key]?.failures ?? 0) + 1
        let pause = NetworkSettings.backoff(
            settings.reconnectBackoff, settings.reconnectBackoffMax, failures: failures,
            using: &random)
        nodes[key]?.disconnect()
        nodes[key]?.rejection = nil
        nodes[key]?.lastProblem = reason
        nodes[key]?.failures = failures
        nodes[key]?.retryAt = now + pause
        refresh.request()
        for request in waiting { finish(request, key, reason, now) }
    }

    /// Closes a connection that is no longer needed.
    private mutating func end(_ key: NodeKey, reason: String, now: ClientInstant) {
        guard let node = nodes[key], let id = node.connection else { return }
        owners[id] = nil
        nodes[key]?.disconnect()
        effects.append(.close(id))
        for request in node.inFlight { finish(request, key, reason, now) }
    }

    private mutating func finish(
        _ request: NetworkNode<Tag>.ConnectionState.InFlight, _ key: NodeKey, _ reason: String,
        _ now: ClientInstant
    ) {
        switch request.purpose {
        case nil, .saslProbe: break
        case .metadata, .controllers: refresh.failed(settings, now: now, using: &random)
        case .telemetry: telemetry.failed(now: now)
        case .role(let tag):
            finish(
                tag, key, request.apiKey, request.version,
                .failure(.disconnected("\(key): \(reason)")))
        }
    }

    /// Closes timed-out and idle connections, and refreshes the metadata if that is due.
    package mutating func advance(now: ClientInstant) {
        var late: [NodeKey] = []
        var idle: [NodeKey] = []
        for (key, node) in nodes {
            if let deadline = node.deadline, deadline <= now { late.append(key) }
            if let end = idleEnd(of: node), end <= now { idle.append(key) }
        }
        for key in idle.sorted() {
            end(key, reason: "the connection was idle for connections.max.idle.ms", now: now)
            statistics.connectionsLost += 1
        }
        for key in late.sorted() {
            let what = nodes[key]?.inFlight.first.map { "the \($0.apiKey.name) request timed out" }
            fail(key, reason: what ?? "the connection attempt timed out", now: now)
        }
        renewSessions(now)
        requestMetadata(now)
        advanceTelemetry(now)
    }

    /// Returns when the connection will be closed as idle, unless it is used first.
    private func idleEnd(of node: NetworkNode<Tag>) -> ClientInstant? {
        guard let maxIdle, let since = node.idleSince else { return nil }
        return since + maxIdle
    }

    /// Returns the next time at which `advance` has work or a node may be retried.
    package func nextWake(now: ClientInstant) -> ClientInstant? {
        // Set no timer for an overdue metadata refresh. It is waiting for a connection, whose own
        // deadlines cause the wakeup.
        var wake = refresh.nextWake.flatMap { $0 > now ? $0 : nil }
        wake = earlier(wake, telemetry.nextWake(after: now))
        for node in nodes.values {
            wake = earlier(earlier(wake, node.deadline), node.sessionEnd)
            wake = earlier(wake, idleEnd(of: node))
            if let retry = node.retryAt, retry > now { wake = earlier(wake, retry) }
            if let until = node.throttledUntil, until > now { wake = earlier(wake, until) }
        }
        return wake
    }

    /// Applies the features that a broker reported, unless newer ones are known.
    mutating func learn(_ reported: ClusterFeatures) {
        if reported.epoch >= features.epoch { features = reported }
    }

    /// Marks the connection as ready for requests, once its setup has completed.
    mutating func becomeReady(_ key: NodeKey) {
        guard let id = nodes[key]?.connection, !sendSaslProbe(to: key) else { return }
        nodes[key]?.state = .ready(id)
        nodes[key]?.rejection = nil
        nodes[key]?.failures = 0
        nodes[key]?.setupFailures = 0
        nodes[key]?.retryAt = nil
    }

    /// Discards all brokers and restarts from the bootstrap servers (KIP-1102).
    mutating func rebootstrap(now: ClientInstant) {
        for key in nodes.keys.sorted() {
            remove(key, "the client is reconnecting to its bootstrap servers", now)
        }
        addBootstrapNodes()
    }
}

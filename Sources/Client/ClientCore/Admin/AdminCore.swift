public import KafkaProtocol
import KafkaText
public import KafkaWire

/// The destination of an admin request.
public enum AdminTarget: Sendable, Hashable {
    /// Any broker. When bootstrapped from controllers, the active controller if there is one.
    case any
    /// The broker that Metadata names as the controller, or the active controller itself.
    case controller
    case broker(BrokerID)
    /// The coordinator of a group.
    case group(String)
    /// The coordinator of a transactional id.
    case transaction(String)

    /// The target as named in messages.
    var name: String {
        switch self {
        case .any: "any broker"
        case .controller: "the controller"
        case .broker(let id): "broker \(id)"
        case .group(let id): "the coordinator of group \(id)"
        case .transaction(let id): "the coordinator of transactional.id \(id)"
        }
    }

    /// Compares group ids and transactional ids by their UTF-8 bytes.
    public static func == (a: AdminTarget, b: AdminTarget) -> Bool {
        switch (a, b) {
        case (.any, .any), (.controller, .controller): true
        case (.broker(let a), .broker(let b)): a == b
        case (.group(let a), .group(let b)), (.transaction(let a), .transaction(let b)):
            a.hasSameBytes(as: b)
        default: false
        }
    }
}

/// The settings of an admin client, with Kafka's names and defaults.
public struct AdminSettings: Sendable {
    public var network: NetworkSettings
    /// `default.api.timeout.ms`: the timeout of one call, including retries. It defaults to 1
    /// minute or `network.requestTimeout`, whichever is longer.
    public var apiTimeout: Duration {
        get { givenAPITimeout ?? max(.seconds(60), network.requestTimeout) }
        set { givenAPITimeout = newValue }
    }
    private var givenAPITimeout: Duration?
    /// Whether a call fails with `disconnected`, instead of waiting, once its target broker or
    /// every known broker is unreachable. Intended for interactive tools.
    public var endsUnreachable = false

    public init(network: NetworkSettings) { self.network = network }

    /// Applies the admin client properties that it recognizes, by their Kafka names.
    ///
    /// - Throws: `invalidSetting`.
    public mutating func apply(_ properties: [String: String]) throws(ClientError) {
        try PropertyNames.checkSupported(properties, of: .admin)
        try network.apply(properties)
        let given = ClientProperties(values: properties)
        if let text = properties["bootstrap.controllers"] {
            guard properties["bootstrap.servers"] == nil else {
                throw given.reject(
                    "bootstrap.controllers",
                    "set either bootstrap.controllers or bootstrap.servers, not both")
            }
            network.bootstrap = try BrokerAddress.list(text, of: "bootstrap.controllers")
            network.asksControllers = true
        }
        if let timeout = try given.duration("default.api.timeout.ms") { apiTimeout = timeout }
    }
}

/// A response and the broker that sent it.
public struct AdminResponse<Response: Sendable>: Sendable {
    public var response: Response
    /// The API version of the request and the response.
    public var version: Int16
    /// The broker that responded; `nil` for a bootstrap server whose id is unknown.
    public var broker: BrokerID?
    /// The response frame, which the response's record ranges refer to.
    public var frame: [UInt8]
}

/// The state machine of an admin client, without sockets, threads or a clock. It routes each call's
/// request to the right broker, retries retriable errors, and completes each call exactly once.
public struct AdminCore: ClientMachine {
    public enum Output: Sendable {
        /// A call has completed, with the result of its `read` or an error.
        case ended(UInt64, Result<any Sendable, ClientError>)
    }

    enum Tag {
        case call(UInt64)
        case coordinator(UInt64)
    }

    /// A call in progress. It has a timer for its deadline. Unless a request is in flight for it,
    /// it also has either a timer for its backoff or an entry in the queue of its `route`.
    struct Pending {
        let target: AdminTarget
        let key: APIKey
        let versions: ClosedRange<Int16>
        let send: @Sendable (inout Network<Tag>, NodeKey, Int16, Tag, ClientInstant) -> Void
        let read:
            @Sendable (inout Network<Tag>, Completion<Tag>, ClientInstant) throws(ClientError)
                -> any Sendable
        let deadline: ClientInstant
        /// The network's counts of security failures and failed connection attempts when the call
        /// started.
        let securityFailures: Int
        let failedConnections: Int
        /// The version of the cached metadata when the call started. The call fails if its target
        /// broker is missing from a later one.
        let metadataVersion: Int
        var coordinator: CoordinatorLookup?
        var failures = 0
        var isInFlight = false
        var lastError: ClientError?

        /// The connection that the call needs next; `nil` while a request is in flight for it.
        var route: CallSchedule.Route? {
            guard !isInFlight, coordinator?.isFinding != true else { return nil }
            return switch target {
            case .any: .any
            case .controller: .controller
            case .broker(let id): .broker(id)
            case .group, .transaction: coordinator?.broker.map { .coordinator($0) } ?? .lookup
            }
        }
    }

    public let settings: AdminSettings
    var network: Network<Tag>
    /// The calls in progress, by waiter id.
    private var pending: [UInt64: Pending] = [:]
    private var schedule = CallSchedule()
    /// How often `advance` has examined a call, which measures its work.
    private(set) var visits = 0
    private var outputs: [Output] = []
    private var isClosed = false
    public private(set) var nextWake: ClientInstant?

    public init(_ settings: AdminSettings, seed: UInt64) {
        self.settings = settings
        network = Network(.admin, settings.network, seed: seed)
    }

    public var telemetry: ClientTelemetry {
        get { network.telemetry }
        _modify { yield &network.telemetry }
    }
    public mutating func takeEffects() -> [ConnectionEffect] { network.takeEffects() }
    public mutating func takeOutputs() -> [Output] {
        defer { outputs = [] }
        return outputs
    }
    public mutating func handle(_ event: ConnectionEvent, now: ClientInstant) {
        network.handle(event, now: now)
    }

    /// Starts a call.
    ///
    /// - Parameters:
    ///   - versions: the acceptable request versions.
    ///   - wait: how long the broker may delay its response, in addition to the request timeout.
    ///   - waiter: a unique id that identifies the call in the `ended` output.
    ///   - build: builds the request for the negotiated version.
    ///   - read: converts the response to the result. If it throws a retriable error, the request
    ///     is retried with backoff until `default.api.timeout.ms` expires; any other error fails
    ///     the call.
    public mutating func call<R: KafkaRequest, Value: Sendable>(
        _ target: AdminTarget, versions: ClosedRange<Int16>, wait: Duration = .zero,
        waiter: UInt64, now: ClientInstant, build: @escaping @Sendable (Int16) -> R,
        read: @escaping @Sendable (AdminResponse<R.Response>) throws(ClientError) -> Value
    ) {
        guard !isClosed else { return outputs.append(.ended(waiter, .failure(.closed))) }
        let coordinator: CoordinatorLookup? =
            switch target {
            case .group(let id): CoordinatorLookup(id, .group)
            case .transaction(let id): CoordinatorLookup(id, .transaction)
            case .any, .controller, .broker: nil
            }
        let deadline = now + settings.apiTimeout + wait
        pending[waiter] = Pending(
            target: target, key: R.apiKey, versions: versions,
            send: { network, node, version, tag, now in
                network.send(
                    build(version), version: version, to: node, tag, timeout: wait, now: now)
            },
            read: { network, completion, now throws(ClientError) in
                try read(
                    AdminResponse(
                        response: try network.answer(completion, R.self, now),
                        version: completion.version, broker: completion.node.broker,
                        frame: try completion.result.get()))
            },
            deadline: deadline, securityFailures: network.securityFailures,
            failedConnections: network.failedConnections,
            metadataVersion: network.metadata.version, coordinator: coordinator)
        schedule.wake(waiter, at: deadline)
        enqueue(waiter)
    }

    public mutating func advance(now: ClientInstant) {
        guard !isClosed else { return }
        repeat {
            network.advance(now: now)
            for completion in network.takeCompletions() { take(completion, now) }
            while let id = schedule.takeDue(now) { wake(id, now) }
            for route in schedule.routes { sendCalls(on: route, now) }
        } while !network.completions.isEmpty
        let timer = schedule.nextTime { [pending] in pending[$0] != nil }
        nextWake = earlier(network.nextWake(now: now), timer)
    }

    private mutating func enqueue(_ id: UInt64) {
        if let route = pending[id]?.route { schedule.add(id, to: route) }
    }

    /// Fails a call at its deadline, or ends its backoff.
    private mutating func wake(_ id: UInt64, _ now: ClientInstant) {
        visits += 1
        guard let call = pending[id] else { return }
        guard call.deadline <= now else { return enqueue(id) }
        let late = network.timedOut("\(call.key.name) request to \(call.target.name)")
        end(id, .failure(call.lastError ?? late))
    }

    /// Sends the calls that wait for a route, oldest first, until one has to keep waiting.
    private mutating func sendCalls(on route: CallSchedule.Route, _ now: ClientInstant) {
        while let id = schedule.first(of: route) {
            send(id, now)
            guard pending[id]?.route != route else { return }
            schedule.removeFirst(of: route)
            enqueue(id)
        }
    }

    /// Sends a call's next request if a connection is ready, or fails the call if none will be.
    private mutating func send(_ id: UInt64, _ now: ClientInstant) {
        visits += 1
        guard let call = pending[id] else { return }
        guard let node = node(id, now) else {
            if let rejection = rejection(of: call) {
                end(id, .failure(rejection))
            } else if settings.endsUnreachable,
                let lastProblem = lastProblem(of: call)
            {
                end(id, .failure(.disconnected(lastProblem)))
            }
            return
        }
        guard
            let version = network.version(of: call.key, node, atMost: call.versions.upperBound),
            version >= call.versions.lowerBound
        else {
            return end(id, .failure(.unsupportedRequest(call.key, broker: "\(node)")))
        }
        pending[id]?.isInFlight = true
        call.send(&network, node, version, .call(id), now)
    }

    /// Returns the node to send the call to, or `nil` if it is not ready yet.
    private mutating func node(_ id: UInt64, _ now: ClientInstant) -> NodeKey? {
        switch pending[id]?.target {
        case nil: return nil
        // When bootstrapped from controllers, send to the active one, because the inactive
        // controllers reject most requests.
        case .any where settings.network.asksControllers: return controller(now)
        case .any: return network.anyReady(now: now)
        case .controller: return controller(now)
        case .broker(let broker): return self.broker(broker, for: id, now)
        case .group, .transaction:
            return pending[id]?.coordinator?.ready(&network, .coordinator(id), now: now)
        }
    }

    private mutating func controller(_ now: ClientInstant) -> NodeKey? {
        let controller = NodeKey.broker(network.metadata.controller)
        guard network.metadata.brokers[network.metadata.controller] != nil else {
            let node = network.anyReady(now: now)
            let mustWait = settings.network.asksControllers && network.metadata.version == 0
            return mustWait ? nil : node
        }
        return network.isReady(controller, now: now) ? controller : nil
    }

    /// Returns the security failure that makes every possible target of the call unusable, if any.
    private func rejection(of call: Pending) -> ClientError? {
        if case .broker(let id) = call.target, network.metadata.brokers[id] != nil {
            return network.rejection(of: .broker(id), after: call.securityFailures)
        }
        return network.rejection(after: call.securityFailures)
    }

    /// Returns the reason why every possible target of the call is unreachable, if that is so.
    private func lastProblem(of call: Pending) -> String? {
        if case .broker(let id) = call.target, network.metadata.brokers[id] != nil {
            return network.unreachable(.broker(id), after: call.failedConnections)
        }
        return network.unreachable(after: call.failedConnections)
    }

    private mutating func broker(
        _ broker: BrokerID, for id: UInt64, _ now: ClientInstant
    ) -> NodeKey? {
        let version = network.metadata.version
        if network.metadata.brokers[broker] != nil {
            return network.isReady(.broker(broker), now: now) ? .broker(broker) : nil
        }
        if let started = pending[id]?.metadataVersion, started < version {
            let known = network.metadata.brokers.keys.sorted().map(\.description)
            let kind = settings.network.asksControllers ? "controller" : "broker"
            let message =
                "\(kind) \(broker) is not in the cluster's metadata; the known \(kind)s are "
                + known.joined(separator: ",")
            end(id, .failure(.broker(.brokerNotAvailable, message: message)))
        } else {
            network.refresh.request()
        }
        // Start connecting to any broker, because refreshing the metadata needs a connection.
        _ = network.anyReady(now: now)
        return nil
    }

    private mutating func take(_ completion: Completion<Tag>, _ now: ClientInstant) {
        switch completion.tag {
        case .coordinator(let id):
            guard var lookup = pending[id]?.coordinator else { return }
            do throws(ClientError) {
                try lookup.take(completion, &network, now: now)
                pending[id]?.coordinator = lookup
                if let time = lookup.notBefore { schedule.wake(id, at: time) } else { enqueue(id) }
            } catch { end(id, .failure(error)) }
        case .call(let id):
            guard let call = pending[id] else { return }
            pending[id]?.isInFlight = false
            // An expired call must fail as timed out, even if its connection has failed as well.
            if call.deadline <= now, case .failure = completion.result { return }
            do throws(ClientError) {
                end(id, .success(try call.read(&network, completion, now)))
            } catch {
                retry(id, error, now)
            }
        }
    }

    private mutating func retry(_ id: UInt64, _ error: ClientError, _ now: ClientInstant) {
        guard var call = pending[id] else { return }
        guard error.isRetriable || error.losesCoordinator, call.deadline > now else {
            return end(id, .failure(error))
        }
        if error.losesCoordinator { call.coordinator?.forget() }
        switch error.kafkaError {
        // Refresh the metadata to find the active controller. An inactive controller responds with
        // either error.
        case .notController, .notLeaderOrFollower: network.refresh.request()
        default: break
        }
        call.failures += 1
        call.lastError = error
        schedule.wake(id, at: now + network.retryPause(call.failures))
        pending[id] = call
    }

    private mutating func end(_ id: UInt64, _ result: Result<any Sendable, ClientError>) {
        guard pending.removeValue(forKey: id) != nil else { return }
        outputs.append(.ended(id, result))
    }

    /// Fails all calls with `closed` and closes the connections.
    public mutating func shutDown(now: ClientInstant) {
        for id in pending.keys.sorted() { end(id, .failure(.closed)) }
        schedule = CallSchedule()
        isClosed = true
        network.close(now: now)
        _ = network.takeCompletions()
        nextWake = nil
    }
}

extension [TopicPartition] {
    /// The partitions grouped by topic, in sorted order.
    public var grouped: [(topic: String, partitions: [Int32])] {
        byTopic.map { (topic: $0, partitions: $1) }
    }
}

import KafkaProtocol
import KafkaRecords
public import KafkaWire

/// The state of pushing a client's metrics to its cluster (KIP-714): the subscription, the push
/// schedule, and the callers waiting for the client instance id.
///
/// The states are `unsubscribed` → `requesting` → `subscribed` → `pushing` → `subscribed` and so
/// on. It returns to `unsubscribed` if the subscription has changed or is empty, and ends in `over`
/// after the final push or if the cluster rejects telemetry.
public struct ClientTelemetry: Sendable {
    /// The interval between attempts if no broker has specified one.
    static let defaultInterval = Duration.seconds(300)
    /// The minimum push interval, even if a broker requests a shorter one.
    static let shortestInterval = Duration.milliseconds(100)

    enum State: Sendable, Equatable {
        /// The subscription is requested at `askAt` or, if that is `nil`, as soon as a broker is
        /// ready.
        case unsubscribed(askAt: ClientInstant?)
        case requesting
        case subscribed(pushAt: ClientInstant)
        case pushing(isLast: Bool)
        case over
    }

    /// A broker's telemetry subscription.
    struct Subscription: Sendable, Equatable {
        var id: Int32
        var interval: Duration
        var compression: CompressionType
        var maxBytes: Int
        var isDelta: Bool
        /// The requested metric name prefixes.
        var prefixes: [String]

        func wants(_ name: String) -> Bool { prefixes.contains { name.hasPrefix($0) } }
    }

    private struct Wait {
        var id: UInt64
        var deadline: ClientInstant
    }

    private(set) var state: State
    private(set) var subscription: Subscription?
    private(set) var instanceID: KafkaUUID?
    /// The client's metrics accumulated so far, from which telemetry pushes are built.
    var ledger: MetricAccumulator
    /// The resource labels, such as `group_id`.
    var labels: [String: String] = [:]
    /// The node of the last request, which is reused while it is connected.
    var node: NodeKey?
    private var refused: Set<CompressionType> = []
    private var waits: [Wait] = []
    private var results: [(id: UInt64, result: Result<KafkaUUID, ClientError>)] = []
    /// The permanent error that prevents the client from obtaining a client instance id.
    private var failure: ClientError?

    init(_ kind: ClientKind, isEnabled: Bool) {
        state = isEnabled ? .unsubscribed(askAt: nil) : .over
        ledger = MetricAccumulator(kind)
        if !isEnabled { failure = .invalidState("enable.metrics.push is false") }
    }

    // MARK: Interface for the I/O layer

    /// Registers a wait for the client instance id. `takeFinishedWaits` returns the result.
    public mutating func waitForInstanceID(_ id: UInt64, until deadline: ClientInstant) {
        if let instanceID {
            results.append((id, .success(instanceID)))
        } else if let failure {
            results.append((id, .failure(failure)))
        } else {
            waits.append(Wait(id: id, deadline: deadline))
        }
    }

    /// Returns the results of the waits that have completed since the last call.
    public mutating func takeFinishedWaits() -> [(
        id: UInt64, result: Result<KafkaUUID, ClientError>
    )] {
        defer { results = [] }
        return results
    }

    /// Starts shutdown by scheduling a final push, if there is a subscription. Returns whether
    /// there is a push to wait for.
    public mutating func finish(now: ClientInstant) -> Bool {
        endWaits(.closed)
        switch state {
        case .subscribed:
            state = .subscribed(pushAt: now)
            isFinishing = true
            return true
        case .pushing:
            isFinishing = true
            return true
        case .unsubscribed, .requesting, .over:
            state = .over
            return false
        }
    }

    /// Whether the final push is still pending.
    public private(set) var isFinishing = false

    // MARK: Timers

    /// Returns the request that is due, if any.
    func due(_ now: ClientInstant) -> Request? {
        switch state {
        case .unsubscribed(let moment): moment.map { $0 <= now } ?? true ? .subscription : nil
        case .subscribed(let moment): moment <= now ? .push(isLast: isFinishing) : nil
        case .requesting, .pushing, .over: nil
        }
    }

    mutating func endLateWaits(_ now: ClientInstant) {
        guard !waits.isEmpty else { return }
        for wait in waits where wait.deadline <= now {
            results.append((wait.id, .failure(.timedOut("waiting for the client instance ID"))))
        }
        waits.removeAll { $0.deadline <= now }
    }

    /// Returns the next time at which there is work, other than a request that is already due.
    func nextWake(after now: ClientInstant) -> ClientInstant? {
        var wake = waits.map(\.deadline).min()
        switch state {
        case .unsubscribed(let moment?), .subscribed(let moment):
            if moment > now { wake = earlier(wake, moment) }
        case .unsubscribed(nil), .requesting, .pushing, .over: break
        }
        return wake
    }

    // MARK: Requests and responses

    enum Request: Sendable, Equatable {
        case subscription
        case push(isLast: Bool)
    }

    mutating func begin(_ request: Request, to node: NodeKey) {
        self.node = node
        switch request {
        case .subscription: state = .requesting
        case .push(let isLast): state = .pushing(isLast: isLast)
        }
    }

    /// Handles a broker that does not support telemetry. The request is retried later, in case
    /// another does.
    mutating func isNotServed(_ node: NodeKey, now: ClientInstant) {
        endWaits(.unsupportedRequest(.getTelemetrySubscriptions, broker: "\(node)"))
        pauseOrEnd(Self.defaultInterval, now)
    }

    /// Handles a GetTelemetrySubscriptions response.
    mutating func take(
        _ response: GetTelemetrySubscriptionsResponse, pause: Duration, now: ClientInstant,
        using random: inout SplitMix64
    ) {
        guard case .requesting = state else { return }
        guard response.errorCode == 0 else { return reject(response.errorCode, pause, now) }
        guard response.clientInstanceID != .zero else {
            return end(
                .malformedResponse(
                    "the GetTelemetrySubscriptions response contains no client instance ID"))
        }
        let accepted = response.acceptedCompressionTypes.compactMap {
            CompressionType(rawValue: $0)
        }
        let reported = Duration.milliseconds(Int64(response.pushIntervalMs))
        let fresh = Subscription(
            id: response.subscriptionID,
            interval: reported <= .zero
                ? Self.defaultInterval : max(reported, Self.shortestInterval),
            compression: accepted.first { !refused.contains($0) } ?? .none,
            maxBytes: response.telemetryMaxBytes > 0 ? Int(response.telemetryMaxBytes) : .max,
            isDelta: response.deltaTemporality,
            // Both "*" and the empty string request all metrics.
            prefixes: response.requestedMetrics.map { $0 == "*" ? "" : $0 })
        if let subscription, subscription.isDelta != fresh.isDelta { ledger.startInterval(now) }
        subscription = fresh
        ledger.keepsSamples = ledger.keepsSamples || !fresh.prefixes.isEmpty
        instanceID = response.clientInstanceID
        for wait in waits { results.append((wait.id, .success(response.clientInstanceID))) }
        waits = []
        let interval = fresh.interval.wholeNanoseconds
        if fresh.prefixes.isEmpty {
            state = .unsubscribed(askAt: now + .nanoseconds(interval))
        } else {
            // Add jitter to the first push, because many clients may have started at the same time.
            let spread = Int64.random(in: interval / 2...interval + interval / 2, using: &random)
            state = .subscribed(pushAt: now + .nanoseconds(spread))
        }
    }

    /// Handles a PushTelemetry response.
    mutating func take(_ response: PushTelemetryResponse, pause: Duration, now: ClientInstant) {
        guard case .pushing(let isLast) = state else { return }
        if isLast { return finished() }
        guard response.errorCode == 0 else { return reject(response.errorCode, pause, now) }
        ledger.pushed()
        state = .subscribed(pushAt: isFinishing ? now : now + interval)
    }

    /// Handles a request that got no response.
    mutating func failed(now: ClientInstant) {
        node = nil
        switch state {
        case .requesting: pauseOrEnd(interval, now)
        case .pushing: state = .subscribed(pushAt: now + interval)
        case .unsubscribed, .subscribed, .over: break
        }
        if isFinishing { finished() }
    }

    private var interval: Duration { subscription?.interval ?? Self.defaultInterval }

    private mutating func reject(_ code: Int16, _ pause: Duration, _ now: ClientInstant) {
        switch KafkaError(code: code) {
        case .unsupportedCompressionType:
            if let used = subscription?.compression { refused.insert(used) }
            pauseOrEnd(pause, now)
        case .unknownSubscriptionID: pauseOrEnd(pause, now)
        case .telemetryTooLarge, .throttlingQuotaExceeded: pauseOrEnd(interval, now)
        case let error: end(.broker(error, message: "the cluster rejected the client's telemetry"))
        }
    }

    /// Requests the subscription again after `pause`, or ends telemetry during shutdown.
    private mutating func pauseOrEnd(_ pause: Duration, _ now: ClientInstant) {
        if isFinishing { return finished() }
        state = .unsubscribed(askAt: now + pause)
    }

    private mutating func finished() {
        state = .over
        isFinishing = false
    }

    /// Stops telemetry permanently with `error`.
    mutating func end(_ error: ClientError) {
        endWaits(error)
        failure = error
        finished()
    }

    private mutating func endWaits(_ error: ClientError) {
        for wait in waits { results.append((wait.id, .failure(error))) }
        waits = []
    }
}

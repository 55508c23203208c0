import KafkaProtocol
import KafkaWire

/// The client telemetry state of one event loop (KIP-714): the clients' subscriptions, and the
/// times by which their push intervals are enforced.
struct ClientTelemetry {
    private struct Client {
        var lastQuestion = Int64.min
        var lastPush = Int64.min
        var lastHeard = Int64.min
        /// Whether the client has requested its subscription since its last push.
        var hasAsked = false
        /// The subscription last sent to the client.
        var subscription: TelemetrySubscription?
        /// Whether the client may request its subscription again immediately, as it may after
        /// certain push errors.
        var mayAskAgain = false
        var hasEnded = false
    }
    private var clients: [KafkaUUID: Client] = [:]
    /// The subscriptions of the cluster, parsed again when the metadata changes.
    private var subscriptions: TelemetrySubscriptions?
    /// The maximum number of tracked clients. Beyond it, the client that has been idle longest is
    /// evicted.
    static let limit = 4096

    /// Returns the subscription that applies to a client in `view`.
    mutating func subscription(
        for client: TelemetryClientTraits, in view: BrokerView
    ) -> TelemetrySubscription {
        if subscriptions?.imageOffset != view.imageOffset {
            subscriptions = TelemetrySubscriptions(view)
        }
        return subscriptions?.subscription(for: client) ?? TelemetrySubscription()
    }

    /// Checks whether a client may request its subscription now, and records the request.
    ///
    /// - Parameter now: monotonic, in ms.
    mutating func subscribe(
        _ id: KafkaUUID, to subscription: TelemetrySubscription, now: Int64
    ) -> KafkaError {
        var client = take(id, now: now)
        defer { clients[id] = client }
        let last = max(client.lastQuestion, client.lastPush)
        let isNews = client.subscription != subscription
        guard isNews || client.mayAskAgain || Self.isOver(subscription, since: last, now: now)
        else { return .throttlingQuotaExceeded }
        client.subscription = subscription
        client.lastQuestion = now
        client.hasAsked = true
        client.mayAskAgain = false
        return .none
    }

    /// Checks whether a client may push now, and records the push.
    mutating func push(
        _ request: PushTelemetryRequest, _ subscription: TelemetrySubscription, maxBytes: Int,
        now: Int64
    ) -> KafkaError {
        let id = request.clientInstanceID
        guard id != .zero, id != .metadataTopic else { return .invalidRequest }
        var client = take(id, now: now)
        defer { clients[id] = client }
        guard !client.hasEnded else { return .invalidRequest }
        client.hasEnded = request.terminating
        // The first push after a subscription request may arrive at any time, which lets clients
        // spread the load.
        guard
            client.hasAsked || request.terminating
                || Self.isOver(subscription, since: client.lastPush, now: now)
        else { return .throttlingQuotaExceeded }
        client.lastPush = now
        client.hasAsked = false
        guard request.subscriptionID == subscription.id(for: id) else {
            client.mayAskAgain = true
            return .unknownSubscriptionID
        }
        guard CompressionIDs.isKnown(request.compressionType) else {
            client.mayAskAgain = true
            return .unsupportedCompressionType
        }
        return request.metrics.count > maxBytes ? .telemetryTooLarge : .none
    }

    private static func isOver(
        _ subscription: TelemetrySubscription, since last: Int64, now: Int64
    ) -> Bool { last == .min || now - last >= Int64(subscription.intervalMs) }

    private mutating func take(_ id: KafkaUUID, now: Int64) -> Client {
        var client = clients[id] ?? Client()
        client.lastHeard = now
        if clients[id] == nil, clients.count >= Self.limit,
            let silent = clients.min(by: {
                ($0.value.lastHeard, $0.key) < ($1.value.lastHeard, $1.key)
            })
        {
            clients[silent.key] = nil
        }
        return client
    }
}

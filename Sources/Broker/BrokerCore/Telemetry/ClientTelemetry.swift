import KafkaProtocol
import KafkaWire

/// The client telemetry state of one event loop (KIP-714): the clients' subscriptions, and the
/// times by which their push intervals are enforced.
struct ClientTelemetry {
    private struct Client {
        var lastSubscribe = Int64.min
        var lastPush = Int64.min
        var lastActive = Int64.min
        /// Whether the client has requested its subscription since its last push.
        var hasSubscribed = false
        /// The subscription last sent to the client.
        var subscription: TelemetrySubscription?
        /// Whether the client may request its subscription again immediately, as it may after
        /// certain push errors.
        var mayResubscribe = false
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
        let last = max(client.lastSubscribe, client.lastPush)
        let hasChanged = client.subscription != subscription
        guard
            hasChanged || client.mayResubscribe || Self.isOver(subscription, since: last, now: now)
        else { return .throttlingQuotaExceeded }
        client.subscription = subscription
        client.lastSubscribe = now
        client.hasSubscribed = true
        client.mayResubscribe = false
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
            client.hasSubscribed || request.terminating
                || Self.isOver(subscription, since: client.lastPush, now: now)
        else { return .throttlingQuotaExceeded }
        client.lastPush = now
        client.hasSubscribed = false
        guard request.subscriptionID == subscription.id(for: id) else {
            client.mayResubscribe = true
            return .unknownSubscriptionID
        }
        guard CompressionIDs.isKnown(request.compressionType) else {
            client.mayResubscribe = true
            return .unsupportedCompressionType
        }
        return request.metrics.count > maxBytes ? .telemetryTooLarge : .none
    }

    private static func isOver(
        _ subscription: TelemetrySubscription, since last: Int64, now: Int64
    ) -> Bool { last == .min || now - last >= Int64(subscription.intervalMs) }

    private mutating func take(_ id: KafkaUUID, now: Int64) -> Client {
        var client = clients[id] ?? Client()
        client.lastActive = now
        if clients[id] == nil, clients.count >= Self.limit,
            let idlest = clients.min(by: {
                ($0.value.lastActive, $0.key) < ($1.value.lastActive, $1.key)
            })
        {
            clients[idlest.key] = nil
        }
        return client
    }
}

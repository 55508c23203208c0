import ClusterController
import KafkaText
import KafkaWire

/// The user and client id to which a quota may apply.
struct QuotaClient: Hashable {
    @ComparedByBytes var user: String
    @ComparedByBytes var clientID: String
}

/// Client quota enforcement: the response carries a throttle time, and the connection is muted for
/// that long (KIP-219).
extension BrokerLoop {
    /// The maximum number of clients whose limits are cached.
    private static let mostLimits = 4096

    /// Returns the limit of a request's client, or `nil` if it is unlimited.
    func limit(_ kind: ClientQuotaKind, _ context: RequestContext) -> ClientLimit? {
        guard let used = view.clientQuotas else { return nil }
        let client = QuotaClient(
            user: context.requester.principal.name, clientID: context.clientID ?? "")
        if let known = clientLimits[kind]?[client] { return known }
        let limit = used.limit(
            kind, of: client.user, client.clientID, view.image.quotas, now: context.now)
        if clientLimits[kind]?.count ?? 0 >= Self.mostLimits { clientLimits[kind] = [:] }
        clientLimits[kind, default: [:]][client] = .some(limit)
        return limit
    }

    /// Records a client's usage and mutes the connection if it exceeds the quota. Returns the
    /// throttle time in ms.
    func throttle(
        _ bytes: Int, _ kind: ClientQuotaKind, _ context: RequestContext
    ) -> Int32 {
        guard let limit = limit(kind, context) else { return 0 }
        limit.bucket.use(bytes, rate: limit.rate, now: context.now)
        return rest(limit, context)
    }

    // MARK: Time (KIP-124)

    /// Starts charging the loop's time to the request's client if it has a request time quota, and
    /// throttles the client if the quota is exhausted. Returns the throttle time in ms.
    func beginCharge(_ context: RequestContext) -> Int32 {
        guard context.serves == .broker, let limit = limit(.requests, context) else { return 0 }
        charge = (limit, context.now.monotonicNs)
        return rest(limit, context)
    }

    /// Stops charging time for the current request.
    ///
    /// The time includes waiting for a CPU core, which the client did not cause. Therefore, as in
    /// Kafka, a debt expires with the quota windows, and no throttle time exceeds one window.
    func endCharge(_ now: Int64) {
        guard let (limit, begun) = charge else { return }
        charge = nil
        limit.bucket.use(
            Int(now - begun), rate: limit.rate, now: ClockReading(wallMs: 0, monotonicNs: now),
            mostOwed: limit.burst)
    }

    /// Mutes the connection while the client exceeds its quota. Returns the throttle time in ms.
    func rest(_ limit: ClientLimit, _ context: RequestContext) -> Int32 {
        guard let pauseMs = limit.bucket.pauseMs(rate: limit.rate, now: context.now) else {
            return 0
        }
        return rest(min(pauseMs, limit.longestPauseMs), context)
    }

    /// Mutes the connection for `pauseMs`. Returns the throttle time in ms.
    func rest(_ pauseMs: Int64, _ context: RequestContext) -> Int32 {
        guard let client = connections[context.connection] else { return 0 }
        meter.throttled(context.times.kind, milliseconds: pauseMs)
        client.restsUntil = max(client.restsUntil, context.now.deadline(afterMs: pauseMs))
        pauseReading(client.id, .quota)
        after(pauseMs, now: context.now) { loop, now in
            // A later request may have extended the pause.
            if client.restsUntil <= now.monotonicNs { loop.emit(.resumeReading(client.id, .quota)) }
        }
        return Int32(clamping: pauseMs)
    }
}

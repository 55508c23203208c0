import ClusterController
import KafkaText
import KafkaWire

/// Who a quota may be for.
struct QuotaClient: Hashable {
    @ComparedByBytes var user: String
    @ComparedByBytes var clientID: String
}

/// How clients are kept within their quotas: an answer tells how long to wait, and nothing more is
/// read from the connection meanwhile (KIP-219).
extension BrokerLoop {
    /// Clients whose limits are remembered.
    private static let mostLimits = 4096

    /// What the client of a request may do; `nil` for no bound.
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

    /// Notes what a client has used; how long it has to wait now, in ms, for which its connection
    /// rests.
    func throttle(
        _ bytes: Int, _ kind: ClientQuotaKind, _ context: RequestContext
    ) -> Int32 {
        guard let limit = limit(kind, context) else { return 0 }
        limit.bucket.use(bytes, rate: limit.rate, now: context.now)
        return rest(limit, context)
    }

    // MARK: Time (KIP-124)

    /// Notes whose request the loop works on from now on, where its client's time has a bound, and
    /// has the client wait that has used up its share; for how long, in ms.
    func beginCharge(_ context: RequestContext) -> Int32 {
        guard context.serves == .broker, let limit = limit(.requests, context) else { return 0 }
        charge = (limit, context.now.monotonicNs)
        return rest(limit, context)
    }

    /// The work on a request has ended that was charged.
    ///
    /// The time includes what the thread has waited for a core, which is not the client's doing. So
    /// a debt ends with the windows, and no pause for it is longer than one of them, as in Kafka.
    func endCharge(_ now: Int64) {
        guard let (limit, begun) = charge else { return }
        charge = nil
        limit.bucket.use(
            Int(now - begun), rate: limit.rate, now: ClockReading(wallMs: 0, monotonicNs: now),
            mostOwed: limit.burst)
    }

    /// Has the connection rest while its client is beyond the limit; for how long, in ms.
    func rest(_ limit: ClientLimit, _ context: RequestContext) -> Int32 {
        guard let pauseMs = limit.bucket.pauseMs(rate: limit.rate, now: context.now) else {
            return 0
        }
        return rest(min(pauseMs, limit.longestPauseMs), context)
    }

    /// Has the connection rest for a while, in ms.
    func rest(_ pauseMs: Int64, _ context: RequestContext) -> Int32 {
        guard let client = connections[context.connection] else { return 0 }
        meter.throttled(context.times.kind, milliseconds: pauseMs)
        client.restsUntil = max(client.restsUntil, context.now.deadline(afterMs: pauseMs))
        pauseReading(client.id, .quota)
        after(pauseMs, now: context.now) { loop, now in
            // A later request may have made it longer.
            if client.restsUntil <= now.monotonicNs { loop.emit(.resumeReading(client.id, .quota)) }
        }
        return Int32(clamping: pauseMs)
    }
}

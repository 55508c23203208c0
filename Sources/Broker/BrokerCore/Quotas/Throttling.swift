import ClusterController
import KafkaProtocol
import KafkaWire
import PartitionCells

/// Client quota enforcement: the response carries a throttle time, and the connection is muted for
/// that long (KIP-219).
extension BrokerLoop {
    /// Returns the limit of a request's client, or `nil` if it is unlimited.
    func limit(_ kind: ClientQuotaKind, _ context: RequestContext) -> ClientLimit? {
        guard let usage = view.clientQuotas else { return nil }
        return quotas.limit(kind, context, configured: view.image.quotas, usage: usage)
    }

    /// Records a client's usage and mutes the connection if it exceeds the quota. Returns the
    /// throttle time in ms.
    func throttle(
        _ bytes: Int, _ kind: ClientQuotaKind, _ context: RequestContext
    ) -> Int32 {
        guard let limit = limit(kind, context) else { return 0 }
        limit.bucket.use(bytes, rate: limit.rate, now: context.now)
        return mute(limit, context)
    }

    /// Starts charging the loop's time to the request's client if it has a request time quota, and
    /// throttles the client if the quota is exhausted. Returns the throttle time in ms.
    func startCharging(_ context: RequestContext) -> Int32 {
        guard context.serves == .broker, let limit = limit(.requests, context) else { return 0 }
        quotas.startCharging(limit, now: context.now.monotonicNs)
        return mute(limit, context)
    }

    /// Mutes the connection while the client exceeds its quota. Returns the throttle time in ms.
    func mute(_ limit: ClientLimit, _ context: RequestContext) -> Int32 {
        guard let pauseMs = limit.bucket.pauseMs(rate: limit.rate, now: context.now) else {
            return 0
        }
        return mute(min(pauseMs, limit.longestPauseMs), context)
    }

    /// Mutes the connection for `pauseMs`. Returns the throttle time in ms.
    private func mute(_ pauseMs: Int64, _ context: RequestContext) -> Int32 {
        guard let client = connections[context.connection] else { return 0 }
        meter.throttled(context.times.kind, milliseconds: pauseMs)
        client.mute(until: context.now.deadline(afterMs: pauseMs))
        pauseReading(client.id, .quota)
        after(pauseMs, now: context.now) { loop, now in
            // A later request may have extended the pause.
            if client.mutedUntil <= now.monotonicNs { loop.emit(.resumeReading(client.id, .quota)) }
        }
        return Int32(clamping: pauseMs)
    }

    // MARK: Controller mutations (KIP-599)

    /// The APIs that the quota covers, with the first version of each that supports the quota's
    /// error code.
    private static let strictFrom: [APIKey: Int16] = [
        .createTopics: 6, .deleteTopics: 5, .createPartitions: 3,
    ]

    /// Returns the mutation quota of a request's client, or `nil` if it is unlimited.
    func mutationQuota(_ context: RequestContext) -> ClientMutationQuota? {
        guard let version = Self.strictFrom[context.apiKey], let limit = limit(.mutations, context)
        else { return nil }
        return ClientMutationQuota(
            limit: limit, isStrict: context.apiVersion >= version, now: context.now)
    }

    /// Mutes a connection for the throttle time in the controller's response. For a forwarded
    /// request, the forwarding broker does this itself.
    func muteIfThrottled(by message: any KafkaMessage, _ context: RequestContext) {
        guard Self.strictFrom[context.apiKey] != nil, context.envelope == nil,
            let pauseMs = (message as? any ThrottledResponse)?.throttleTimeMs, pauseMs > 0
        else { return }
        _ = mute(Int64(pauseMs), context)
    }

    /// Mutes a connection according to a response that another node encoded. The throttle time is
    /// the first field of its body.
    func muteIfThrottled(by response: [UInt8], _ context: RequestContext) {
        guard Self.strictFrom[context.apiKey] != nil else { return }
        let header = context.apiKey.responseHeaderVersion(for: context.apiVersion) == 0 ? 4 : 5
        let pauseMs = response.dropFirst(header).prefix(4).reduce(UInt32(0)) {
            $0 << 8 | UInt32($1)
        }
        if pauseMs > 0, pauseMs <= Int32.max { _ = mute(Int64(pauseMs), context) }
    }
}

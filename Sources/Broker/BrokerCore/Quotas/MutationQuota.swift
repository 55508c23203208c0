import ClusterController
import KafkaProtocol

/// A client's remaining quota for creating and deleting partitions (`controller_mutation_rate`,
/// KIP-599).
struct ClientMutationQuota: MutationQuota {
    let limit: ClientLimit
    /// Whether requests over the quota are rejected. Clients of earlier API versions are only
    /// throttled.
    let isStrict: Bool
    let now: ClockReading

    func take(_ partitions: Int) -> Bool {
        guard !isStrict || !limit.bucket.isExceeded(rate: limit.rate, now: now) else {
            return false
        }
        limit.bucket.use(partitions, rate: limit.rate, now: now)
        return true
    }

    var pauseMs: Int32 {
        Int32(clamping: limit.bucket.pauseMs(rate: limit.rate, now: now) ?? 0)
    }
}

extension BrokerLoop {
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
    func restAsTold(by message: any KafkaMessage, _ context: RequestContext) {
        guard Self.strictFrom[context.apiKey] != nil, context.envelope == nil,
            let pauseMs = (message as? any ThrottledResponse)?.throttleTimeMs, pauseMs > 0
        else { return }
        _ = rest(Int64(pauseMs), context)
    }

    /// Mutes a connection according to a response that another node encoded. The throttle time is
    /// the first field of its body.
    func restAsTold(by answer: [UInt8], _ context: RequestContext) {
        guard Self.strictFrom[context.apiKey] != nil else { return }
        let header = context.apiKey.responseHeaderVersion(for: context.apiVersion) == 0 ? 4 : 5
        let pauseMs = answer.dropFirst(header).prefix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        if pauseMs > 0, pauseMs <= Int32.max { _ = rest(Int64(pauseMs), context) }
    }
}

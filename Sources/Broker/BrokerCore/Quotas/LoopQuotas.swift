import ClusterController
import KafkaText
import KafkaWire
import PartitionCells

/// One event loop's quota state: the cached limits of its clients, and the time being charged to
/// the current request (KIP-124).
struct LoopQuotas {
    /// The user and client id to which a quota may apply.
    private struct Client: Hashable {
        @ComparedByBytes var user: String
        @ComparedByBytes var clientID: String
    }

    /// A cache of each client's quotas under the current metadata, filled on first use.
    private var limits: [ClientQuotaKind: [Client: ClientLimit?]] = [:]
    /// The limit charged for the current request and when charging started (monotonic, ns); `nil`
    /// unless the client has a request time quota.
    private var charge: (limit: ClientLimit, start: Int64)?

    /// The maximum number of clients whose limits are cached.
    private static let maxCachedLimits = 4096

    /// Returns the limit of a request's client, or `nil` if it is unlimited.
    ///
    /// - Parameters:
    ///   - configured: the quotas in the cluster metadata.
    ///   - usage: the token buckets that all loops share.
    mutating func limit(
        _ kind: ClientQuotaKind, _ context: RequestContext, configured: ClientQuotasImage,
        usage: ClientQuotas
    ) -> ClientLimit? {
        let client = Client(
            user: context.requester.principal.name, clientID: context.clientID ?? "")
        if let known = limits[kind]?[client] { return known }
        let limit = usage.limit(
            kind, of: client.user, client.clientID, configured, now: context.now)
        if limits[kind]?.count ?? 0 >= Self.maxCachedLimits { limits[kind] = [:] }
        limits[kind, default: [:]][client] = .some(limit)
        return limit
    }

    /// Discards the cached limits, because the quotas may have changed.
    mutating func viewChanged() { limits = [:] }

    /// Whether the event loop's time is currently being counted against a client's
    /// `request_percentage` quota.
    var isCharging: Bool { charge != nil }

    /// Starts charging the loop's time to `limit` at `now` (monotonic, ns).
    mutating func startCharging(_ limit: ClientLimit, now: Int64) { charge = (limit, now) }

    /// Charges the time up to `now` (monotonic, ns) and stops charging.
    ///
    /// The time includes waiting for a CPU core, which the client did not cause. Therefore, as in
    /// Kafka, a debt expires with the quota windows, and no throttle time exceeds one window.
    mutating func stopCharging(now: Int64) {
        guard let (limit, start) = charge else { return }
        charge = nil
        limit.bucket.use(
            Int(now - start), rate: limit.rate, now: ClockReading(wallMs: 0, monotonicNs: now),
            maxDebt: limit.burst)
    }
}

import ClusterController
import KafkaConfig
import KafkaText
import KafkaWire
import LogStorage
import PartitionCells

/// The kinds of client quota. The raw values are their config keys.
enum ClientQuotaKind: String, Sendable {
    case produce = "producer_byte_rate"
    case fetch = "consumer_byte_rate"
    /// The share of one event loop's time, in percent (KIP-124).
    case requests = "request_percentage"
    /// The rate of partition creations and deletions (KIP-599).
    case mutations = "controller_mutation_rate"

    /// The number of internal units per quota unit. Time is counted in ns, and partitions in
    /// millionths, because their rate is often a fraction.
    var scale: Int {
        switch self {
        case .produce, .fetch: 1
        case .requests: 10_000_000
        case .mutations: 1_000_000
        }
    }
}

/// One quota of a client: the rate, and the token bucket of all clients that share the quota.
struct ClientLimit {
    let rate: Int64
    let bucket: RateBucket
    /// The token bucket's capacity: the unused quota that a client can accumulate and spend at
    /// once.
    let burst: Int
    let longestPauseMs: Int64
}

/// The clients' quota usage (KIP-13, KIP-55), shared by the node's event loops.
final class ClientQuotas: @unchecked Sendable {
    // Sendable: `buckets` is accessed only with `lock` held.
    private struct Share: Hashable {
        let kind: ClientQuotaKind
        let user: UTF8Key?
        let clientID: UTF8Key?
    }

    private let makeLock: @Sendable () -> any PartitionLock
    private let lock: any PartitionLock
    private var buckets: [Share: RateBucket] = [:]
    /// For how many seconds unused quota accumulates, matching Kafka's quota windows.
    private let trafficSeconds: Int64
    private let mutationSeconds: Int64
    private let windowMs: Int64
    /// Once there are this many token buckets, those unused for all quota windows are evicted.
    private static let many = 4096

    init(_ configs: some ConfigValues, makeLock: @escaping @Sendable () -> any PartitionLock) {
        let windowSeconds = configs.number(.quotaWindowSizeSeconds)
        // Kafka's rates count the complete windows, and its bucket of mutations all (KIP-599).
        trafficSeconds = max(1, configs.number(.quotaWindowNum) - 1) * windowSeconds
        mutationSeconds =
            configs.number(.controllerQuotaWindowNum)
            * configs.number(.controllerQuotaWindowSizeSeconds)
        windowMs = windowSeconds * 1000
        self.makeLock = makeLock
        lock = makeLock()
    }

    /// Returns a client's limit under the current quotas, or `nil` if it is unlimited.
    func limit(
        _ kind: ClientQuotaKind, of user: String, _ clientID: String, _ quotas: ClientQuotasImage,
        now: ClockReading
    ) -> ClientLimit? {
        guard let found = quotas.limit(kind.rawValue, user: user, clientID: clientID) else {
            return nil
        }
        let share = Share(
            kind: kind, user: found.isByUser ? UTF8Key(user) : nil,
            clientID: found.isByClientID ? UTF8Key(clientID) : nil)
        let rate = Int64(max(1, min(found.value * Double(kind.scale), 1e15)))
        return ClientLimit(
            rate: rate, bucket: bucket(of: share, now),
            burst: Int(rate.saturatingProduct(seconds(of: kind))),
            longestPauseMs: kind == .requests ? windowMs : .max)
    }

    /// Returns the partitions that each user and client ID may still create or delete.
    func mutationTokens(_ quotas: ClientQuotasImage, now: ClockReading) -> [(
        user: String, clientID: String, tokens: Double
    )] {
        let kind = ClientQuotaKind.mutations
        return lock.locked { buckets.filter { $0.key.kind == kind } }.compactMap { share, bucket in
            let user = share.user?.string ?? ""
            let clientID = share.clientID?.string ?? ""
            guard let found = quotas.limit(kind.rawValue, user: user, clientID: clientID) else {
                return nil
            }
            let scale = Double(kind.scale)
            return (user, clientID, bucket.tokens(rate: found.value * scale, now: now) / scale)
        }.sorted { ($0.user, $0.clientID) < ($1.user, $1.clientID) }
    }

    private func seconds(of kind: ClientQuotaKind) -> Int64 {
        kind == .mutations ? mutationSeconds : trafficSeconds
    }

    private func bucket(of share: Share, _ now: ClockReading) -> RateBucket {
        lock.enter()
        defer { lock.leave() }
        if let bucket = buckets[share] { return bucket }
        if buckets.count >= Self.many {
            buckets = buckets.filter {
                (now.monotonicNs - $0.value.lastUse) / 1_000_000_000 < seconds(of: $0.key.kind)
            }
        }
        let bucket = RateBucket(lock: makeLock(), seconds: Double(seconds(of: share.kind)))
        buckets[share] = bucket
        return bucket
    }
}

import ClusterController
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
    private let seconds: Int64
    private let windowMs: Int64
    /// Once there are this many token buckets, those unused for all quota windows are evicted.
    private static let many = 4096

    /// - Parameters:
    ///   - windows: the number of complete quota windows considered.
    ///   - windowSeconds: the length of each window.
    init(
        windows: Int64, windowSeconds: Int64, makeLock: @escaping @Sendable () -> any PartitionLock
    ) {
        seconds = windows * windowSeconds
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
            rate: rate, bucket: bucket(of: share, now), burst: Int(rate.saturatingProduct(seconds)),
            longestPauseMs: kind == .requests ? windowMs : .max)
    }

    private func bucket(of share: Share, _ now: ClockReading) -> RateBucket {
        lock.enter()
        defer { lock.leave() }
        if let bucket = buckets[share] { return bucket }
        if buckets.count >= Self.many {
            let end = now.monotonicNs - seconds * 1_000_000_000
            buckets = buckets.filter { $0.value.lastUse > end }
        }
        let bucket = RateBucket(lock: makeLock(), seconds: Double(seconds))
        buckets[share] = bucket
        return bucket
    }
}

import ClusterController
import KafkaText
import LogStorage

/// What quotas of clients are for; the names are their keys.
enum ClientQuotaKind: String, Sendable {
    case produce = "producer_byte_rate"
    case fetch = "consumer_byte_rate"
    /// The share of one event loop's time, in percent (KIP-124).
    case requests = "request_percentage"
    /// Partitions made and deleted (KIP-599).
    case mutations = "controller_mutation_rate"

    /// How many of its units make one of the quota's: time is counted in ns.
    var scale: Double { self == .requests ? 1e7 : 1 }
}

/// What a client may do of one kind: a rate, and the bucket of all who share it.
struct ClientLimit {
    let rate: Int64
    let bucket: RateBucket
    /// How much the bucket holds.
    let burst: Int
    let longestPauseMs: Int64
}

/// What clients have used of their quotas (KIP-13, KIP-55), shared by the node's event loops.
final class ClientQuotas: @unchecked Sendable {
    // Sendable: `buckets` is reached only with `lock` held.
    private struct Share: Hashable {
        let kind: ClientQuotaKind
        let user: UTF8Key?
        let clientID: UTF8Key?
    }

    private let makeLock: @Sendable () -> any PartitionLock
    private let lock: any PartitionLock
    private var buckets: [Share: RateBucket] = [:]
    /// How long what a client does not use is kept, as Kafka's windows do.
    private let seconds: Int64
    private let windowMs: Int64
    /// Buckets from which on those are given up that nobody has used for as long.
    private static let many = 4096

    /// - Parameters:
    ///   - windows: how many whole ones are looked at.
    ///   - windowSeconds: how long each is.
    init(
        windows: Int64, windowSeconds: Int64, makeLock: @escaping @Sendable () -> any PartitionLock
    ) {
        seconds = windows * windowSeconds
        windowMs = windowSeconds * 1000
        self.makeLock = makeLock
        lock = makeLock()
    }

    /// What a client may do by the quotas as they are; `nil` for no bound.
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
        let rate = Int64(max(1, min(found.value * kind.scale, 1e15)))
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

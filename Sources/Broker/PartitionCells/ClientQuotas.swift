import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaText
import KafkaWire
import LogStorage

/// The kinds of client quota. The raw values are their config keys.
package enum ClientQuotaKind: String, Sendable {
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
package struct ClientLimit {
    package let rate: Int64
    package let bucket: RateBucket
    /// The token bucket's capacity: the unused quota that a client can accumulate and spend at
    /// once.
    package let burst: Int
    package let longestPauseMs: Int64
}

/// The clients' quota usage (KIP-13, KIP-55), shared by the node's event loops.
package final class ClientQuotas: @unchecked Sendable {
    // Sendable: `tables` is accessed only with `lock` held.
    private struct Share: Hashable {
        let user: UTF8Key?
        let clientID: UTF8Key?
    }

    /// The token buckets of one kind of quota.
    private struct Table {
        var buckets: [Share: RateBucket] = [:]
        /// The same buckets with their creation times (monotonic, ns), in the order of eviction
        /// checks.
        var ring: [(share: Share, bucket: RateBucket, createdNs: Int64)] = []
        /// The index in `ring` of the next check.
        var next = 0

        /// Checks the next few buckets, and evicts those that have been unused since `cutoffNs`.
        mutating func evict(unusedSince cutoffNs: Int64) {
            for _ in 0..<min(ClientQuotas.checksPerNewBucket, ring.count) {
                if next >= ring.count { next = 0 }
                let (share, bucket, createdNs) = ring[next]
                if max(createdNs, bucket.lastUse) > cutoffNs {
                    next += 1
                } else {
                    buckets[share] = nil
                    ring.swapAt(next, ring.count - 1)
                    ring.removeLast()
                }
            }
        }
    }

    private let makeLock: @Sendable () -> any PartitionLock
    private let lock: any PartitionLock
    private let items: ItemLedger?
    private var tables: [ClientQuotaKind: Table] = [:]
    /// For how many seconds unused quota accumulates, matching Kafka's quota windows.
    private let trafficSeconds: Int64
    private let mutationSeconds: Int64
    private let windowMs: Int64
    /// Once a kind has this many token buckets, those unused for all quota windows are evicted.
    static let many = 1024
    /// The number of buckets that are checked for eviction whenever one is added.
    static let checksPerNewBucket = 4

    package init(
        _ configs: some ConfigValues, items: ItemLedger? = nil,
        makeLock: @escaping @Sendable () -> any PartitionLock
    ) {
        let windowSeconds = configs.number(.quotaWindowSizeSeconds)
        // Kafka's rates count the complete windows, and its bucket of mutations all (KIP-599).
        trafficSeconds = max(1, configs.number(.quotaWindowNum) - 1) * windowSeconds
        mutationSeconds =
            configs.number(.controllerQuotaWindowNum)
            * configs.number(.controllerQuotaWindowSizeSeconds)
        windowMs = windowSeconds * 1000
        self.items = items
        self.makeLock = makeLock
        lock = makeLock()
    }

    /// Returns a client's limit under the current quotas, or `nil` if it is unlimited.
    package func limit(
        _ kind: ClientQuotaKind, of user: String, _ clientID: String, _ quotas: ClientQuotasImage,
        now: ClockReading
    ) -> ClientLimit? {
        guard let found = quotas.limit(kind.rawValue, user: user, clientID: clientID) else {
            return nil
        }
        var share = Share(
            user: found.isByUser ? UTF8Key(user) : nil,
            clientID: found.isByClientID ? UTF8Key(clientID) : nil)
        // Only a default quota lets clients multiply the buckets.
        if found.isByClientID, lock.locked({ tables[kind]?.buckets[share] == nil }),
            quotas.limit(kind.rawValue, user: user, clientID: Self.overflowID)?.value
                == found.value,
            !admits(ClientName(principal: "User:\(user)", clientID: clientID), now)
        {
            share = Share(user: share.user, clientID: UTF8Key(Self.overflowID))
        }
        let rate = Int64(max(1, min(found.value * Double(kind.scale), 1e15)))
        return ClientLimit(
            rate: rate, bucket: bucket(kind, of: share, now),
            burst: Int(rate.saturatingProduct(seconds(of: kind))),
            longestPauseMs: kind == .requests ? windowMs : .max)
    }

    /// The client id whose buckets the new client ids share at `martlet.client.ids.max`.
    private static let overflowID = "(martlet.client.ids.max)"

    /// Returns whether a new client id may have its own bucket, and if so records its creator.
    private func admits(_ client: ClientName, _ now: ClockReading) -> Bool {
        let rejection = items?.rejection(of: .clientIDs, by: client) {
            lock.locked {
                for kind in Array(tables.keys) {
                    let idleNs = seconds(of: kind).saturatingProduct(1_000_000_000)
                    tables[kind]?.evict(unusedSince: now.monotonicNs - idleNs)
                }
            }
            return bucketCount
        }
        if rejection == nil { items?.created(1, .clientIDs, by: client, now: now) }
        return rejection == nil
    }

    /// The number of token buckets of all kinds. Takes constant time.
    package var bucketCount: Int { lock.locked { tables.values.reduce(0) { $0 + $1.ring.count } } }

    /// Returns the partitions that each user and client ID may still create or delete.
    package func mutationTokens(_ quotas: ClientQuotasImage, now: ClockReading) -> [(
        user: String, clientID: String, tokens: Double
    )] {
        let kind = ClientQuotaKind.mutations
        return lock.locked { tables[kind]?.ring ?? [] }.compactMap { share, bucket, _ in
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

    private func bucket(_ kind: ClientQuotaKind, of share: Share, _ now: ClockReading) -> RateBucket
    {
        lock.enter()
        defer { lock.leave() }
        if let bucket = tables[kind]?.buckets[share] { return bucket }
        let seconds = seconds(of: kind)
        var table = tables.removeValue(forKey: kind) ?? Table()
        if table.ring.count >= Self.many {
            table.evict(unusedSince: now.monotonicNs - seconds.saturatingProduct(1_000_000_000))
        }
        let bucket = RateBucket(lock: makeLock(), seconds: Double(seconds))
        table.buckets[share] = bucket
        table.ring.append((share, bucket, now.monotonicNs))
        tables[kind] = table
        return bucket
    }
}

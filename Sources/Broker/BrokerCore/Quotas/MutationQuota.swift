import ClusterController
import KafkaWire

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

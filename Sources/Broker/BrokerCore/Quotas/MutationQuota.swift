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
        limit.bucket.use(partitions * ClientQuotaKind.mutations.scale, rate: limit.rate, now: now)
        return true
    }

    var pauseMs: Int32 {
        // The bucket pauses for 1 ms after the debt is repaid, which Kafka does not report.
        let pauseMs = limit.bucket.pauseMs(rate: limit.rate, now: now)
        return Int32(clamping: pauseMs.map { max(1, $0 - 1) } ?? 0)
    }
}

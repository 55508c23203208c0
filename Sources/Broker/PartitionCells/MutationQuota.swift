import ClusterController
import KafkaWire

/// A client's remaining quota for creating and deleting partitions (`controller_mutation_rate`,
/// KIP-599), during one request.
package final class ClientMutationQuota: MutationQuota, @unchecked Sendable {
    // Sendable: `hasRejected` is accessed only on the controller thread, which decides the request.
    private let limit: ClientLimit
    private let isStrict: Bool
    private let now: ClockReading
    private var hasRejected = false

    /// - Parameter isStrict: whether mutations over the quota are rejected. Clients of earlier API
    ///   versions are only throttled.
    package init(limit: ClientLimit, isStrict: Bool, now: ClockReading) {
        self.limit = limit
        self.isStrict = isStrict
        self.now = now
    }

    package func take(_ partitions: Int) -> Bool {
        guard !isStrict || !limit.bucket.isExceeded(rate: limit.rate, now: now) else {
            hasRejected = true
            return false
        }
        limit.bucket.use(partitions * ClientQuotaKind.mutations.scale, rate: limit.rate, now: now)
        return true
    }

    /// As in Kafka, a strict request is throttled only if one of its mutations was rejected.
    package var pauseMs: Int32 {
        guard hasRejected || !isStrict,
            let pauseMs = limit.bucket.pauseMs(rate: limit.rate, now: now)
        else { return 0 }
        // The bucket pauses for 1 ms after the debt is repaid, which Kafka does not report.
        return Int32(clamping: max(1, pauseMs - 1))
    }
}

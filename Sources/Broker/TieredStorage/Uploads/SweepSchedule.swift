import KafkaWire

/// The times at which a leader looks for orphaned objects.
///
/// Orphans result from crashes and failed writes, which may take effect at any later time. The
/// interval therefore doubles after each sweep, and starts again after a failure.
struct SweepSchedule {
    /// The longest interval as a multiple of the first: one day by default.
    private static let maxFactor: Int64 = 288

    /// When the next sweep is due, in monotonic ms.
    private(set) var nextMs: Int64
    /// Whether the store has objects that the next sweep will delete.
    var hasOrphans = false
    private let firstDelayMs: Int64
    private var factor: Int64 = 1

    init(firstDelayMs: Int64, now: Int64) {
        self.firstDelayMs = firstDelayMs
        nextMs = now.saturatingSum(firstDelayMs)
    }

    /// Records a completed sweep.
    mutating func swept(now: Int64) {
        factor = min(2 * factor, Self.maxFactor)
        nextMs = now.saturatingSum(firstDelayMs.saturatingProduct(factor))
    }

    /// Records a failed write.
    mutating func restart(now: Int64) {
        factor = 1
        nextMs = min(nextMs, now.saturatingSum(firstDelayMs))
    }
}

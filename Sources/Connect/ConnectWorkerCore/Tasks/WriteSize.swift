/// Chooses the number of records in a sink's next write, so that a slow system does not keep the
/// task from pausing, stopping or handing over its partitions.
///
/// Writes shrink until they take about `target`. If that lowers the throughput, the system has a
/// fixed cost for each write, and they grow again. Invariant: `records` is in `1...limit`.
package struct WriteSize: Sendable {
    private enum Mode {
        /// Writes are fitted to the target. `fullRate` is the records per second before they
        /// shrank, or nil if they have not.
        case fitted(fullRate: Double?)
        /// Writes exceed the target for as long as they are faster than smaller ones were.
        case large(smallRate: Double)
    }

    /// The fraction of the throughput that smaller writes must keep.
    private static let minRateRatio = 0.75

    private let limit: Int
    private let target: Duration
    private let pollInterval: Duration
    private var mode = Mode.fitted(fullRate: nil)
    /// The maximum number of records in the next write.
    package private(set) var records: Int

    /// - Parameters:
    ///   - limit: `max.poll.records`.
    ///   - pollInterval: `max.poll.interval.ms`. A longer write costs the task its partitions.
    ///   - stopTimeout: how long a write may continue once its task is stopping.
    package init(limit: Int, pollInterval: Duration, stopTimeout: Duration) {
        self.limit = max(1, limit)
        self.pollInterval = pollInterval
        target = min(max(stopTimeout / 2, .seconds(1)), pollInterval / 4)
        records = self.limit
    }

    /// Adjusts the size after a write of `count` records that succeeded at its first attempt.
    package mutating func measure(_ count: Int, took: Duration) {
        let rate = Double(count) / (max(took, .microseconds(1)) / .seconds(1))
        if took >= pollInterval { return shrink(at: rate) }
        // A write that had too little input is not a measure of the size.
        guard count >= records else { return }
        switch mode {
        case .large(let smallRate):
            if took > target, rate * Self.minRateRatio < smallRate { return shrink(at: rate) }
            if took <= target { mode = .fitted(fullRate: nil) }
            grow(at: rate)
        case .fitted(let fullRate?) where rate < fullRate * Self.minRateRatio:
            mode = .large(smallRate: rate)
            grow(at: rate)
        case .fitted(let fullRate):
            if took > target {
                mode = .fitted(fullRate: fullRate ?? rate)
                records = fitting(target, at: rate)
            } else if took <= target / 2 {
                records = min(limit, records * 2)
                if records == limit { mode = .fitted(fullRate: nil) }
            }
        }
    }

    private mutating func shrink(at rate: Double) {
        mode = .fitted(fullRate: rate)
        records = fitting(target, at: rate)
    }

    /// Grows as far as is safe if the time is spent on each record after all, but at least doubles.
    private mutating func grow(at rate: Double) {
        records = max(min(limit, records * 2), fitting(pollInterval / 2, at: rate))
    }

    /// Returns the number of records that take `time` at `rate` records per second.
    private func fitting(_ time: Duration, at rate: Double) -> Int {
        Int(max(1, min(Double(limit), rate * (time / .seconds(1)))))
    }
}

import KafkaWire

/// Decides when to report failing requests to the operator: at the first failure that is not
/// transient, then periodically while the failures last, and when they end.
package struct FailureThrottle {
    private var lastReport: Int64?

    /// The number of consecutive failures before the first report; a leader change causes a few.
    package static let quietFailures = 4
    package static let intervalMs: Int64 = 60_000

    package init() {}

    /// Returns whether to report the latest of `failures` consecutive failures.
    package mutating func shouldReport(failures: Int, now: ClockReading) -> Bool {
        guard failures >= Self.quietFailures,
            lastReport.map({ now.monotonicMs - $0 >= Self.intervalMs }) ?? true
        else { return false }
        lastReport = now.monotonicMs
        return true
    }

    /// Returns whether to report the recovery, which is only the case if the failures were
    /// reported.
    package mutating func ends() -> Bool {
        defer { lastReport = nil }
        return lastReport != nil
    }
}

/// The consecutive failed requests to each broker.
package struct PeerFailureCounts {
    private var failures: [Int32: (count: Int, reports: FailureThrottle)] = [:]

    package init() {}

    /// Resets the count after a valid response.
    package mutating func responded(_ broker: Int32) { failures[broker] = nil }

    /// Counts a request without a valid response. Returns whether to report it to the operator.
    package mutating func failed(_ broker: Int32, now: ClockReading) -> Bool {
        var (count, reports) = failures[broker] ?? (0, FailureThrottle())
        count += 1
        defer { failures[broker] = (count, reports) }
        return reports.shouldReport(failures: count, now: now)
    }
}

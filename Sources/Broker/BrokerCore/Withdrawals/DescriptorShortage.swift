import KafkaReplication
import KafkaWire
import PartitionCells

/// Tracks for how long the process has been unable to open files (ADR 29). Any thread may use it.
/// All times are monotonic ms.
final class DescriptorShortage: @unchecked Sendable {
    // Sendable: `failures` is accessed only with `lock` held.

    /// The duration of a shortage from which the broker withdraws its replicas.
    static let limitMs: Int64 = 5000
    /// The time without a failure that ends a shortage, before and after it has reached the limit.
    private static let gapMs: Int64 = 2000
    private static let holdMs: Int64 = 10_000

    private let lock: any PartitionLock
    private var failures: ClosedRange<Int64>?

    init(lock: any PartitionLock) { self.lock = lock }

    /// Records a failure. Returns whether it starts a shortage.
    fileprivate func record(now: Int64) -> Bool {
        lock.locked {
            let known = current(now: now)
            failures = min(known?.lowerBound ?? now, now)...max(known?.upperBound ?? now, now)
            return known == nil
        }
    }

    /// Returns the time between the first and the last failure; `nil` if there is no shortage.
    func durationMs(now: Int64) -> Int64? {
        lock.locked { current(now: now).map { $0.upperBound - $0.lowerBound } }
    }

    private func current(now: Int64) -> ClosedRange<Int64>? {
        guard let failures else { return nil }
        let isLong = failures.upperBound - failures.lowerBound >= Self.limitMs
        return now - failures.upperBound < (isLong ? Self.holdMs : Self.gapMs) ? failures : nil
    }
}

extension NodeEnvironment {
    /// Records that a file could not be opened although the idle ones were closed. Returns the
    /// tickets that the caller must wake.
    package func recordDescriptorFailure(now: ClockReading) -> [WaitTicket] {
        withdrawals.descriptors.record(now: now.monotonicMs) ? [WaitTicket.withdrawals] : []
    }
}

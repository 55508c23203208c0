import KafkaWire

/// A token bucket shared by the node's event loops.
///
/// It refills at the given rate, up to a few seconds' worth. One use may overdraw it, so that a
/// large response passes and the next one waits.
package final class RateBucket: @unchecked Sendable {
    // Sendable: all state is accessed only with `lock` held.
    private let lock: any PartitionLock
    /// Bytes that may still be used; negative when overdrawn.
    private var left: Double?
    private var lastNs: Int64 = 0
    private let seconds: Double

    /// - Parameter seconds: for how long unused tokens accumulate.
    package init(lock: any PartitionLock, seconds: Double = 1) {
        self.lock = lock
        self.seconds = seconds
    }

    /// The time of the last use (monotonic, ns).
    package var lastUse: Int64 { lock.locked { lastNs } }

    /// Returns whether the bucket is exhausted at `now`.
    ///
    /// - Parameter rate: in bytes per second; `nil` for unlimited.
    package func isExceeded(rate: Int64?, now: ClockReading) -> Bool {
        pauseMs(rate: rate, now: now) != nil
    }

    /// Returns the time in ms until tokens are available again, or `nil` if they are available now.
    package func pauseMs(rate: Int64?, now: ClockReading) -> Int64? {
        guard let rate else { return nil }
        let left = lock.locked { refilled(rate, now) }
        return left > 0 ? nil : Int64(min(1 - left / Double(max(1, rate)) * 1000, 1e9))
    }

    /// Consumes `bytes` tokens.
    ///
    /// - Parameter maxDebt: the maximum overdraft; any excess is forgiven.
    package func use(_ bytes: Int, rate: Int64?, now: ClockReading, maxDebt: Int = .max) {
        guard let rate, bytes > 0 else { return }
        lock.locked { left = max(-Double(maxDebt), refilled(rate, now) - Double(bytes)) }
    }

    /// Returns the available tokens, which are negative when overdrawn. It does not count as a use.
    package func tokens(rate: Double, now: ClockReading) -> Double {
        lock.locked { available(rate, now) }
    }

    private func available(_ rate: Double, _ now: ClockReading) -> Double {
        let passed = Double(max(0, now.monotonicNs - lastNs)) / 1e9
        let maximum = rate * seconds
        return min(maximum, (left ?? maximum) + passed * rate)
    }

    private func refilled(_ rate: Int64, _ now: ClockReading) -> Double {
        let filled = available(Double(rate), now)
        left = filled
        lastNs = max(lastNs, now.monotonicNs)
        return filled
    }
}

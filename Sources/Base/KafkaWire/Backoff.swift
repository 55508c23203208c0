/// Exponential backoff: the delay doubles with each consecutive failure, up to a maximum.
///
/// A caller that counts its failures uses `delay` or `pause`. Others use `next` and `reset`.
package struct Backoff: Sendable {
    private let first: Int64
    private let longest: Int64
    private var failures = 0

    /// - Parameters:
    ///   - first: the delay after one failure, in the caller's unit of time.
    ///   - longest: the maximum delay before jitter.
    package init(first: Int64, longest: Int64) {
        self.first = first
        self.longest = longest
    }

    /// Returns the delay after `failures` consecutive failures, which doubles at most 20 times. A
    /// count below 1 is treated as 1.
    package func delay(after failures: Int) -> Int64 {
        min(doubled(times: min(failures - 1, 20)), longest)
    }

    /// Returns `delay(after:)` with ±20% jitter, so that clients do not all retry at once (KIP-144,
    /// KIP-580).
    package func pause(after failures: Int, using random: inout SplitMix64) -> Int64 {
        let plain = delay(after: failures)
        let spread = plain / 5
        return plain + (spread > 0 ? Int64.random(in: -spread...spread, using: &random) : 0)
    }

    /// Counts a failure and returns the delay before the next attempt.
    package mutating func next() -> Int64 {
        failures += 1
        return delay(after: failures)
    }

    /// Counts a failure and returns the delay before the next attempt. Once doubling would exceed
    /// the maximum, the delay is random between half the maximum and the maximum.
    package mutating func next(using random: inout some RandomNumberGenerator) -> Int64 {
        let plain = doubled(times: failures)
        failures += 1
        return plain <= longest ? plain : .random(in: (longest + 1) / 2...longest, using: &random)
    }

    /// Returns to the first delay, after a success.
    package mutating func reset() { failures = 0 }

    private func doubled(times: Int) -> Int64 {
        first.saturatingProduct(1 << min(max(times, 0), 62))
    }
}

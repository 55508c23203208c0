package import KafkaWire

/// Exponential backoff. The delay doubles with each consecutive failure, with ±20% jitter so that
/// clients do not all retry at once (KIP-144, KIP-580).
package struct Backoff {
    private let first: Int64
    private let longest: Int64

    /// - Parameters:
    ///   - first: the delay after one failure, in the caller's unit of time.
    ///   - longest: the maximum delay before jitter.
    package init(first: Int64, longest: Int64) {
        self.first = first
        self.longest = longest
    }

    /// Returns the delay after `failures` consecutive failures. A count below 1 is treated as 1.
    package func pause(after failures: Int, using random: inout SplitMix64) -> Int64 {
        let factor = Int64(1) << Int64(min(max(failures - 1, 0), 20))
        let plain = min(first.saturatingProduct(factor), longest)
        let spread = plain / 5
        return plain + (spread > 0 ? Int64.random(in: -spread...spread, using: &random) : 0)
    }
}

import KafkaConnection
import KafkaWire

/// A fetcher's backoff after a request has failed as a whole.
package struct FetcherBackoff {
    /// The initial backoff after an error, in ms; it doubles with each further error.
    package static let firstPauseMs: Int64 = 50

    /// When to resume (monotonic ns); `nil` if the fetcher is not backing off.
    private var until: Int64?
    /// The number of consecutive failures.
    package private(set) var failures = 0
    /// Why the last request failed; `nil` if it succeeded.
    package private(set) var lastFailure: String?
    /// Whether the leader has responded since the fetcher last received a partition.
    private var hasResponded = false

    package init() {}

    /// Whether the fetcher must not send a request.
    package var isActive: Bool { until != nil }

    package mutating func succeeded() {
        failures = 0
        lastFailure = nil
        hasResponded = true
    }

    /// Starts a backoff and returns its end (monotonic ns).
    ///
    /// - Parameters:
    ///   - wasRefused: whether no process listens at the leader's address. If one has responded
    ///     before, it is dead and leads again only in a new epoch, so early retries are futile.
    ///   - maxMs: `replica.fetch.backoff.ms`.
    package mutating func failed(
        _ reason: String, wasRefused: Bool, maxMs: Int64, now: ClockReading,
        using random: inout SplitMix64
    ) -> Int64 {
        failures += 1
        lastFailure = reason
        let firstMs = wasRefused && hasResponded ? maxMs : Self.firstPauseMs
        let pauseMs = Backoff(first: firstMs, longest: maxMs).pause(after: failures, using: &random)
        let end = now.deadline(afterMs: min(pauseMs, maxMs))
        until = end
        return end
    }

    /// Ends the backoff if its time has passed.
    package mutating func expire(now: ClockReading) {
        if let until, until <= now.monotonicNs { self.until = nil }
    }

    /// Ends the backoff, because the leader has gained a partition or an epoch and so is alive.
    package mutating func leaderElected() {
        until = nil
        hasResponded = false
    }
}

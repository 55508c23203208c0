import ClientCore
import KafkaWire

/// How an async step retries a call that throws or times out.
///
///     orders.forEach(concurrency: 50, retry: .upTo(attempts: 5)) { try await ship($0.value) }
///
/// During its backoff, a call counts towards the step's concurrency and holds its key. The fault
/// rule receives the error of the last attempt.
public struct CallRetry: Sendable {
    private let attempts: Int
    private let backoff: Duration
    private let maxBackoff: Duration
    private let isRetriable: @Sendable (any Error) -> Bool

    /// The valid values of `backoff` and `maxBackoff`.
    private static let backoffRange = Duration.milliseconds(1)...Duration.seconds(3600)

    /// Attempts each call once.
    public static let never = upTo(attempts: 1)

    /// Retries with exponential backoff and ±20% jitter.
    ///
    /// - Parameters:
    ///   - attempts: the maximum number of attempts, including the first; at least 1.
    ///   - backoff: the delay before the second attempt, from 1 ms to `maxBackoff`. It doubles for
    ///     each further attempt.
    ///   - maxBackoff: the maximum delay before jitter; at most one hour.
    ///   - isRetriable: returns whether to retry after an error, which may be `CallTimedOut`. It
    ///     is called on any thread.
    public static func upTo(
        attempts: Int, backoff: Duration = .milliseconds(100), maxBackoff: Duration = .seconds(10),
        where isRetriable: @escaping @Sendable (any Error) -> Bool = { _ in true }
    ) -> CallRetry {
        CallRetry(
            attempts: attempts, backoff: backoff, maxBackoff: maxBackoff, isRetriable: isRetriable)
    }

    /// The validation error for the parameters; `nil` if they are valid.
    var problem: String? {
        if attempts < 1 { return "retry has \(attempts) attempts, but must have at least 1" }
        if backoff <= maxBackoff, [backoff, maxBackoff].allSatisfy(Self.backoffRange.contains) {
            return nil
        }
        return "the retry's backoff is \(backoff) and its maxBackoff \(maxBackoff), but both must "
            + "be between 1 ms and 1 hour, and backoff must not exceed maxBackoff"
    }

    /// Returns whether another attempt follows `failures` failed ones, the last with `error`.
    func allowsRetry(after failures: Int, _ error: any Error) -> Bool {
        failures < attempts && isRetriable(error)
    }

    /// Returns the delay after `failures` failed attempts.
    func pause(after failures: Int) -> Duration {
        var random = SplitMix64(seed: .random(in: 0 ... .max))
        let delays = Backoff(first: backoff.wholeNanoseconds, longest: maxBackoff.wholeNanoseconds)
        return .nanoseconds(delays.pause(after: failures, using: &random))
    }
}

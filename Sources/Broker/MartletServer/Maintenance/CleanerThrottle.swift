import PosixFiles

/// Throttles the combined I/O of all cleaners to `log.cleaner.io.max.bytes.per.second`. The limit
/// may change while a cleaner is waiting.
final class CleanerThrottle: @unchecked Sendable {
    // Sendable: all state is guarded by `condition`.
    private let condition = TimedCondition()
    private let clock = Clock()
    private let rate: @Sendable () -> Double
    /// Bytes read or written for which the throttle delay has not elapsed yet.
    private var owed = 0.0
    private var lastNs: Int64 = 0
    private var isStopped = false

    /// - Parameter rate: returns the current limit in bytes per second.
    init(rate: @escaping @Sendable () -> Double) { self.rate = rate }

    /// Records bytes that were read or written, and blocks until the rate allows more.
    func use(_ bytes: Int) {
        guard bytes > 0 else { return }
        condition.lock()
        defer { condition.unlock() }
        settle()
        owed += Double(bytes)
        while !isStopped, owed > 0 {
            let seconds = owed / max(1, rate())
            // The delay is too short to sleep for, so it carries over to the next call.
            guard seconds > Self.shortestPause else { return }
            let pause = min(seconds, Self.maxPause)
            condition.wait(until: clock.now.monotonicNs + Int64(pause * 1e9))
            settle()
        }
    }

    /// Wakes all waiting threads and disables throttling.
    func stop() {
        condition.lock()
        isStopped = true
        condition.unlock()
        condition.broadcast()
    }

    /// Subtracts from the throttle's backlog of bytes (`owed`) the amount that the rate limit has
    /// allowed since the last call.
    private func settle() {
        let now = clock.now.monotonicNs
        owed = max(0, owed - Double(now - lastNs) / 1e9 * max(1, rate()))
        lastNs = now
    }

    private static let shortestPause = 0.001
    /// The longest that a throttled cleaner sleeps before it rereads the rate limit, in seconds.
    private static let maxPause = 0.5
}

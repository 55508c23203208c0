/// How much of a rate is used up, shared by the node's event loops.
///
/// A bucket that fills with the rate, to what comes in some seconds; what is used may overdraw it
/// once, so that a large answer passes and the next has to wait.
final class RateBucket: @unchecked Sendable {
    // Sendable: all state is reached only with `lock` held.
    private let lock: any PartitionLock
    /// Bytes that may still be used; negative when overdrawn.
    private var left: Double?
    private var lastNs: Int64 = 0
    private let seconds: Double

    /// - Parameter seconds: how long what is not used is kept.
    init(lock: any PartitionLock, seconds: Double = 1) {
        self.lock = lock
        self.seconds = seconds
    }

    /// When it was used last (monotonic, ns).
    var lastUse: Int64 { locked { lastNs } }

    /// Whether nothing may be used at `now`.
    ///
    /// - Parameter rate: in bytes a second; `nil` for no bound.
    func isExceeded(rate: Int64?, now: ClockReading) -> Bool {
        pauseMs(rate: rate, now: now) != nil
    }

    /// How long it takes until something may be used again, in ms; `nil` when it may now.
    func pauseMs(rate: Int64?, now: ClockReading) -> Int64? {
        guard let rate else { return nil }
        let left = locked { refilled(rate, now) }
        return left > 0 ? nil : Int64(min(1 - left / Double(max(1, rate)) * 1000, 1e9))
    }

    /// Notes that so many bytes were used.
    ///
    /// - Parameter mostOwed: what overdraws it by more is forgiven.
    func use(_ bytes: Int, rate: Int64?, now: ClockReading, mostOwed: Int = .max) {
        guard let rate, bytes > 0 else { return }
        locked { left = max(-Double(mostOwed), refilled(rate, now) - Double(bytes)) }
    }

    private func refilled(_ rate: Int64, _ now: ClockReading) -> Double {
        let rate = Double(rate)
        let passed = Double(max(0, now.monotonicNs - lastNs)) / 1e9
        let most = rate * seconds
        let filled = min(most, (left ?? most) + passed * rate)
        left = filled
        lastNs = max(lastNs, now.monotonicNs)
        return filled
    }

    private func locked<R>(_ body: () -> R) -> R {
        lock.enter()
        defer { lock.leave() }
        return body()
    }
}

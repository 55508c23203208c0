/// Samples of one thread's counters, from which their rates over a recent window are computed.
/// Times are monotonic, in ns.
///
/// The thread is never woken for a sample. It adds one before it handles an event at or after
/// `nextDue`, so the counters have had a sample's value since that sample became due.
struct RecentSamples<Value> {
    private var samples: [(value: Value, since: Int64, takenAt: Int64)] = []
    private let windowNs: Int64
    /// When the next sample is due.
    private(set) var nextDue = Int64.min

    private static var intervalNs: Int64 { 1_000_000_000 }

    init(windowSeconds: Int64) { windowNs = windowSeconds * 1_000_000_000 }

    /// Stores a sample if one is due.
    mutating func add(_ value: Value, now: Int64) {
        guard now >= nextDue else { return }
        let since = samples.isEmpty ? now : nextDue
        samples.removeAll { $0.takenAt < now - windowNs }
        samples.append((value, since, now))
        nextDue = now + Self.intervalNs
    }

    /// Adds the current value. Returns the start of the window that ends now, and the value then.
    mutating func windowStart(current: Value, now: Int64) -> (value: Value, at: Int64) {
        add(current, now: now)
        let start = now - windowNs
        guard let first = samples.first(where: { $0.takenAt >= start }) else {
            return (current, now)
        }
        return (first.value, max(first.since, start))
    }
}

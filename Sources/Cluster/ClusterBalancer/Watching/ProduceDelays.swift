/// Compares the duration of a broker's produce requests during the balancer's moves with that
/// before them. All instants are monotonic ms.
package struct ProduceDelays: Sendable {
    private struct Totals {
        var requests = 0.0
        var ms = 0.0

        var meanMs: Double { ms / requests }
    }

    /// Requests are slowed if their mean exceeds the usual one by this factor and this margin.
    private static let factor = 1.3
    private static let marginMs = 0.5
    /// The number of requests from which a mean is used.
    private static let minRequests = 10.0
    /// The time for which requests count as recent is between one and two of these windows.
    private static let windowMs: Int64 = 1500
    /// The usual mean follows changes with this half-life.
    private static let halfLifeMs: Int64 = 300_000

    private var usual = Totals()
    private var lastHalving: Int64?
    private var current = Totals()
    private var previous = Totals()
    private var window: Int64 = 0

    /// Creates the state of a broker without requests.
    package init() {}

    /// Adds requests that have ended since the last call, and their total duration.
    package mutating func add(requests: Int, ms: Double, duringMoves: Bool, now: Int64) {
        guard requests > 0 else { return }
        guard duringMoves else {
            if now - (lastHalving ?? .min / 2) >= Self.halfLifeMs {
                usual = Totals(requests: usual.requests / 2, ms: usual.ms / 2)
                lastHalving = now
            }
            usual.requests += Double(requests)
            usual.ms += ms
            return
        }
        advance(to: now)
        current.requests += Double(requests)
        current.ms += ms
    }

    /// Returns whether one mean duration is much longer than another.
    static func isSlower(ms: Double, than usualMs: Double) -> Bool {
        ms > usualMs * factor + marginMs
    }

    /// Returns the mean duration of recent requests in µs, if they were much slower than usual.
    /// Returns `nil` without enough requests of both kinds.
    package func slowedMicros(now: Int64) -> Int64? {
        var delays = self
        delays.advance(to: now)
        let recent = Totals(
            requests: delays.current.requests + delays.previous.requests,
            ms: delays.current.ms + delays.previous.ms)
        guard min(recent.requests, usual.requests) >= Self.minRequests,
            Self.isSlower(ms: recent.meanMs, than: usual.meanMs)
        else { return nil }
        return Int64(recent.meanMs * 1000)
    }

    private mutating func advance(to now: Int64) {
        let next = now / Self.windowMs
        guard next > window else { return }
        previous = next == window + 1 ? current : Totals()
        current = Totals()
        window = next
    }
}

/// Delays the moves for an imbalance until it has lasted. Each correction doubles the delay for the
/// next, so a load that keeps shifting causes ever fewer moves. All instants are monotonic ms.
struct Persistence {
    /// The first delay, in intervals.
    private static let firstIntervals: Int64 = 2
    private static let maxDelayMs: Int64 = 86_400_000
    private static let maxDoublings = 20
    /// The delay is halved after this many times its length without an imbalance.
    private static let calmDelays: Int64 = 4

    private enum State {
        case calm(since: Int64?)
        /// The brokers have been affected at every examination since then.
        case imbalanced(since: Int64, brokers: Set<Int32>)
    }

    private var state = State.calm(since: nil)
    private var doublings = 0

    private func delayMs(_ settings: BalancerSettings) -> Int64 {
        let first = Self.firstIntervals * settings.intervalMs
        return max(first, min(first << doublings, Self.maxDelayMs))
    }

    /// Records an examination that found no imbalance.
    mutating func recordCalm(_ settings: BalancerSettings, now: Int64) {
        guard case .calm(let since?) = state else { return state = .calm(since: now) }
        guard now - since >= Self.calmDelays * delayMs(settings) else { return }
        doublings = max(0, doublings - 1)
        state = .calm(since: now)
    }

    /// Records an imbalance, and returns when it may be corrected.
    ///
    /// - Parameter brokers: the affected brokers, one of which must stay affected; empty if the
    ///   imbalance is that of the whole cluster.
    mutating func recordImbalance(
        of brokers: Set<Int32>, _ settings: BalancerSettings, now: Int64
    ) -> Int64 {
        var start = now
        var lasting = brokers
        if case .imbalanced(let since, let earlier) = state,
            brokers.isEmpty || !brokers.isDisjoint(with: earlier)
        {
            start = since
            lasting = brokers.intersection(earlier)
        }
        state = .imbalanced(since: start, brokers: lasting)
        return start + delayMs(settings)
    }

    /// Records that the moves for the imbalance start.
    mutating func recordCorrection() {
        doublings = min(doublings + 1, Self.maxDoublings)
        state = .calm(since: nil)
    }
}

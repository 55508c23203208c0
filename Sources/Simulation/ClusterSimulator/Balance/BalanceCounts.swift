/// Counts the episodes and moves of `--balance` worlds, to measure their coverage.
public struct BalanceCounts: Sendable {
    /// An outcome, with its name in reports.
    enum Event: String, CaseIterable, Sendable {
        case started = "moves started"
        case replacement = "of them replacements"
        case completed = "completed"
        case cancelled = "cancelled"
        case takenOver = "taken over by an operator"
        case reordered = "changes of the preferred leader"
        /// Another change of the partition is in the same image, so the ISRs are not comparable.
        case merged = "changes whose ISR was not compared"
        case steady = "steady periods"
    }

    private(set) var episodes: [BalanceEpisode: Int] = [:]
    private(set) var events: [Event: Int] = [:]

    /// Creates counts of zero.
    public init() {}

    mutating func count(_ event: Event) { events[event, default: 0] += 1 }
    mutating func count(episode: BalanceEpisode) { episodes[episode, default: 0] += 1 }

    /// Adds the counts of another world.
    public mutating func add(_ other: BalanceCounts) {
        episodes.merge(other.episodes, uniquingKeysWith: +)
        events.merge(other.events, uniquingKeysWith: +)
    }

    /// The episodes and the outcomes; `nil` if nothing was counted.
    public var summary: String? {
        guard !events.isEmpty else { return nil }
        let played = BalanceEpisode.allCases.map { "\(episodes[$0] ?? 0) \($0.rawValue)" }
        let outcomes = Event.allCases.map { "\(events[$0] ?? 0) \($0.rawValue)" }
        return "episodes: \(played.joined(separator: ", "))\n"
            + "balancer: \(outcomes.joined(separator: ", "))"
    }
}

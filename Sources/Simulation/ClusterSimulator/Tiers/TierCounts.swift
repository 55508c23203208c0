/// Counts the events of tiered storage in `--tiers` and `--backups` worlds, to measure coverage.
public struct TierCounts: Sendable {
    /// An event, with its name in reports.
    public enum Event: String, CaseIterable, Sendable {
        case upload = "uploaded segments"
        case catalog = "catalogs"
        /// A download from a segment's `.log` object.
        case download = "downloads"
        /// A fetch that returned records from below the replica's local start offset.
        case remoteRead = "remote reads"
        /// A follower that restarted its log at an offset above its log start offset.
        case rebuiltFollower = "rebuilt followers"
        case failedRequest = "failed requests"
        /// A write that took effect after it had failed or its writer's process had ended.
        case lateWrite = "late writes"
        /// A deletion that took effect after it had failed or its writer's process had ended.
        case lateDeletion = "late deletions"
        case uncleanElection = "unclean elections"
        /// A catalog that dropped records because of an unclean election.
        case cut = "cut catalogs"
        /// A deleted segment that a catalog had named.
        case deletedSegment = "deleted segments"
        /// A deleted segment that no catalog had named.
        case sweptSegment = "swept segments"
        case deletedTopic = "deleted topics"
        case disabledTiering = "topics with tiering turned off"
        case wrongView = "wrong views of the store"
        /// A rollback of all disks after which the cluster waited for an operator.
        case rollback = "detected rollbacks"
        case point = "recovery points"
        case requestedBackup = "requested backups"
        case restore = "restores"
        case warnedRestore = "restores with warnings"
        case restoredInput = "restored inputs"
    }

    private var counts: [Event: Int] = [:]

    public init() {}

    /// How often an event has occurred.
    public subscript(event: Event) -> Int { counts[event] ?? 0 }

    mutating func count(_ event: Event, times: Int = 1) { counts[event, default: 0] += times }

    /// Adds the counts of another world.
    public mutating func add(_ other: TierCounts) {
        counts.merge(other.counts, uniquingKeysWith: +)
    }

    /// All counts in one line; `nil` if nothing was counted.
    public var summary: String? {
        guard !counts.isEmpty else { return nil }
        let backups: [Event] = [.point, .requestedBackup, .restore, .warnedRestore, .restoredInput]
        let events = self[.restore] > 0 ? backups : Event.allCases.filter { !backups.contains($0) }
        return events.map { "\(self[$0]) \($0.rawValue)" }.joined(separator: ", ")
    }
}

import KafkaWire

/// A member's knowledge of how the logs of its leaders relate to its own (ADR 53).
struct HistoryState {
    /// Whether the current leader has passed the check, or cannot be checked.
    private(set) var isChecked = false
    /// The check to send, cached until the role or the log changes.
    private(set) var check: HistoryCheck?
    /// Whether some leader's log has continued this member's since it started.
    private(set) var hasJoined = false
    /// Whether this member stopped because its leader has a different history.
    private(set) var hasConflict = false
    /// The offset below which the log's contents proved it to be committed when it was opened.
    private(set) var provenEnd = Offset.zero
    /// The responses of a leader whose epoch is older than this member's committed records: how
    /// many were counted, and when the next one counts.
    private var outdatedLeader: (epoch: Int32, count: Int, next: QuorumInstant)?

    /// The number of fetch timeouts after which a leader of an old epoch cannot be a deposed one,
    /// which resigns after one and a half.
    private static let outdatedLeaderLimit = 8

    /// Records whether the current leader needs no further check, and drops the cached one.
    mutating func setChecked(_ isChecked: Bool) {
        self.isChecked = isChecked
        check = nil
    }

    /// Caches the check of the current leader, for retries.
    mutating func start(_ check: HistoryCheck) {
        precondition(!isChecked, "the leader has already been checked")
        self.check = check
    }

    /// Records that the log's contents prove the records below `end` to be committed.
    mutating func proveCommitted(upTo end: Offset) { provenEnd = max(provenEnd, end) }

    /// Records that a leader's log continues this member's. This is permanent.
    mutating func joined() { hasJoined = true }

    /// Records that a leader has a different history. This is permanent.
    mutating func conflicted() { hasConflict = true }

    /// Counts a response of the leader of an outdated epoch, at most once per fetch timeout.
    /// Returns whether it has led for longer than a deposed leader can.
    mutating func countOutdatedLeader(
        of epoch: Int32, now: QuorumInstant, fetchTimeoutMs: Int64
    ) -> Bool {
        var count = 1
        if let known = outdatedLeader, known.epoch == epoch {
            guard now >= known.next else { return false }
            count += known.count
        }
        outdatedLeader = (epoch, count, now + fetchTimeoutMs)
        return count > Self.outdatedLeaderLimit
    }

    /// Restarts that count, because a current leader has responded.
    mutating func forgetOutdatedLeader() { outdatedLeader = nil }
}

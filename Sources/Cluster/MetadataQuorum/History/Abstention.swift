import KafkaWire

/// A peer's evidence of how long the log of the next leader must be.
struct LongerLog {
    let node: BrokerID
    let end: Offset
    let expiry: QuorumInstant

    /// How long the evidence counts after the peer's last request, so that a node that is gone
    /// cannot prevent elections forever.
    static let lifetimeMs: Int64 = 30_000
}

/// The evidence that keeps a member out of elections, since it last caught up with a leader.
struct AbstentionState {
    private var longest: LongerLog?
    private var skippedElections = 0

    /// Returns the longest log that a peer has reported, unless that evidence has expired.
    func longerLog(now: QuorumInstant) -> LongerLog? {
        longest.flatMap { $0.expiry > now ? $0 : nil }
    }

    /// Records that the next leader's log must reach `end`. Weaker evidence never replaces stronger
    /// evidence that still counts.
    mutating func require(_ end: Offset, reportedBy node: BrokerID, now: QuorumInstant) {
        guard end > .zero, end >= longerLog(now: now)?.end ?? .zero else { return }
        longest = LongerLog(node: node, end: end, expiry: now + LongerLog.lifetimeMs)
    }

    /// Counts a skipped election. Returns whether to report it: the first one is routine for a
    /// voter that lags during a failover.
    mutating func skipElection() -> Bool {
        defer { skippedElections += 1 }
        return skippedElections % 30 == 1
    }
}

/// Keeps voters that have lost records from electing a leader without them (ADR 53).
///
/// Raft assumes that disks never forget, and then a candidate that lacks committed records cannot
/// win. These rules therefore prevent no election among intact voters.
extension QuorumReplica {
    /// Records the log end offset and the high watermark that a peer's request reports.
    func notePeerLog(of node: Int32, end: Int64, highWatermark: Int64 = -1) {
        // Records that are not known to be committed rule out only an empty leader.
        let required = Offset(max(min(end, 1), highWatermark == .max ? 0 : highWatermark))
        guard node >= 0, role.leader == nil else { return }
        abstention.require(required, reportedBy: BrokerID(node), now: now.monotonicMs)
    }

    /// Returns why this member must not help to elect a log that ends at `end`, or `nil` if it may.
    func objection(to end: LogEnd) -> String? {
        if let reason = storedObjection(to: end) { return reason }
        guard let longer = abstention.longerLog(now: now.monotonicMs), end.offset < longer.end
        else { return nil }
        return "its metadata log ends at offset \(end.offset), and node \(longer.node.rawValue) "
            + "has a longer one"
    }

    /// Returns the objection that follows from this member's own files.
    func storedObjection(to end: LogEnd) -> String? {
        if log.isReplacement {
            return "it has not caught up with a leader since "
                + "\(directory)/\(QuorumFormat.replacementFileName) was created"
        }
        if end.offset < log.committed.offset {
            return "its metadata log ends at offset \(end.offset), but was committed up to offset "
                + "\(log.committed.offset)"
        }
        // Lost records may have been committed without this member's knowledge.
        guard end < log.committed.flushed, voters.count > 1 else { return nil }
        return "its metadata log ends at offset \(end.offset), but was synced up to offset "
            + "\(log.committed.flushed.offset)"
    }

    /// Searches for a leader for another election timeout if this member must not be elected.
    /// Returns whether it does.
    func abstains() -> Bool {
        guard let reason = objection(to: log.end),
            !PlantedBug.staleCandidate.isPlanted
        else { return false }
        if abstention.skipElection() { emit(.report(.abstains(reason))) }
        election.forgetLeaderEndpoint()
        let deadline = max(electionDeadline(), now.monotonicMs + 1)
        enter(.unattached(UnattachedRole(electionDeadline: deadline)))
        return true
    }

    /// Lets this member take part in elections again, because it has all committed records.
    func endAbstention() throws(QuorumError) {
        abstention = AbstentionState()
        try log.setReplacement(false)
    }
}

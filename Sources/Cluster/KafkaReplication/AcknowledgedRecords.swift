public import KafkaWire
import LogStorage

/// Records that a leader acknowledged before they were on disk: those of `acks=0` and `acks=1` with
/// `martlet.durability=flushed`.
///
/// They are not readable until they are synced. A reader that would miss them requests a sync and
/// waits for it (ADR 5).
extension PartitionReplica {
    /// Marks every record in the log as acknowledged, whether or not it is on disk.
    public func acknowledgeAll(durability: Durability) {
        if durability == .flushed { acknowledgedEnd = log.logEndOffset }
    }

    /// Whether acknowledged records are hidden from readers because they are not synced yet.
    public var withholdsAcknowledged: Bool {
        leaderEpoch != nil && log.durableOffset < min(acknowledgedEnd, log.logEndOffset)
    }

    /// Wakes `ticket` once all acknowledged records are on disk. Returns their end offset, or `nil`
    /// if they are already on disk. The caller requests the sync.
    public func awaitAcknowledged(ticket: WaitTicket, _ urgency: FlushUrgency) -> Offset? {
        guard withholdsAcknowledged else { return nil }
        let end = min(acknowledgedEnd, log.logEndOffset)
        waiters.awaitSync(end, ticket, urgency)
        return end
    }

    /// Returns whether a reader can stop waiting for a sync up to `offset`.
    public func isSettled(upTo offset: Offset) -> Bool {
        leaderEpoch == nil || log.durableOffset >= min(offset, log.logEndOffset)
    }
}

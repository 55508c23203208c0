public import KafkaWire

/// Events about the repair of a damaged segment.
public enum RepairEvent: Sendable {
    case repaired(TopicPartition, segment: Offset, fetchedBytes: Int)
    case blocked(TopicPartition, reason: String)
    /// `kept` is the directory of the damaged file, unless that was missing or empty.
    case lossAccepted(TopicPartition, offsets: Range<Offset>, kept: String?)

    var message: EventMessage {
        switch self {
        case .repaired(let partition, let segment, let bytes):
            return EventMessage(
                "log-repaired", .storage, .info,
                "repaired the segment of \(partition) at offset \(segment), and fetched \(bytes) "
                    + "bytes for it",
                [("partition", "\(partition)"), ("segment", "\(segment)"), ("bytes", "\(bytes)")]
            ).unlimited
        case .blocked(let partition, let reason):
            return EventMessage(
                "repair-blocked", .storage, .error,
                "the repair of \(partition) is blocked, and is retried: \(reason). If no intact "
                    + "copy can return, restore a backup or accept the loss with martlet scrub",
                [("partition", "\(partition)"), ("reason", reason)])
        case .lossAccepted(let partition, let offsets, let kept):
            let range = "\(offsets.lowerBound)-\(offsets.upperBound - 1)"
            return EventMessage(
                "loss-accepted", .storage, .warn,
                "offsets \(range) of \(partition) are lost, as martlet.repair.accepted.loss "
                    + "permits, and consumers skip them"
                    + (kept.map { "; the damaged file is kept in \($0)" } ?? ""),
                [("partition", "\(partition)"), ("offsets", range), ("kept", kept ?? "")]
            ).unlimited
        }
    }
}

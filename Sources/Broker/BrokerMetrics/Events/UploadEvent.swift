public import KafkaWire

/// Events about the upload and expiry of a partition's remote segments.
public enum UploadEvent: Sendable {
    case failed(TopicPartition, reason: String)
    case deletionFailed(count: Int, reason: String)
    /// The leader's log does not contain these uploaded offsets.
    case abandoned(TopicPartition, Range<Offset>)
    /// Complete segments that neither a catalog nor the leader's log has were not deleted.
    case uncataloged(TopicPartition, count: Int, firstKey: String)
    /// The leader's log start offset was raised past offsets that are in neither tier.
    case startRaised(TopicPartition, Range<Offset>)
    case removed(TopicPartition)

    var message: EventMessage {
        switch self {
        case .failed(let partition, let reason):
            EventMessage(
                "tiering-failed", .storage, .warn,
                "cannot update the remote segments of \(partition), so its local segments are "
                    + "kept until a retry succeeds: \(reason)",
                [("partition", "\(partition)"), ("reason", reason)])
        case .deletionFailed(let count, let reason):
            EventMessage(
                "remote-deletion-failed", .storage, .warn,
                "cannot delete \(count) obsolete objects from the remote store, and will retry: "
                    + reason, [("count", "\(count)"), ("reason", reason)])
        case .abandoned(let partition, let offsets):
            EventMessage(
                "remote-segments-abandoned", .storage, .warn,
                "the uploaded offsets \(Self.text(offsets)) of \(partition) are not in this "
                    + "leader's log, because of an unclean election or a lost disk; they are no "
                    + "longer served, and stay in the remote store until retention or "
                    + "DeleteRecords passes them, or for 7 days if the topic is compacted; "
                    + "docs/operations/restore.md describes how to recover them",
                [("partition", "\(partition)"), ("offsets", Self.text(offsets))])
        case .uncataloged(let partition, let count, let key):
            EventMessage(
                "remote-segments-uncataloged", .storage, .warn,
                "\(count) segments of \(partition), starting with \(key).log, are in no catalog, "
                    + "and this leader's log lacks their records; they stay in the remote store "
                    + "until they expire; docs/operations/restore.md describes how to recover them",
                [("partition", "\(partition)"), ("count", "\(count)"), ("key", key)])
        case .startRaised(let partition, let offsets):
            EventMessage(
                "remote-start-raised", .storage, .error,
                "raised the log start offset of \(partition) past offsets \(Self.text(offsets)), "
                    + "which are neither on this node nor in the remote store: they expired "
                    + "after an unclean election, or were deleted while the topic was not tiered",
                [("partition", "\(partition)"), ("offsets", Self.text(offsets))])
        case .removed(let partition):
            EventMessage(
                "remote-segments-removed", .storage, .info,
                "deleting the remote segments of \(partition), because its topic no longer uses "
                    + "tiered storage", [("partition", "\(partition)")])
        }
    }

    private static func text(_ offsets: Range<Offset>) -> String {
        "\(offsets.lowerBound) to \(offsets.upperBound.rawValue - 1)"
    }
}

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
    /// An empty leader continues after the uploaded records, and has aborted open transactions.
    case resumed(TopicPartition, end: Offset, aborted: Int)
    case resumeFailed(TopicPartition, reason: String)
    /// Total retention has raised the log start offset past these offsets.
    case expired(TopicPartition, Range<Offset>, retentionMs: Int64, retentionBytes: Int)
    /// A catalog has dropped segments that were set aside.
    case abandonedExpired(TopicPartition, count: Int, firstKey: String)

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
                    + "leader's log, because of an unclean election, a lost disk or a rollback; "
                    + "they are no longer served, and stay in the remote store until retention or "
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
                    + "after an unclean election, were deleted while the topic was not tiered, or "
                    + "were in a store that martlet remote-storage claim has replaced",
                [("partition", "\(partition)"), ("offsets", Self.text(offsets))])
        case .expired(let partition, let offsets, let ms, let bytes):
            EventMessage(
                "remote-retention-deleted", .storage, .info,
                "deleting offsets \(Self.text(offsets)) of \(partition) from both tiers, because "
                    + "of retention.ms=\(ms) and retention.bytes=\(bytes)",
                [("partition", "\(partition)"), ("offsets", Self.text(offsets))])
        case .abandonedExpired(let partition, let count, let key):
            EventMessage(
                "remote-abandoned-deleted", .storage, .info,
                "deleting \(count) abandoned segments of \(partition), starting with \(key).log, "
                    + "because they are past retention or below the log start offset",
                [("partition", "\(partition)"), ("count", "\(count)"), ("key", key)])
        case .resumed(let partition, let end, let count): Self.resume(partition, end, count)
        case .resumeFailed(let partition, let reason): Self.resumeFailure(partition, reason)
        case .removed(let partition):
            EventMessage(
                "remote-segments-removed", .storage, .info,
                "deleting the remote segments of \(partition), because its topic no longer uses "
                    + "tiered storage", [("partition", "\(partition)")])
        }
    }

    private static func resume(_ name: TopicPartition, _ end: Offset, _ count: Int) -> EventMessage
    {
        EventMessage(
            "remote-resumed", .storage, .warn,
            "the empty leader of \(name) has resumed from the remote store at offset \(end), and "
                + "aborted \(count) open transactions; it lacks any records that were not uploaded",
            [("partition", "\(name)"), ("offset", "\(end)"), ("count", "\(count)")])
    }

    private static func resumeFailure(_ name: TopicPartition, _ reason: String) -> EventMessage {
        EventMessage(
            "remote-resume-failed", .storage, .warn,
            "\(name) is unavailable until its empty leader can resume from the remote store: "
                + reason,
            [("partition", "\(name)"), ("reason", reason)])
    }

    private static func text(_ offsets: Range<Offset>) -> String {
        "\(offsets.lowerBound) to \(offsets.upperBound.rawValue - 1)"
    }
}

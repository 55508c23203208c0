public import KafkaWire

/// Events of a member of the metadata quorum.
public enum QuorumEvent: Sendable {
    case electionStarted(LeaderEpoch)
    case leads(LeaderEpoch, from: Offset)
    case lostLeadership(LeaderEpoch)
    /// The voters, each as `id@host:port` and with its directory id if it has one.
    case votersChanged(from: [String], to: [String])
    case majorityLost(silentMs: Int64)
    case logTruncated(at: Offset)
    case snapshotFetched(String)
    case snapshotNotRead(reason: String)
    /// This voter starts no election, because its log is incomplete.
    case abstains(reason: String)
    /// A message from another member was rejected.
    case messageRejected(reason: String)
    /// An event of the files or the disk of the metadata log.
    case files(MetadataFileEvent)

    var message: EventMessage {
        switch self {
        case .electionStarted(let epoch):
            Self.message(
                "election-begun", .info, "this node started an election for epoch \(epoch)",
                [("epoch", "\(epoch)")])
        case .leads(let epoch, let start):
            Self.message(
                "quorum-led", .info,
                "this node became the leader of epoch \(epoch) at offset \(start)",
                [("epoch", "\(epoch)"), ("offset", "\(start)")])
        case .lostLeadership(let epoch):
            Self.message(
                "quorum-led-no-longer", .info,
                "this node is no longer the leader of epoch \(epoch)",
                [("epoch", "\(epoch)")])
        case .votersChanged(let old, let new):
            Self.message(
                "voters-changed", .info,
                "the voters are now [\(new.joined(separator: ", "))], and were "
                    + "[\(old.joined(separator: ", "))]",
                [("voters", new.joined(separator: ", "))])
        case .majorityLost(let silentMs):
            Self.message(
                "majority-lost", .warn,
                "the leader has received no fetch from a majority of voters for \(silentMs) ms; "
                    + "metadata cannot change until a majority is reachable. To find the "
                    + "unreachable controllers, run martlet metadata-quorum describe "
                    + "--replication", [("ms", "\(silentMs)")])
        case .logTruncated(let offset):
            Self.message(
                "metadata-log-cut", .info,
                "truncating the metadata log to offset \(offset), where it diverges from the "
                    + "leader's",
                [("offset", "\(offset)")])
        case .snapshotFetched(let name):
            Self.message(
                "metadata-snapshot-fetched", .info, "fetching snapshot \(name) from the leader",
                [("snapshot", name)])
        case .snapshotNotRead(let reason):
            Self.message(
                "metadata-snapshot-not-read", .warn,
                "cannot read a snapshot, so nodes that need it cannot catch up: \(reason)",
                [("reason", reason)])
        case .abstains(let reason):
            Self.message(
                "voter-abstains", .warn,
                "this voter does not start an election, because \(reason). Start the controllers "
                    + "that have the complete log. If a majority is lost, see "
                    + "docs/operations/quorum-recovery.md",
                [("reason", reason)])
        case .messageRejected(let reason):
            Self.message(
                "quorum-message-refused", .warn, "\(reason); retrying", [("reason", reason)])
        case .files(let event): event.message
        }
    }

    fileprivate static func message(
        _ name: String, _ level: EventLevel, _ text: String,
        _ fields: [(name: String, value: String)]
    ) -> EventMessage {
        EventMessage(name, .quorum, level, "metadata quorum: \(text)", fields)
    }
}

/// Events of the files and the disk of a node's metadata log.
public enum MetadataFileEvent: Sendable {
    case damaged(String, reason: String)
    case repaired(end: Offset, kept: String)
    /// The quorum was recovered from another node's log.
    case superseded(kept: String)
    case diskSlow(String, ms: Int64)

    fileprivate var message: EventMessage {
        switch self {
        case .damaged(let path, let reason):
            QuorumEvent.message(
                "metadata-damaged", .error,
                "\(path) is damaged: \(reason). The node replaces the damaged metadata; check the "
                    + "disk", [("path", path), ("reason", reason)])
        case .repaired(let end, let kept):
            QuorumEvent.message(
                "metadata-repaired", .warn,
                "the metadata log is intact up to offset \(end), and the replaced files are in "
                    + kept, [("offset", "\(end)"), ("path", kept)])
        case .superseded(let kept):
            QuorumEvent.message(
                "metadata-superseded", .warn,
                "joining a recovered quorum; this node's previous metadata log is in \(kept)",
                [("path", kept)])
        case .diskSlow(let path, let ms):
            QuorumEvent.message(
                "metadata-disk-slow", .warn,
                "a sync in \(path) has not completed for \(ms) ms. If the disk hangs, another "
                    + "controller becomes the leader", [("path", path), ("ms", "\(ms)")])
        }
    }
}

public import KafkaWire

/// Events of a member of the metadata quorum.
public enum QuorumEvent: Sendable {
    case electionStarted(LeaderEpoch)
    case leads(LeaderEpoch, from: Offset)
    case lostLeadership(LeaderEpoch)
    case majorityLost(silentMs: Int64)
    case logTruncated(at: Offset)
    case snapshotFetched(String)
    case snapshotNotRead(reason: String)
    /// This voter starts no election, because its log is incomplete.
    case abstains(reason: String)
    /// A message from another member was rejected.
    case messageRejected(reason: String)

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
                    + "that have the complete log. If a majority is lost, see \"Recovering the "
                    + "metadata quorum\" in docs/operations/running-a-cluster.md",
                [("reason", reason)])
        case .messageRejected(let reason):
            Self.message(
                "quorum-message-refused", .warn, "\(reason); retrying", [("reason", reason)])
        }
    }

    private static func message(
        _ name: String, _ level: EventLevel, _ text: String,
        _ fields: [(name: String, value: String)]
    ) -> EventMessage {
        EventMessage(name, .quorum, level, "metadata quorum: \(text)", fields)
    }
}

public import KafkaWire

/// Events of a member of the metadata quorum.
public enum QuorumEvent: Sendable {
    case electionBegun(LeaderEpoch)
    case leads(LeaderEpoch, from: Offset)
    case leadsNoLonger(LeaderEpoch)
    case majorityLost(silentMs: Int64)
    case logCut(at: Offset)
    case snapshotFetched(String)
    case snapshotNotRead(reason: String)
    /// A message from another member was rejected.
    case messageRefused(reason: String)

    var words: EventWords {
        switch self {
        case .electionBegun(let epoch):
            Self.words(
                "election-begun", .info, "asks for votes in epoch \(epoch)",
                [("epoch", "\(epoch)")])
        case .leads(let epoch, let start):
            Self.words(
                "quorum-led", .info, "leads epoch \(epoch) from offset \(start) on",
                [("epoch", "\(epoch)"), ("offset", "\(start)")])
        case .leadsNoLonger(let epoch):
            Self.words(
                "quorum-led-no-longer", .info, "no longer leads epoch \(epoch)",
                [("epoch", "\(epoch)")])
        case .majorityLost(let silentMs):
            Self.words(
                "majority-lost", .warn,
                "no majority of the voters has fetched for \(silentMs) ms: metadata cannot change "
                    + "until a majority is back; see which controllers are away with martlet "
                    + "metadata-quorum describe --replication", [("ms", "\(silentMs)")])
        case .logCut(let offset):
            Self.words(
                "metadata-log-cut", .info,
                "cuts its log at \(offset), where the leader's is another",
                [("offset", "\(offset)")])
        case .snapshotFetched(let name):
            Self.words(
                "metadata-snapshot-fetched", .info, "fetches the snapshot \(name)",
                [("snapshot", name)])
        case .snapshotNotRead(let reason):
            Self.words(
                "metadata-snapshot-not-read", .warn,
                "a snapshot cannot be read, members that need it wait: \(reason)",
                [("reason", reason)])
        case .messageRefused(let reason):
            Self.words(
                "quorum-message-refused", .warn, "\(reason); trying again", [("reason", reason)])
        }
    }

    private static func words(
        _ name: String, _ level: EventLevel, _ text: String,
        _ fields: [(name: String, value: String)]
    ) -> EventWords {
        EventWords(name, .quorum, level, "metadata quorum: \(text)", fields)
    }
}

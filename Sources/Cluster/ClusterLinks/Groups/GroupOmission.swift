import KafkaText
import NodeStatus

/// A reason why a group's position does not carry over (ADR 83).
enum GroupOmission: Hashable {
    /// The source or this cluster rejects the group's offsets for good.
    case rejected(LinkFinding.Kind, message: String)
    /// A client has committed here, and the source's offset is ahead.
    case committedInBoth
    /// A client has committed here, and the source's offset has changed since but is behind.
    case usedInBoth
    case membersHere
    case transactionHere
    case membersAtSource
    case transactionAtSource
    case recentCommit
    /// The copy lacks the records from the group's offset on, which the source still has.
    case skippedRecords
    /// The group has offsets from before a reversal, and the source has none.
    case onlyHere
    /// These topics of the group's Streams application are not linked.
    case unlinkedState([String])
    /// A share group has finished records after its start offset.
    case shareProgress
    /// A share group's start offset here is ahead of the source's, for an unknown reason.
    case shareAhead
    /// The source no longer has a start offset that the link has copied.
    case shareDeleted

    var kind: LinkFinding.Kind {
        switch self {
        case .rejected(let kind, _): kind
        case .committedInBoth, .usedInBoth, .membersHere, .shareAhead, .shareDeleted: .conflict
        case .transactionHere, .membersAtSource, .transactionAtSource, .recentCommit: .waiting
        case .skippedRecords, .onlyHere, .unlinkedState, .shareProgress: .omitted
        }
    }

    /// Returns the finding. It quotes no offset, so that it stays the same between rounds.
    ///
    /// - Parameter topics: the topics concerned, sorted; empty if they are unknown.
    func finding(for group: UTF8Key, in topics: [String]) -> LinkFinding {
        LinkFinding(kind, group.string, message(Self.list(topics))).about(.group(group), in: topics)
    }

    private static func list(_ names: [String]) -> String {
        let more = names.count > 5 ? " and \(names.count - 5) more topics" : ""
        return names.prefix(5).joined(separator: ", ") + more
    }

    private func message(_ topics: String) -> String {
        switch self {
        case .rejected(_, let message): message
        case .committedInBoth:
            "The group has committed offsets for \(topics) in this cluster, and those at the "
                + "source are ahead, so it would repeat records. Let it catch up here, or delete "
                + "its offsets here so that the link copies them again."
        case .usedInBoth:
            "The group has committed offsets for \(topics) in this cluster, and lower ones at the "
                + "source since, so it could skip records. Unless it has really moved, delete its "
                + "offsets here so that the link copies them again."
        case .membersHere:
            "The group's offsets are not copied: it has members in this cluster. Its offsets for "
                + "\(topics) differ at the source. Stop those members until they are copied."
        case .transactionHere:
            "An open transaction in this cluster has the group's offsets for \(topics), so the "
                + "source's are not copied. Wait until it ends."
        case .membersAtSource:
            "The group has members at the source that use \(topics). Stop them."
        case .transactionAtSource:
            "An open transaction at the source has the group's offsets for \(topics). Stop its "
                + "application, and wait until the transaction ends."
        case .recentCommit:
            "The group's offsets for \(topics) have not stood still at the source for "
                + "promotion.quiet.ms. Stop its consumers there."
        case .skippedRecords:
            "The group would skip records of \(topics) that the source has and the copy lacks. Let "
                + "it consume at the source until it reaches the start of the copy."
        case .onlyHere:
            "The group has offsets for \(topics) from before the reversal, and the source has "
                + "none. If they were deleted there, delete them here too."
        case .unlinkedState(let names):
            "The group's Streams application would continue without \(Self.list(names)), which "
                + "the link does not copy. Add them to the link's topics."
        case .shareProgress:
            "The share group would receive records of \(topics) again that it has finished at the "
                + "source, because only start offsets are copied. Reset its start offsets at the "
                + "source to the first records that it still needs."
        case .shareAhead:
            "The share group's start offsets for \(topics) are ahead of the source's, and are "
                + "kept. Unless it has consumed in this cluster, delete its offsets here so that "
                + "the link copies them again."
        case .shareDeleted:
            "The source no longer has the share group's start offsets for \(topics). Delete them "
                + "in this cluster too."
        }
    }
}

import ClusterController
import KafkaCoordinators
import KafkaText
import KafkaWire
import NodeStatus

/// The scope and the results of one round of `GroupCopier`. It is *final* if topics are `syncing`.
final class GroupRound {
    /// One reason of one group.
    struct Reason: Hashable {
        let group: UTF8Key
        let omission: GroupOmission
    }

    /// The topics that are being copied, by name, and those that are `syncing`.
    let topics: [String: LinkContext.Topic]
    let syncing: [LinkContext.Topic]
    let pass: BrokerLinkStatus.GroupPass
    /// The offsets in this cluster when the round started, by group.
    var stored: UTF8Dictionary<[TopicPartition: CopiedOffset]> = [:]
    private(set) var failures: [LinkFinding] = []
    /// Whether every group was either examined or omitted.
    private(set) var isComplete = true
    /// The groups that have an offset of a topic outside the promotion left for a later round.
    private(set) var postponed: Set<UTF8Key> = []
    /// Whether a postponed offset is expected to be settled by the next round.
    private(set) var needsRetry = false
    /// The topics that each reason concerns; empty if they are unknown.
    private(set) var reasons: [Reason: Set<String>] = [:]
    private let shards: Set<Int32>

    private static let maxFailures = 100

    init(_ topics: [LinkContext.Topic], shards: [Int32]) {
        self.topics = Dictionary(topics.map { ($0.image.name, $0) }) { $1 }
        syncing = topics.filter { $0.state.phase == .syncing }
        pass = .init(fingerprint: LinkProgress.fingerprint(syncing), shards: shards)
        self.shards = Set(shards)
    }

    var isFinal: Bool { !syncing.isEmpty }

    func isSyncing(_ topic: String) -> Bool { topics[topic]?.state.phase == .syncing }

    func covers(shard: Int32) -> Bool { shards.contains(shard) }

    /// Returns whether the link has copied a stored offset in the topic's current generation.
    func isCopied(_ offset: CopiedOffset) -> Bool {
        topics[offset.partition.topic]?.state.generation == offset.origin
    }

    /// Returns whether a client has committed a stored offset while its topic was linked.
    func isCommittedHere(_ offset: CopiedOffset) -> Bool {
        topics[offset.partition.topic]?.state.generation == 0 &- offset.origin
    }

    /// Returns whether a stored offset is older than the topic's current link.
    func isInherited(_ offset: CopiedOffset) -> Bool {
        !isCopied(offset) && !isCommittedHere(offset)
    }

    /// Returns this cluster's offset for the same group and partition.
    func stored(_ offset: CopiedOffset) -> CopiedOffset? { stored[offset.group]?[offset.partition] }

    /// Records a failure that a later round may not have.
    func fail(_ finding: LinkFinding?) {
        isComplete = false
        guard let finding, failures.count < Self.maxFailures else { return }
        if !failures.contains(finding) { failures.append(finding) }
    }

    /// Leaves an offset for a later round. A final round is then incomplete for its topics.
    func postpone(_ offset: CopiedOffset, isBrief: Bool = true) {
        guard !isSyncing(offset.partition.topic) else { return fail(nil) }
        postponed.insert(UTF8Key(offset.group))
        needsRetry = needsRetry || isBrief
    }

    func omit(_ group: String, _ omission: GroupOmission, in topics: some Sequence<String>) {
        reasons[Reason(group: UTF8Key(group), omission: omission), default: []].formUnion(topics)
    }

    func omit(_ offset: CopiedOffset, _ omission: GroupOmission) {
        omit(offset.group, omission, in: [offset.partition.topic])
    }

    /// Keeps the earlier reasons of the postponed groups, which this round could not check.
    func inherit(_ earlier: [Reason: Set<String>]) {
        for (reason, names) in earlier
        where postponed.contains(reason.group) && reason.omission.kind != .waiting {
            let open = names.filter { topics[$0] != nil && !isSyncing($0) }
            if !open.isEmpty { reasons[reason, default: []].formUnion(open) }
        }
    }

    /// The omissions of the pass, which in a final round are those of the `syncing` topics.
    var omissions: [LinkFinding] {
        findings { reason, names in
            let own = isFinal ? names.filter(isSyncing) : names
            return own.isEmpty && !names.isEmpty ? nil : own
        }
    }

    /// The omissions in all topics that need an operator's action.
    var alarms: [LinkFinding] {
        findings { reason, names in
            [.conflict, .denied, .incompatible].contains(reason.omission.kind) ? names : nil
        }
    }

    /// Returns the findings in a fixed order, with those that end by themselves last.
    private func findings(_ select: (Reason, Set<String>) -> Set<String>?) -> [LinkFinding] {
        let found = reasons.compactMap { reason, names in
            select(reason, names).map {
                reason.omission.finding(for: reason.group, in: $0.sorted())
            }
        }
        func rank(_ one: LinkFinding) -> (Int, UTF8Key, String) {
            (one.kind == .waiting ? 1 : 0, UTF8Key(one.subject), one.message)
        }
        return found.sorted { rank($0) < rank($1) }
    }
}

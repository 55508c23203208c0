import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaText
import KafkaWire
import NodeStatus

/// The findings of a dry run about the groups that a link selects.
struct GroupPreview {
    private let context: LinkContext
    private let client: SourceClient
    private let cluster: SourceCluster
    /// The topics that the link would copy, each with its start offsets if it has any.
    private let topics: [String: [Int64]]

    /// The number of topics that a finding names.
    private static let maxNamed = 5

    init(
        _ context: LinkContext, _ client: SourceClient, _ cluster: SourceCluster,
        topics: [String: [Int64]]
    ) {
        self.context = context
        self.client = client
        self.cluster = cluster
        self.topics = topics
    }

    /// Requests the groups' offsets.
    func run(then: @escaping ([LinkFinding]) -> Void) {
        let link = context.settings
        let late = topics.filter { !$0.value.isEmpty }.keys.sorted()
        client.offsets(ofTopics: late, in: cluster, at: SpecialTimestamp.earliest.rawValue) {
            found in
            let earliest = found.compactMapValues { try? $0.get() }
            client.groups(in: cluster) { listed, failures in
                let groups = listed.filter { link.copies(group: $0.id) }
                    .sorted { UTF8Key($0.id) < UTF8Key($1.id) }
                client.offsets(of: groups, in: Set(topics.keys)) { results in
                    let stateTopics = cluster.stateTopicsByGroup()
                    let own = zip(groups, results).flatMap { group, result in
                        findings(of: group, result, stateTopics[group.id] ?? [], earliest)
                    }
                    var seen: UTF8Set = []
                    then((failures + own).filter { seen.insert($0.description).inserted })
                }
            }
        }
    }

    private func findings(
        of group: SourceGroup, _ result: SourceClient.GroupResult, _ stateTopics: [String],
        _ earliest: [String: [Int64]]
    ) -> [LinkFinding] {
        let item = LinkItem.group(UTF8Key(group.id))
        switch result {
        case .failure(let failure) where failure.kind == .denied: return [failure.about(item)]
        case .failure(let failure) where failure.subject.isEmpty: return [failure]
        case .failure(let failure):
            let message = "\(failure.message) Its offsets were not checked. Repeat the dry run."
            return [LinkFinding(.waiting, group.id, message)]
        case .success(let found):
            guard !found.offsets.isEmpty else { return [] }
            let names = found.offsets.map(\.partition.topic)
            let own = [
                lack(ofShares: group), lack(of: stateTopics, in: group),
                skip(of: group, found.offsets, earliest),
            ]
            return own.compactMap { $0?.about(item, in: names) }
        }
    }

    private func lack(ofShares group: SourceGroup) -> LinkFinding? {
        guard group.isShareGroup, context.image.features.level(of: .share) < 1 else { return nil }
        return LinkFinding(.unsupported, group.id, "Share groups are disabled in this cluster.")
    }

    private func lack(of stateTopics: [String], in group: SourceGroup) -> LinkFinding? {
        let states = context.states
        let retired = RetiredTopics(context.settings).names
        let missing = stateTopics.filter {
            topics[$0] == nil && states[$0] == nil && !retired.contains($0)
        }
        guard !missing.isEmpty else { return nil }
        return LinkFinding(
            .omitted, group.id,
            "The group's offsets are copied without its Kafka Streams topics "
                + "\(Self.list(missing)), so it would continue with incomplete state. Add them to "
                + "topics.")
    }

    /// Reports the records that the source still has between a group's offsets and the copies.
    private func skip(
        of group: SourceGroup, _ offsets: [CopiedOffset], _ earliest: [String: [Int64]]
    ) -> LinkFinding? {
        let moves = offsets.sorted { $0.partition < $1.partition }.compactMap { one -> String? in
            func own(_ all: [String: [Int64]]) -> Int64 {
                all[one.partition.topic]?.dropFirst(max(0, Int(one.partition.partition))).first ?? 0
            }
            let next = max(one.offset, own(earliest))
            return next < own(topics) ? "\(one.partition) from \(next) to \(own(topics))" : nil
        }
        guard !moves.isEmpty else { return nil }
        return LinkFinding(
            .omitted, group.id,
            "The group would skip records, because the copies start after its offsets: "
                + "\(Self.list(moves)). Let it catch up at the source, or choose an earlier start.")
    }

    private static func list(_ names: [String]) -> String {
        let more = names.count - maxNamed
        return names.prefix(maxNamed).joined(separator: ", ")
            + (more > 0 ? " and \(more) more" : "")
    }
}

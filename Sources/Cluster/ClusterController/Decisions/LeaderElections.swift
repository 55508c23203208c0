import KafkaProtocol
import KafkaWire

extension Controller {
    /// The maximum number of leader changes in one pass, as in Kafka. After a pass that reaches
    /// it, more elections may be due.
    public static let maxElectionsAtOnce = 1000

    /// Moves leadership back to preferred leaders that are in sync
    /// (`auto.leader.rebalance.enable`). Visits only the topics that have imbalanced partitions.
    public func balanceLeaders() -> Decision<Void> {
        elect(.preferred, candidates: \.imbalanced) { partition in
            partition.leader != partition.preferredLeader
                && partition.lists.isr.contains(partition.preferredLeader)
                && image.isActive(partition.preferredLeader)
        }
    }

    /// Elects leaders for leaderless partitions whose topics accept the possible data loss
    /// (`unclean.leader.election.enable`). Visits only the topics that have such partitions.
    public func electUncleanLeaders() -> Decision<Void> {
        elect(.unclean, candidates: \.leaderless) { $0.leader == PartitionImage.noLeader }
    }

    private func elect(
        _ election: PartitionChange.Election, candidates: (LeaderCounts) -> Int,
        where isConcerned: (PartitionImage) -> Bool
    ) -> Decision<Void> {
        guard candidates(image.topics.leaders) > 0 else { return Decision((), isAtomic: false) }
        let rules = ElectionRules(self)
        var records: [MetadataRecord] = []
        for topic in image.topics.sorted(with: candidates) {
            if election == .unclean, !rules.allowsUnclean(topic) { continue }
            let change = rules.changes(in: topic)
            for partition in topic.partitions where isConcerned(partition) {
                var change = change(partition)
                change.election = election
                guard let record = change.record() else { continue }
                records.append(.partitionChangeRecord(record))
                if records.count == Self.maxElectionsAtOnce {
                    return Decision((), records: records, isAtomic: false)
                }
            }
        }
        return Decision((), records: records, isAtomic: false)
    }
}

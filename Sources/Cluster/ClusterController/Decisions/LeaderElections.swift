import KafkaProtocol
import KafkaWire

extension Controller {
    /// The maximum number of leader changes in one pass, as in Kafka. After a pass that reaches
    /// it, more elections may be due.
    public static let maxElectionsAtOnce = 1000

    /// Moves leadership back to preferred leaders that are in sync
    /// (`auto.leader.rebalance.enable`). Scans every partition.
    public func balanceLeaders() -> Decision<Void> {
        elect(.preferred) { partition in
            partition.leader != partition.preferredLeader
                && partition.isr.contains(partition.preferredLeader)
                && image.isActive(partition.preferredLeader)
        }
    }

    /// Elects leaders for leaderless partitions whose topics accept the possible data loss
    /// (`unclean.leader.election.enable`). Scans every partition.
    public func electUncleanLeaders() -> Decision<Void> {
        elect(.unclean) { $0.leader == PartitionImage.noLeader }
    }

    private func elect(
        _ election: PartitionChange.Election, where isConcerned: (PartitionImage) -> Bool
    ) -> Decision<Void> {
        let rules = ElectionRules(self)
        var records: [MetadataRecord] = []
        for topic in image.topics.sorted where topic.partitions.contains(where: isConcerned) {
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

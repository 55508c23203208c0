import KafkaProtocol
import KafkaWire

extension Controller {
    /// Fences several brokers in one pass, ignoring those that are unknown or already fenced.
    ///
    /// Each affected partition changes once, and no member of the set is elected. The fencing
    /// records follow the partition changes, in order of broker id.
    ///
    /// - Parameter avoided: Brokers that may be fenced soon. One of them is elected only if no
    ///   other in-sync replica can lead.
    public func fenceBrokers(_ ids: [Int32], avoiding avoided: Set<Int32> = []) -> Decision<Void> {
        let brokers = Set(ids).sorted().compactMap { image.brokers[$0] }.filter { !$0.isFenced }
        guard !brokers.isEmpty else { return Decision(()) }
        var records = partitionChanges(afterLeaving: Set(brokers.map(\.id)), avoiding: avoided)
        for broker in brokers {
            sometimes(.brokerFenced)
            var change = BrokerRegistrationChangeRecord()
            change.brokerID = broker.id
            change.brokerEpoch = broker.epoch
            change.fenced = 1
            records.append(.brokerRegistrationChangeRecord(change))
        }
        return Decision((), records: records, isAtomic: false)
    }

    /// Returns those of `brokers` that lead a partition with no in-sync replica on another broker.
    public func irreplaceableLeaders(among brokers: Set<Int32>) -> Set<Int32> {
        let topics = image.topics.partitions(on: brokers) {
            brokers.contains($0.leader) && $0.lists.isr.allSatisfy(brokers.contains)
        }
        return Set(topics.flatMap { $0.partitions.map(\.leader) })
    }

    /// Removes `brokers` from each ISR that has another member, without fencing them.
    public func removeFromSharedISRs(_ brokers: Set<Int32>, avoiding avoided: Set<Int32>)
        -> Decision<Void>
    {
        let records = partitionChanges(afterLeaving: brokers, avoiding: avoided).filter {
            guard case .partitionChangeRecord(let change) = $0,
                let partition = image.topics[change.topicID]?[change.partitionID]
            else { return false }
            return !partition.lists.isr.allSatisfy(brokers.contains)
        }
        return Decision((), records: records, isAtomic: false)
    }
}

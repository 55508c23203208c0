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
}

import KafkaProtocol
import KafkaWire

extension Controller {
    /// A change in a broker's state that may affect partitions.
    enum BrokerEvent {
        /// The broker leaves the ISR and stops leading, but keeps its log.
        case left(Int32)
        /// The broker may lead again.
        case returned(Int32)
        /// The broker restarted and lost its unflushed data (KIP-966).
        case lostUnflushedData(Int32)
    }

    /// Returns the leader, ISR and ELR changes that result from `event`.
    ///
    /// Scans every partition, so the cost is linear in their number.
    func partitionChanges(after event: BrokerEvent) -> [MetadataRecord] {
        partitionChanges(after: event, where: { concerns(event, $0) })
    }

    /// Returns the changes that remove `broker` from the ISR of each partition in its failed log
    /// directories.
    func partitionChanges(
        afterLossOf directories: Set<KafkaUUID>, on broker: Int32
    ) -> [MetadataRecord] {
        partitionChanges(
            after: .left(broker),
            where: { $0.directory(of: broker).map(directories.contains) ?? false })
    }

    private func partitionChanges(
        after event: BrokerEvent, where isAffected: (PartitionImage) -> Bool
    ) -> [MetadataRecord] {
        let rules = ElectionRules(self, mayLead: mayLead(after: event))
        var records: [MetadataRecord] = []
        for topic in image.topics.sorted where topic.partitions.contains(where: isAffected) {
            let change = rules.changes(in: topic)
            for partition in topic.partitions where isAffected(partition) {
                var change = change(partition)
                switch event {
                case .left(let broker): change.isr.removeAll { $0 == broker }
                case .returned: break
                case .lostUnflushedData(let broker):
                    change.isr.removeAll { $0 == broker }
                    change.uncleanShutdown = [broker]
                }
                if let record = change.record() { records.append(.partitionChangeRecord(record)) }
            }
        }
        return records
    }

    private func concerns(_ event: BrokerEvent, _ partition: PartitionImage) -> Bool {
        switch event {
        case .left(let broker):
            partition.isr.contains(broker)
        case .returned: partition.leader == PartitionImage.noLeader
        case .lostUnflushedData(let broker):
            partition.isr.contains(broker) || partition.eligibleLeaderReplicas.contains(broker)
        }
    }

    private func mayLead(after event: BrokerEvent) -> (Int32) -> Bool {
        let image = image
        return { candidate in
            switch event {
            case .left(let broker), .lostUnflushedData(let broker):
                candidate != broker && image.isActive(candidate)
            case .returned(let broker):
                candidate == broker || image.isActive(candidate)
            }
        }
    }
}

extension Controller {
    /// Validates a manual replica assignment.
    ///
    /// - Parameter replicationFactor: The replica count of the topic's earlier partitions, or `nil`
    ///   for the first.
    /// - Throws: INVALID_REPLICA_ASSIGNMENT.
    func validateAssignment(
        _ replicas: [Int32], replicationFactor: Int?
    ) throws(DecisionFailure) {
        func refuse(_ message: String) -> DecisionFailure {
            DecisionFailure(.invalidReplicaAssignment, "The manual partition assignment " + message)
        }
        if replicas.isEmpty { throw refuse("includes an empty replica list.") }
        var previous: Int32?
        for broker in replicas.sorted() {
            guard let registration = image.brokers[broker] else {
                throw refuse(
                    "includes broker \(broker), but no such broker is registered.")
            }
            if !registration.hasUncordonedDirs {
                throw refuse(
                    "includes broker \(broker), but all its log directories are cordoned.")
            }
            if broker == previous {
                throw refuse("includes the broker \(broker) more than once.")
            }
            previous = broker
        }
        if let replicationFactor, replicas.count != replicationFactor {
            throw refuse(
                "includes a partition with \(replicas.count) replica(s), but this is not "
                    + "consistent with previous partitions, which have \(replicationFactor) "
                    + "replica(s).")
        }
    }

    /// Returns a new partition on `replicas`, led by the first active one, or `nil` if none is
    /// active.
    func newPartition(_ id: Int32, on replicas: [Int32]) -> PartitionImage? {
        let isr = replicas.filter(image.isActive)
        if isr.isEmpty { return nil }
        return PartitionImage(
            id: id, replicas: replicas, directories: replicas.map(image.defaultDirectory),
            isr: isr)
    }
}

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
        /// The broker crashed, but had synced all records that it acknowledged. It stays eligible
        /// where its log can be compared with others (ADR 57).
        case crashedAfterSync(Int32)
    }

    /// Returns the leader, ISR and ELR changes that result from `event`.
    ///
    /// Visits only the partitions of the event's broker.
    func partitionChanges(after event: BrokerEvent) -> [MetadataRecord] {
        switch event {
        case .left(let broker): partitionChanges(afterLeaving: [broker])
        case .returned(let broker): elections(afterReturnOf: broker)
        case .lostUnflushedData(let broker):
            partitionChanges(afterCrashOf: broker, wasSynced: false)
        case .crashedAfterSync(let broker): partitionChanges(afterCrashOf: broker, wasSynced: true)
        }
    }

    /// Returns the changes that remove `broker` from the ISR of each partition in its failed log
    /// directories.
    func partitionChanges(
        afterLossOf directories: Set<KafkaUUID>, on broker: Int32
    ) -> [MetadataRecord] {
        let rules = ElectionRules(self, excluding: [broker])
        let isLost = { (partition: PartitionImage) in
            partition.directory(of: broker).map(directories.contains) ?? false
        }
        return changes(on: [broker], rules, where: isLost) { $0.removeFromISR([broker]) }
    }

    /// Returns the changes that remove `brokers` from every ISR, without electing any of them.
    func partitionChanges(afterLeaving brokers: Set<Int32>, avoiding avoided: Set<Int32> = [])
        -> [MetadataRecord]
    {
        var rules = ElectionRules(self, excluding: brokers)
        rules.avoided = avoided
        let isInSync = { (partition: PartitionImage) in
            partition.lists.isr.contains(where: brokers.contains)
        }
        return changes(on: brokers, rules, where: isInSync) { $0.removeFromISR(brokers) }
    }

    private func elections(afterReturnOf broker: Int32) -> [MetadataRecord] {
        let rules = ElectionRules(self, including: broker)
        let isLeaderless = { (partition: PartitionImage) in
            partition.leader == PartitionImage.noLeader
        }
        return changes(on: [broker], rules, where: isLeaderless) { _ in }
    }

    private func partitionChanges(afterCrashOf broker: Int32, wasSynced: Bool) -> [MetadataRecord] {
        let rules = ElectionRules(self, excluding: [broker])
        let isElectable = { (partition: PartitionImage) in
            partition.lists.isr.contains(broker) || partition.lists.eligible.contains(broker)
        }
        return changes(on: [broker], rules, where: isElectable) { change in
            change.removeFromISR([broker])
            if !wasSynced || !change.partition.isReplicated { change.uncleanShutdown = [broker] }
        }
    }

    /// Applies `edit` to the affected partitions of `brokers`, in order of topic name and number.
    private func changes(
        on brokers: Set<Int32>, _ rules: ElectionRules, where isAffected: (PartitionImage) -> Bool,
        _ edit: (inout PartitionChange) -> Void
    ) -> [MetadataRecord] {
        var records: [MetadataRecord] = []
        for (topic, partitions) in image.topics.partitions(on: brokers, where: isAffected) {
            let change = rules.changes(in: topic)
            for partition in partitions {
                var change = change(partition)
                edit(&change)
                if let record = change.record() { records.append(.partitionChangeRecord(record)) }
            }
        }
        return records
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

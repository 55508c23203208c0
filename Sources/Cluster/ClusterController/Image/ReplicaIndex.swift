import KafkaWire

/// The partitions in which each broker is involved, so that a decision about a broker visits no
/// others.
///
/// It changes only when replicas are added or removed, not with leaders and ISRs.
struct ReplicaIndex: Sendable {
    private struct Key: Comparable, Sendable {
        let broker: Int32
        let partition: Int32
        let topicID: KafkaUUID

        static func < (a: Key, b: Key) -> Bool {
            if a.broker != b.broker { return a.broker < b.broker }
            if a.topicID.high != b.topicID.high { return a.topicID.high < b.topicID.high }
            if a.topicID.low != b.topicID.low { return a.topicID.low < b.topicID.low }
            return a.partition < b.partition
        }
    }

    private var keys = SortedMap<Key, Void>()

    mutating func add(_ partition: PartitionImage, of topicID: KafkaUUID) {
        for broker in partition.lists.involved {
            keys[Key(broker: broker, partition: partition.id, topicID: topicID)] = ()
        }
    }

    mutating func remove(_ partition: PartitionImage, of topicID: KafkaUUID) {
        for broker in partition.lists.involved {
            keys[Key(broker: broker, partition: partition.id, topicID: topicID)] = nil
        }
    }

    mutating func apply(_ transition: PartitionTransition, of topicID: KafkaUUID) {
        if let old = transition.old {
            if old.lists.involved.elementsEqual(transition.new.lists.involved) { return }
            remove(old, of: topicID)
        }
        add(transition.new, of: topicID)
    }

    /// Returns the numbers of the partitions in which any of `brokers` is involved, by topic.
    func partitions(on brokers: Set<Int32>) -> [KafkaUUID: Set<Int32>] {
        var found: [KafkaUUID: Set<Int32>] = [:]
        for broker in brokers {
            let first = Key(broker: broker, partition: .min, topicID: .zero)
            for (key, _) in keys.entries(from: first) {
                guard key.broker == broker else { break }
                found[key.topicID, default: []].insert(key.partition)
            }
        }
        return found
    }
}

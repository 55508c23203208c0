import BrokerMetrics
import KafkaReplication
import KafkaWire

/// A snapshot of a node's partitions at the time of a metrics request, ordered by topic and
/// partition.
///
/// Each partition is locked only while its values are copied, so clients never wait longer than
/// that.
struct PartitionRows {
    private(set) var replicas: [ReplicaMetrics] = []
    private(set) var names: [TopicPartition] = []
    /// The traffic of each topic, ordered by name.
    private(set) var topics: [(name: String, traffic: Traffic)] = []

    init(_ view: BrokerView) {
        let node = view.settings.nodeID
        for topic in view.topicsByName {
            var traffic = topic.formerTraffic
            for cell in topic.partitions {
                guard let cell else { continue }
                let replica = cell.enter()
                replicas.append(replica.measures(on: node))
                traffic.add(cell.traffic)
                cell.leave()
                names.append(cell.topicPartition)
            }
            topics.append((topic.name, traffic))
        }
    }

    /// Returns the number of replicas that satisfy `condition`.
    func count(_ condition: (ReplicaMetrics) -> Bool) -> Int { replicas.count(where: condition) }
}

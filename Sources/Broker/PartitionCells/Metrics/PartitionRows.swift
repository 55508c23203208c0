import BrokerMetrics
import ClusterController
import KafkaReplication
import KafkaWire

/// A snapshot of a node's partitions at the time of a metrics request, ordered by topic and
/// partition.
///
/// Each partition is locked only while its values are copied, so clients never wait longer than
/// that.
package struct PartitionRows {
    package private(set) var replicas: [ReplicaMetrics] = []
    package private(set) var names: [TopicPartition] = []
    /// The traffic of each topic and the size of its local logs in bytes, ordered by name.
    package private(set) var topics: [(name: String, traffic: Traffic, logBytes: Int)] = []
    private let node: BrokerID

    /// - Parameter cells: the topics of `node`, ordered by name.
    package init(_ cells: [TopicCells], on node: BrokerID, in image: MetadataImage) {
        self.node = node
        for topic in cells {
            let reassigned = image.topics.leaders.reassigning > 0 ? image.topics[topic.id] : nil
            var traffic = topic.formerTraffic
            var logBytes = 0
            for cell in topic.partitions {
                guard let cell else { continue }
                var measures = cell.enter().measures(on: node)
                traffic.add(cell.traffic)
                cell.leave()
                // As in Kafka, the replicas that a reassignment is adding do not count.
                if measures.isLeader, let partition = reassigned?[cell.topicPartition.partition] {
                    measures.replicaCount =
                        partition.replicas.count - partition.addingReplicas.count
                }
                logBytes += measures.logBytes
                replicas.append(measures)
                names.append(cell.topicPartition)
            }
            topics.append((topic.name, traffic, logBytes))
        }
    }

    /// Returns the number of replicas that satisfy `condition`.
    package func count(_ condition: (ReplicaMetrics) -> Bool) -> Int {
        replicas.count(where: condition)
    }

    /// Returns the metrics of each partition (`Log` and `Partition`). A summary has only the size
    /// of each topic's logs.
    package func logFamilies(_ detail: MetricsDetail) -> [MetricFamily] {
        guard detail == .summary else { return partitionFamilies() }
        var labels = LabelTable()
        for topic in topics { labels.add([("topic", topic.name)]) }
        return [
            MetricFamily(
                MetricName("log", "Log", "Size"), .gauge,
                "Size of the topic's logs on this broker in bytes.", labels,
                topics.map(\.logBytes))
        ]
    }

    private func partitionFamilies() -> [MetricFamily] {
        var labels = LabelTable()
        for name in names {
            labels.add([("topic", name.topic), ("partition", "\(name.partition)")])
        }
        func gauge(
            _ domain: String, _ type: String, _ name: String, _ help: String,
            _ value: (ReplicaMetrics) -> Int
        ) -> MetricFamily {
            MetricFamily(
                MetricName(domain, type, name), .gauge, help, labels, replicas.map(value))
        }
        return [
            gauge("log", "Log", "Size", "Size of the partition's log in bytes.") { $0.logBytes },
            gauge("log", "Log", "NumLogSegments", "Number of segments in the partition's log.") {
                $0.segmentCount
            },
            gauge(
                "log", "Log", "LogStartOffset",
                "Log start offset: the first offset that can be read."
            ) {
                Int($0.logStartOffset)
            },
            gauge(
                "log", "Log", "LogEndOffset",
                "Log end offset: the offset of the next record to be appended."
            ) {
                Int($0.logEndOffset)
            },
            gauge(
                "cluster", "Partition", "ReplicasCount",
                "Number of replicas of the partition; 0 unless this broker is the leader."
            ) {
                $0.replicaCount
            },
            gauge(
                "cluster", "Partition", "InSyncReplicasCount",
                "Number of in-sync replicas of the partition; 0 unless this broker is the leader."
            ) { $0.inSyncCount },
            gauge(
                "cluster", "Partition", "UnderReplicated",
                "1 if this broker leads the partition and it has out-of-sync replicas, otherwise "
                    + "0."
            ) { $0.isUnderReplicated ? 1 : 0 },
            gauge(
                "cluster", "Partition", "UnderMinIsr",
                "1 if this broker leads the partition and its ISR is smaller than "
                    + "min.insync.replicas."
            ) { $0.isUnderMinISR ? 1 : 0 },
            gauge(
                "cluster", "Partition", "AtMinIsr",
                "1 if this broker leads the partition and its ISR size equals "
                    + "min.insync.replicas."
            ) { $0.isAtMinISR ? 1 : 0 },
            gauge(
                "cluster", "Partition", "LastStableOffsetLag",
                "Records between the last stable offset and the high watermark; 0 unless this "
                    + "broker is the leader."
            ) { $0.isLeader ? Int($0.highWatermark - $0.lastStableOffset) : 0 },
        ]
    }

    /// Returns the metrics of exporters that monitor a cluster from outside (`kafka_topic_…`). Only
    /// a partition's leader reports it, and the leader of partition 0 reports the topic.
    package func leaderFamilies(_ image: MetadataImage, _ detail: MetricsDetail) -> [MetricFamily] {
        var labels = LabelTable()
        var counts: [Int] = []
        for (name, replica) in zip(names, replicas) where replica.isLeader && name.partition == 0 {
            labels.add([("topic", name.topic)])
            counts.append(image.topics[name.topic]?.partitions.count ?? 0)
        }
        let partitions = MetricFamily(
            MetricName("kafka_topic_partitions"), .gauge, "Number of partitions in the topic.",
            labels, counts)
        return [partitions] + (detail == .full ? ledPartitionFamilies() : [])
    }

    private func ledPartitionFamilies() -> [MetricFamily] {
        var labels = LabelTable()
        var led: [ReplicaMetrics] = []
        for (name, replica) in zip(names, replicas) where replica.isLeader {
            labels.add([("topic", name.topic), ("partition", "\(name.partition)")])
            led.append(replica)
        }
        func gauge(
            _ name: String, _ help: String, confluent: String? = nil,
            _ value: (ReplicaMetrics) -> Int
        ) -> MetricFamily {
            let strimzi = "kafka_topic_partition_\(name)"
            return MetricFamily(
                MetricName(
                    strimzi: strimzi,
                    confluent: confluent.map { "kafka_partition_\($0)" } ?? strimzi),
                .gauge, help, labels, led.map(value))
        }
        return [
            gauge(
                "current_offset",
                "The partition's high watermark: the offset up to which consumers can read.",
                confluent: "latest_offset"
            ) { Int($0.highWatermark) },
            gauge(
                "oldest_offset", "Log start offset: the first offset that can be read.",
                confluent: "earliest_offset"
            ) { Int($0.logStartOffset) },
            gauge("leader", "Id of the broker that leads the partition.") { _ in Int(node.rawValue)
            },
            gauge(
                "leader_is_preferred",
                "1 if the partition's leader is its preferred replica, otherwise 0."
            ) {
                $0.isPreferredLeader ? 1 : 0
            },
            gauge("replicas", "Number of replicas of the partition.") { $0.replicaCount },
            gauge("in_sync_replica", "Number of in-sync replicas of the partition.") {
                $0.inSyncCount
            },
            gauge(
                "under_replicated_partition",
                "1 if the partition has out-of-sync replicas, otherwise 0."
            ) {
                $0.isUnderReplicated ? 1 : 0
            },
        ]
    }
}

import BrokerMetrics
import ClusterController
import KafkaWire
import Replication

/// Replica and log metrics: `ReplicaManager`, `Partition`, `Log` and `LogManager`, plus the
/// per-topic metrics of exporters that monitor a cluster from outside (`kafka_topic_…`).
extension NodeMetrics {
    /// Returns the metrics aggregated over all partitions of this node.
    func replicaFamilies(_ rows: PartitionRows) -> [MetricFamily] {
        let counts = controller?.counts ?? ControllerCounts()
        let node = view.settings.nodeID.rawValue
        let reassigning = zip(rows.names, rows.replicas).reduce(0) { sum, row in
            guard row.1.isLeader,
                view.image.topics[row.0.topic]?[row.0.partition]?.isReassigning == true
            else { return sum }
            return sum + 1
        }
        func gauge(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
            .gauge("server", "ReplicaManager", name, help, value)
        }
        return [
            gauge("PartitionCount", "Replicas on this broker.", rows.replicas.count),
            gauge("LeaderCount", "Partitions that this broker leads.", rows.count(\.isLeader)),
            gauge(
                "OfflineReplicaCount", "Replicas in log directories that have failed.",
                rows.count(\.isOffline)),
            gauge(
                "UnderReplicatedPartitions", "Partitions led here with replicas out of sync.",
                rows.count(\.isUnderReplicated)),
            gauge(
                "UnderMinIsrPartitionCount",
                "Partitions led here with fewer replicas in sync than min.insync.replicas: they "
                    + "take no writes with acks=all.", rows.count(\.isUnderMinISR)),
            gauge(
                "AtMinIsrPartitionCount",
                "Partitions led here with as many replicas in sync as min.insync.replicas.",
                rows.count(\.isAtMinISR)),
            gauge("ReassigningPartitions", "Partitions led here that are moving.", reassigning),
            .counter(
                "server", "ReplicaManager", "IsrShrinksPerSec",
                "Replicas taken out of in-sync sets.", counts.isrShrinks),
            .counter(
                "server", "ReplicaManager", "IsrExpandsPerSec",
                "Replicas that have come back into in-sync sets.", counts.isrExpansions),
            .counter(
                "server", "ReplicaManager", "FailedIsrUpdatesPerSec",
                "In-sync sets that the controller refused.", counts.failedISRUpdates),
            .gauge(
                "server", "KafkaServer", "BrokerState",
                "3 while the broker runs, 2 while it starts.",
                view.image.brokers[node]?.isFenced == false ? 3 : 2),
        ]
    }

    /// Returns the metrics of each partition of this node.
    func partitionFamilies(_ rows: PartitionRows) -> [MetricFamily] {
        var labels = LabelTable()
        for name in rows.names {
            labels.add([("topic", name.topic), ("partition", "\(name.partition)")])
        }
        func gauge(
            _ domain: String, _ type: String, _ name: String, _ help: String,
            _ value: (ReplicaMeasures) -> Int
        ) -> MetricFamily {
            MetricFamily(
                MetricName(domain, type, name), .gauge, help, labels, rows.replicas.map(value))
        }
        return [
            gauge("log", "Log", "Size", "Bytes of the log's segments.") { $0.logBytes },
            gauge("log", "Log", "NumLogSegments", "Segments of the log.") { $0.segmentCount },
            gauge("log", "Log", "LogStartOffset", "The first offset that can be read.") {
                Int($0.logStartOffset)
            },
            gauge("log", "Log", "LogEndOffset", "The offset that the next record gets.") {
                Int($0.logEndOffset)
            },
            gauge("cluster", "Partition", "ReplicasCount", "Replicas; 0 but at the leader.") {
                $0.replicaCount
            },
            gauge(
                "cluster", "Partition", "InSyncReplicasCount",
                "Replicas in sync; 0 but at the leader."
            ) { $0.inSyncCount },
            gauge(
                "cluster", "Partition", "UnderReplicated",
                "1 at a leader with replicas out of sync."
            ) { $0.isUnderReplicated ? 1 : 0 },
            gauge(
                "cluster", "Partition", "UnderMinIsr",
                "1 at a leader with fewer replicas in sync than min.insync.replicas."
            ) { $0.isUnderMinISR ? 1 : 0 },
            gauge(
                "cluster", "Partition", "AtMinIsr",
                "1 at a leader with as many replicas in sync as min.insync.replicas."
            ) { $0.isAtMinISR ? 1 : 0 },
            gauge(
                "cluster", "Partition", "LastStableOffsetLag",
                "Records that wait for the end of a transaction; 0 but at the leader."
            ) { $0.isLeader ? Int($0.highWatermark - $0.lastStableOffset) : 0 },
        ]
    }

    /// Returns the metrics of each partition that this broker leads, so that the cluster reports
    /// each partition once.
    func topicFamilies(_ rows: PartitionRows) -> [MetricFamily] {
        var labels = LabelTable()
        var led: [ReplicaMeasures] = []
        var leaders = LabelTable()
        var topics = LabelTable()
        var counts: [Int] = []
        for (name, replica) in zip(rows.names, rows.replicas) where replica.isLeader {
            labels.add([("topic", name.topic), ("partition", "\(name.partition)")])
            led.append(replica)
            guard name.partition == 0 else { continue }
            topics.add([("topic", name.topic)])
            counts.append(view.image.topics[name.topic]?.partitions.count ?? 0)
        }
        let node = view.settings.nodeID.rawValue
        let address = view.endpoint(of: view.settings.nodeID)?.description ?? ""
        leaders.add([("id", "\(node)"), ("address", address)])
        func gauge(
            _ name: String, _ help: String, confluent: String? = nil,
            _ value: (ReplicaMeasures) -> Int
        ) -> MetricFamily {
            let strimzi = "kafka_topic_partition_\(name)"
            return MetricFamily(
                MetricName(
                    strimzi: strimzi,
                    confluent: confluent.map { "kafka_partition_\($0)" } ?? strimzi),
                .gauge, help, labels, led.map(value))
        }
        return [
            MetricFamily(MetricName("kafka_broker_info"), .gauge, "This broker.", leaders, [1]),
            MetricFamily(
                MetricName("kafka_topic_partitions"), .gauge, "Partitions of the topic.", topics,
                counts),
            gauge(
                "current_offset", "The offset up to which consumers can read.",
                confluent: "latest_offset"
            ) { Int($0.highWatermark) },
            gauge(
                "oldest_offset", "The first offset that can be read.", confluent: "earliest_offset"
            ) { Int($0.logStartOffset) },
            gauge("leader", "The broker that leads the partition.") { _ in Int(node) },
            gauge("leader_is_preferred", "1 when the preferred replica leads.") {
                $0.isPreferredLeader ? 1 : 0
            },
            gauge("replicas", "Replicas.") { $0.replicaCount },
            gauge("in_sync_replica", "Replicas in sync.") { $0.inSyncCount },
            gauge("under_replicated_partition", "1 with replicas out of sync.") {
                $0.isUnderReplicated ? 1 : 0
            },
        ]
    }

    func directoryFamilies() -> [MetricFamily] {
        let statuses = view.directories.statuses()
        var labels = LabelTable()
        for status in statuses {
            labels.add([(label("logDirectory", "logdirectory"), status.path)])
        }
        return [
            .gauge(
                "log", "LogManager", "OfflineLogDirectoryCount",
                "Log directories that have failed.",
                statuses.count { $0.error != .none }),
            MetricFamily(
                MetricName("log", "LogManager", "LogDirectoryOffline"), .gauge,
                "1 when the log directory has failed.", labels,
                statuses.map { $0.error == .none ? 0 : 1 }),
            MetricFamily(
                MetricName("martlet_log_directory_size_bytes"), .gauge,
                "Size of the volume of a log directory; -1 when unknown.", labels,
                statuses.map { Int($0.totalBytes) }),
            MetricFamily(
                MetricName("martlet_log_directory_free_bytes"), .gauge,
                "Free bytes on the volume of a log directory; -1 when unknown.", labels,
                statuses.map { Int($0.usableBytes) }),
        ]
    }
}

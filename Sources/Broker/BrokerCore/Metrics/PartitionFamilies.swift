import BrokerMetrics
import ClusterController
import KafkaReplication
import KafkaWire

/// Replica and log metrics: `ReplicaManager`, `Partition`, `Log` and `LogManager`, plus the
/// per-topic metrics of exporters that monitor a cluster from outside (`kafka_topic_…`).
extension NodeMetrics {
    /// Returns the metrics aggregated over all partitions of this node.
    func replicaFamilies(_ rows: PartitionRows) -> [MetricFamily] {
        let counts = controller?.counts ?? ControllerCounts()
        let node = view.settings.nodeID.rawValue
        let reassigning = zip(rows.names, rows.replicas).count { name, replica in
            replica.isLeader
                && view.image.topics[name.topic]?[name.partition]?.isReassigning == true
        }
        func gauge(_ name: String, _ help: String, _ value: Int) -> MetricFamily {
            .gauge("server", "ReplicaManager", name, help, value)
        }
        return [
            gauge(
                "PartitionCount", "Number of partition replicas on this broker.",
                rows.replicas.count),
            gauge(
                "LeaderCount", "Number of partitions that this broker leads.",
                rows.count(\.isLeader)),
            gauge(
                "OfflineReplicaCount",
                "Number of replicas that are offline because their log directory failed.",
                rows.count(\.isOffline)),
            gauge(
                "UnderReplicatedPartitions",
                "Partitions led by this broker that have out-of-sync replicas.",
                rows.count(\.isUnderReplicated)),
            gauge(
                "UnderMinIsrPartitionCount",
                "Partitions led by this broker with fewer in-sync replicas than "
                    + "min.insync.replicas; they reject writes with acks=all.",
                rows.count(\.isUnderMinISR)),
            gauge(
                "AtMinIsrPartitionCount",
                "Partitions led by this broker with exactly min.insync.replicas in-sync replicas.",
                rows.count(\.isAtMinISR)),
            gauge(
                "ReassigningPartitions", "Partitions led by this broker that are being reassigned.",
                reassigning),
            .counter(
                "server", "ReplicaManager", "IsrShrinksPerSec",
                "ISR shrinks: replicas removed from a partition's in-sync replicas.",
                counts.isrShrinks),
            .counter(
                "server", "ReplicaManager", "IsrExpandsPerSec",
                "ISR expansions: replicas added to a partition's in-sync replicas.",
                counts.isrExpansions),
            .counter(
                "server", "ReplicaManager", "FailedIsrUpdatesPerSec",
                "ISR updates that the controller rejected.", counts.failedISRUpdates),
            .gauge(
                "server", "KafkaServer", "BrokerState",
                "State of the broker: 2 while it is starting, 3 while it is running.",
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
            _ value: (ReplicaMetrics) -> Int
        ) -> MetricFamily {
            MetricFamily(
                MetricName(domain, type, name), .gauge, help, labels, rows.replicas.map(value))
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

    /// Returns the metrics of each partition that this broker leads, so that the cluster reports
    /// each partition once.
    func topicFamilies(_ rows: PartitionRows) -> [MetricFamily] {
        var labels = LabelTable()
        var led: [ReplicaMetrics] = []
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
            MetricFamily(
                MetricName("kafka_broker_info"), .gauge,
                "Always 1; the labels identify this broker.", leaders, [1]),
            MetricFamily(
                MetricName("kafka_topic_partitions"), .gauge, "Number of partitions in the topic.",
                topics,
                counts),
            gauge(
                "current_offset",
                "The partition's high watermark: the offset up to which consumers can read.",
                confluent: "latest_offset"
            ) { Int($0.highWatermark) },
            gauge(
                "oldest_offset", "Log start offset: the first offset that can be read.",
                confluent: "earliest_offset"
            ) { Int($0.logStartOffset) },
            gauge("leader", "Id of the broker that leads the partition.") { _ in Int(node) },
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

    func directoryFamilies() -> [MetricFamily] {
        let statuses = view.directories.statuses()
        var labels = LabelTable()
        for status in statuses {
            labels.add([(label("logDirectory", "logdirectory"), status.path)])
        }
        return [
            .gauge(
                "log", "LogManager", "OfflineLogDirectoryCount",
                "Number of log directories that are offline after a failure.",
                statuses.count { $0.error != .none }),
            MetricFamily(
                MetricName("log", "LogManager", "LogDirectoryOffline"), .gauge,
                "1 if the log directory is offline, otherwise 0.", labels,
                statuses.map { $0.error == .none ? 0 : 1 }),
            MetricFamily(
                MetricName("martlet_log_directory_size_bytes"), .gauge,
                "Size in bytes of the log directory's volume; -1 if unknown.", labels,
                statuses.map { Int($0.totalBytes) }),
            MetricFamily(
                MetricName("martlet_log_directory_free_bytes"), .gauge,
                "Free bytes on the log directory's volume; -1 if unknown.", labels,
                statuses.map { Int($0.usableBytes) }),
        ] + (view.damage?.families ?? []) + (view.scrub?.families ?? [])
    }
}

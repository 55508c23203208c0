import BrokerMetrics
import ClusterController
import KafkaReplication
import KafkaWire
import PartitionCells

/// Replica and log metrics: `ReplicaManager`, `Partition`, `Log` and `LogManager`.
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

    /// Returns the metrics of this node's logs, and of the topics and partitions that it leads.
    func partitionFamilies(_ rows: PartitionRows) -> [MetricFamily] {
        let node = view.settings.nodeID
        var broker = LabelTable()
        broker.add([
            ("id", "\(node.rawValue)"), ("address", view.endpoint(of: node)?.description ?? ""),
        ])
        let info = MetricFamily(
            MetricName("kafka_broker_info"), .gauge, "Always 1; the labels identify this broker.",
            broker, [1])
        return rows.logFamilies(detail) + [info] + rows.leaderFamilies(view.image, detail)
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

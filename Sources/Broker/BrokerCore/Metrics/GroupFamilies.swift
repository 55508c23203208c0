import BrokerMetrics
import KafkaWire

/// Consumer group metrics: lag, named as in the common Kafka exporters, and `GroupMetadataManager`.
///
/// Each node reports the groups that it coordinates.
extension NodeMetrics {
    func groupFamilies() -> [MetricFamily] {
        let group = label("consumergroup", "group")
        var labels = LabelTable()
        var positions: [GroupLag.Position] = []
        var names = LabelTable()
        for one in groups {
            names.add([(group, one.groupID)])
            for position in one.positions {
                labels.add([
                    (group, one.groupID), ("topic", position.partition.topic),
                    ("partition", "\(position.partition.partition)"),
                ])
                positions.append(position)
            }
        }
        func name(_ strimzi: String, _ confluent: String) -> MetricName {
            MetricName(
                strimzi: "kafka_consumergroup_\(strimzi)",
                confluent: "kafka_consumergroup_group_\(confluent)")
        }
        return [
            MetricFamily(
                name("current_offset", "offset"), .gauge,
                "The group's committed offset for the partition.", labels,
                positions.map { Int($0.offset) }),
            MetricFamily(
                name("lag", "lag"), .gauge,
                "Consumer lag: records between the group's committed offset and the end of "
                    + "the partition.", labels,
                positions.map { Int($0.lag) }),
            MetricFamily(
                name("lag_seconds", "lag_seconds"), .gauge,
                "Consumer lag in seconds: the age of the oldest record that the group has not "
                    + "consumed.", labels,
                positions.map { Double($0.lagMs) / 1000 }),
            MetricFamily(
                name("lag_sum", "sum_lag"), .gauge,
                "The group's lag in records, summed over its partitions.", names,
                groups.map { $0.positions.reduce(0) { $0 + Int($1.lag) } }),
            MetricFamily(
                name("max_lag", "max_lag"), .gauge,
                "The group's highest lag in records on any partition.", names,
                groups.map { Int($0.positions.map(\.lag).max() ?? 0) }),
            MetricFamily(
                name("max_lag_seconds", "max_lag_seconds"), .gauge,
                "The group's highest lag in seconds on any partition.", names,
                groups.map { Double($0.positions.map(\.lagMs).max() ?? 0) / 1000 }),
            MetricFamily(
                name("members", "members"), .gauge, "Number of members in the group.", names,
                groups.map(\.memberCount)),
        ] + stateFamilies() + [shardFamily()]
    }

    /// A partition whose write has failed is loaded again, so it stays `failed` only briefly.
    private func shardFamily() -> MetricFamily {
        var counts = ["active": 0, "failed": 0, "loading": 0]
        for cell in view.coordinators.groups.values {
            switch cell.state {
            case .active: counts["active"]? += 1
            case .loading: counts["loading"]? += 1
            case .inactive:
                counts["failed"]? += cell.partition.locked { $0.leaderEpoch == nil ? 0 : 1 }
            }
        }
        var labels = LabelTable()
        let sorted = counts.sorted { $0.key < $1.key }
        for (state, _) in sorted { labels.add([("state", state)]) }
        return MetricFamily(
            MetricName("kafka_server_group_coordinator_metrics_num_partitions"), .gauge,
            "Partitions of __consumer_offsets that this node leads, by their coordinator's state.",
            labels, sorted.map(\.value))
    }

    private func stateFamilies() -> [MetricFamily] {
        func family(_ suffix: String, _ help: String, _ count: Int) -> MetricFamily {
            MetricFamily(
                MetricName("kafka_coordinator_group_groupmetadatamanager_numgroups\(suffix)"),
                .gauge, help, count)
        }
        func count(_ state: String) -> Int { groups.count { $0.state == state } }
        return [family("", "Number of groups that this node coordinates.", groups.count)]
            + ["Stable", "PreparingRebalance", "CompletingRebalance", "Empty", "Dead"].map {
                family($0.lowercased(), "Number of groups in state \($0).", count($0))
            }
    }
}

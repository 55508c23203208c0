import BrokerMetrics

/// The metrics of the groups that this node coordinates, and of their coordinators.
extension NodeMetrics {
    func groupFamilies() -> [MetricFamily] {
        groups.families(label: label("consumergroup", "group")) + [shardFamily()]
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
}

import BrokerMetrics
import NodeStatus

extension NodeMetrics {
    /// The metrics of links, for the partitions that this broker leads. None without links.
    func linkFamilies() -> [MetricFamily] {
        let statuses = view.linkStatuses()
        guard !statuses.isEmpty else { return [] }
        var links = LabelTable()
        var topics = LabelTable()
        var kinds = LabelTable()
        var copies: [[PartitionLinkStatus]] = []
        var findings: [Int] = []
        for status in statuses {
            links.add([("link", status.link)])
            let copied = status.partitions.filter(\.phase.isCopy)
            let byTopic = Dictionary(grouping: copied, by: \.partition.topic)
            for (topic, partitions) in byTopic.sorted(by: { $0.key < $1.key }) {
                topics.add([("link", status.link), ("topic", topic)])
                copies.append(partitions)
            }
            let all = status.findings + status.partitions.compactMap(\.problem)
            for kind in LinkFinding.Kind.allCases where kind != .selected && kind != .user {
                kinds.add([("link", status.link), ("kind", kind.rawValue)])
                findings.append(all.count { $0.kind == kind })
            }
        }
        func gauge(_ name: String, _ help: String, _ labels: LabelTable, _ values: [Int])
            -> MetricFamily
        {
            MetricFamily(MetricName("martlet_link_" + name), .gauge, help, labels, values)
        }
        let lags: [Int] = copies.map { Int($0.compactMap(\.lag).reduce(0, &+)) }
        let ages: [Double] = copies.map { Double($0.map(\.lagMs).max() ?? 0) / 1000 }
        let stopped: [Int] = copies.map { $0.count { $0.problem?.kind.stops == true } }
        let bytes: [Int] = copies.map { Int($0.map(\.copiedBytes).reduce(0, &+)) }
        let paused: [Int] = statuses.map { view.links.links[$0.link]?.isPaused == true ? 1 : 0 }
        return [
            gauge(
                "lag_records", "Offsets of the source that are not committed here.", topics, lags),
            MetricFamily(
                MetricName("martlet_link_lag_seconds"), .gauge,
                "Age of the topic's copy that is furthest behind the source.", topics, ages),
            gauge("stopped_partitions", "Partitions that need an operator.", topics, stopped),
            MetricFamily(
                MetricName("martlet_link_copied_bytes_total"), .counter,
                "Bytes that the partitions' current leaders have copied.", topics, bytes),
            gauge("findings", "Problems of the link and its partitions.", kinds, findings),
            gauge("paused", "1 while the link is paused.", links, paused),
        ]
    }
}

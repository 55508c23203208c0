import KafkaCoordinators
import KafkaWire

/// The lag of a group that this node coordinates.
public struct GroupLag: Sendable {
    /// The group's lag in one partition.
    package struct Position: Sendable {
        package var partition: TopicPartition
        package var offset: Int64
        /// Records between the committed offset and the high watermark.
        package var lag: Int64 = 0
        /// Milliseconds since the first of those records was written.
        package var lagMs: Int64 = 0
        /// `false` if the partition exists, but its end is not known. It then has no lag metrics.
        package var isKnown = true
    }

    package let groupID: String
    /// The state as ListGroups reports it, such as `Stable`.
    package let state: String
    package let isShare: Bool
    /// In order of topic and partition; empty in a summary.
    package private(set) var positions: [Position] = []
    fileprivate let memberCount: Int
    fileprivate var totalLag: Int64 = 0
    fileprivate var maxLag: Int64 = 0
    fileprivate var maxLagMs: Int64 = 0
    /// Whether the totals include every partition.
    fileprivate var isKnown = true

    /// Creates a lag of zero, to which the group's positions are then added.
    init(_ group: GroupMetrics, _ detail: MetricsDetail) {
        groupID = group.groupID
        state = group.state
        isShare = group.isShare
        memberCount = group.memberCount
        if detail == .full { positions.reserveCapacity(group.positions.count) }
    }

    /// Adds a position to the totals, and keeps it unless this is a summary.
    mutating func add(_ position: Position, _ detail: MetricsDetail) {
        totalLag = totalLag.saturatingSum(position.lag)
        maxLag = Swift.max(maxLag, position.lag)
        maxLagMs = Swift.max(maxLagMs, position.lagMs)
        isKnown = isKnown && position.isKnown
        if detail == .full { positions.append(position) }
    }
}

/// Consumer group metrics: lag, named as in the common Kafka exporters, and `GroupMetadataManager`.
extension [GroupLag] {
    /// Returns every metric with its samples.
    ///
    /// - Parameter label: the name of the label that holds the group id.
    package func families(label: StaticString) -> [MetricFamily] {
        positionFamilies(label) + totalFamilies(label) + stateFamilies()
    }

    private func name(_ strimzi: String, _ confluent: String) -> MetricName {
        MetricName(
            strimzi: "kafka_consumergroup_\(strimzi)",
            confluent: "kafka_consumergroup_group_\(confluent)")
    }

    private func positionLabels(_ label: StaticString, includesUnknown: Bool) -> LabelTable {
        var labels = LabelTable()
        for group in self {
            for position in group.positions where includesUnknown || position.isKnown {
                labels.add([
                    (label, group.groupID), ("topic", position.partition.topic),
                    ("partition", "\(position.partition.partition)"),
                ])
            }
        }
        return labels
    }

    private func groupLabels(_ label: StaticString) -> LabelTable {
        var labels = LabelTable()
        for group in self { labels.add([(label, group.groupID)]) }
        return labels
    }

    private func positionFamilies(_ label: StaticString) -> [MetricFamily] {
        let all = positionLabels(label, includesUnknown: true)
        let labels = allSatisfy(\.isKnown) ? all : positionLabels(label, includesUnknown: false)
        let positions = lazy.map(\.positions).joined()
        let known = positions.filter(\.isKnown)
        return [
            MetricFamily(
                name("current_offset", "offset"), .gauge,
                "The group's committed offset for the partition.", all,
                [Int](positions.map { Int($0.offset) })),
            MetricFamily(
                name("lag", "lag"), .gauge,
                "Consumer lag: records between the group's committed offset and the end of "
                    + "the partition.", labels, [Int](known.map { Int($0.lag) })),
            MetricFamily(
                name("lag_seconds", "lag_seconds"), .gauge,
                "Consumer lag in seconds: the age of the oldest record that the group has not "
                    + "consumed.", labels, [Double](known.map { Double($0.lagMs) / 1000 })),
        ]
    }

    private func totalFamilies(_ label: StaticString) -> [MetricFamily] {
        let known = filter(\.isKnown)
        let names = known.groupLabels(label)
        return [
            MetricFamily(
                name("lag_sum", "sum_lag"), .gauge,
                "The group's lag in records, summed over its partitions.", names,
                known.map { Int($0.totalLag) }),
            MetricFamily(
                name("max_lag", "max_lag"), .gauge,
                "The group's highest lag in records on any partition.", names,
                known.map { Int($0.maxLag) }),
            MetricFamily(
                name("max_lag_seconds", "max_lag_seconds"), .gauge,
                "The group's highest lag in seconds on any partition.", names,
                known.map { Double($0.maxLagMs) / 1000 }),
            MetricFamily(
                name("members", "members"), .gauge, "Number of members in the group.",
                known.count == count ? names : groupLabels(label), map(\.memberCount)),
        ]
    }

    private func stateFamilies() -> [MetricFamily] {
        func family(_ suffix: String, _ help: String, _ count: Int) -> MetricFamily {
            MetricFamily(
                MetricName("kafka_coordinator_group_groupmetadatamanager_numgroups\(suffix)"),
                .gauge, help, count)
        }
        func total(_ state: String) -> Int { count { $0.state == state } }
        return [family("", "Number of groups that this node coordinates.", count)]
            + ["Stable", "PreparingRebalance", "CompletingRebalance", "Empty", "Dead"].map {
                family($0.lowercased(), "Number of groups in state \($0).", total($0))
            }
    }
}

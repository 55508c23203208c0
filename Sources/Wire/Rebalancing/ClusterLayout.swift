import KafkaWire

/// A broker, as a candidate for hosting replicas.
package struct LayoutBroker: Equatable, Sendable {
    package var id: Int32
    package var rack: String?
    /// Size of its disks in bytes; `nil` while that is unknown.
    package var capacity: Int64?
    /// False for brokers that are offline or whose directories are all cordoned.
    package var takesReplicas: Bool

    package init(
        id: Int32, rack: String? = nil, capacity: Int64? = nil, takesReplicas: Bool = true
    ) {
        self.id = id
        self.rack = rack
        self.capacity = capacity
        self.takesReplicas = takesReplicas
    }
}

/// A partition with its replicas, the preferred leader first.
package struct LayoutPartition: Equatable, Sendable {
    package var id: TopicPartition
    package var replicas: [Int32]
    /// The size of one replica in bytes.
    package var size: Int64
    /// Whether a rebalance plan may change this partition's replicas.
    package var isMovable: Bool
    /// The bytes that a new replica of a tiered partition copies; `nil` if it is not tiered.
    package var tailBytes: Int64?

    package init(
        id: TopicPartition, replicas: [Int32], size: Int64 = 0, isMovable: Bool = true,
        tailBytes: Int64? = nil
    ) {
        self.id = id
        self.replicas = replicas
        self.size = size
        self.isMovable = isMovable
        self.tailBytes = tailBytes
    }

    /// The number of bytes that a new replica copies.
    var copyBytes: Int64 { tailBytes ?? size }
}

/// The current replica placement, which is the input of a rebalance.
package struct ClusterLayout: Equatable, Sendable {
    package var brokers: [LayoutBroker]
    package var partitions: [LayoutPartition]

    package init(brokers: [LayoutBroker], partitions: [LayoutPartition]) {
        self.brokers = brokers
        self.partitions = partitions
    }
}

/// The goals of a rebalance.
///
/// If `drained`, `evicted` and `filled` are empty, all brokers are balanced. Without `filled`, just
/// the drained and evicted replicas move. With `filled`, replicas move only to those brokers.
package struct RebalanceGoals: Equatable, Sendable {
    /// The brokers that must end up with no replicas.
    package var drained: Set<Int32>
    /// The brokers that receive replicas until they have their fair share, such as newly added
    /// ones.
    package var filled: Set<Int32>
    /// The brokers that keep their replicas and receive no new ones.
    package var excluded: Set<Int32>
    /// Single replicas that must move: for each partition, the broker that it leaves.
    package var evicted: [TopicPartition: Int32] = [:]
    /// The brokers that should be the preferred leader of each partition that they have, or `nil`
    /// for all brokers.
    package var leading: Set<Int32>?
    /// Whether only the preferred leaders are balanced.
    package var keepsReplicas = false
    /// The allowed deviation of a broker's load from the mean of all brokers, as a fraction of that
    /// mean.
    package var tolerance = 0.1
    /// The deviation of a broker's stored bytes from the mean that is allowed in addition to the
    /// relative tolerance.
    package var slackBytes: Int64 = 1 << 20

    package init(drained: Set<Int32> = [], filled: Set<Int32> = [], excluded: Set<Int32> = []) {
        self.drained = drained
        self.filled = filled
        self.excluded = excluded
    }

    /// Returns the numbers of replicas or leaders that count as balanced.
    package static func balancedCounts(around mean: Double, tolerance: Double) -> ClosedRange<Int> {
        let lower = min(mean.rounded(.down), (mean * (1 - tolerance)).rounded(.up))
        let upper = max(mean.rounded(.up), (mean * (1 + tolerance)).rounded(.down))
        return Int(lower)...Int(upper)
    }
}

/// The new assignments of the partitions that need to change.
package struct RebalancePlan: Equatable, Sendable {
    package struct Change: Equatable, Sendable {
        package var partition: TopicPartition
        package var from: [Int32]
        package var to: [Int32]
        /// The number of bytes that each new replica copies.
        package var size: Int64

        package init(partition: TopicPartition, from: [Int32], to: [Int32], size: Int64) {
            self.partition = partition
            self.from = from
            self.to = to
            self.size = size
        }

        /// The brokers that must copy the partition.
        package var added: [Int32] { to.filter { !from.contains($0) } }
        /// The number of bytes copied over the network.
        package var movedBytes: Int64 { Int64(added.count) * size }
        /// Whether the change only reorders the existing replicas, to change the preferred leader.
        package var isReorder: Bool { added.isEmpty && from.count == to.count }
    }

    /// The reassignments, sorted by partition.
    package var changes: [Change]
    /// Messages that describe the goals that cannot be met.
    package var problems: [String]

    package init(changes: [Change] = [], problems: [String] = []) {
        self.changes = changes
        self.problems = problems
    }
}

extension ClusterLayout {
    /// Returns the layout after the plan is executed.
    package func applying(_ plan: RebalancePlan) -> ClusterLayout {
        let targets = Dictionary(uniqueKeysWithValues: plan.changes.map { ($0.partition, $0.to) })
        var layout = self
        for index in layout.partitions.indices {
            if let replicas = targets[layout.partitions[index].id] {
                layout.partitions[index].replicas = replicas
            }
        }
        return layout
    }

    /// The load of one broker.
    package struct Holding {
        package var replicas = 0
        /// The number of partitions for which the broker is the preferred leader.
        package var leaders = 0
        package var bytes: Int64 = 0

        package init() {}
    }

    /// The load of each broker that hosts any replica.
    package var holdings: [Int32: Holding] {
        var holdings: [Int32: Holding] = [:]
        for partition in partitions {
            for broker in partition.replicas {
                holdings[broker, default: Holding()].replicas += 1
                holdings[broker, default: Holding()].bytes += partition.size
            }
            if let first = partition.replicas.first {
                holdings[first, default: Holding()].leaders += 1
            }
        }
        return holdings
    }

    /// Returns a message that explains why the goals are invalid, or `nil` if they are valid.
    package func flaw(of goals: RebalanceGoals) -> String? {
        let known = Set(brokers.map(\.id))
        let holders = Set(partitions.flatMap(\.replicas))
        let named = goals.drained.union(goals.filled).union(goals.excluded)
        if let broker = named.subtracting(known).subtracting(holders).min() {
            let list = known.sorted().map(String.init).joined(separator: ",")
            return "Broker \(broker) is not registered; the brokers are \(list)."
        }
        guard
            let broker = brokers.first(where: { goals.filled.contains($0.id) && !$0.takesReplicas })
        else { return nil }
        return "Broker \(broker.id) cannot accept replicas: it is offline or marked for removal, "
            + "or its log directories are cordoned."
    }
}

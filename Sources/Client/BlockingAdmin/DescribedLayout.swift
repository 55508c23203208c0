import MartletClient
import Rebalancing

extension ClusterLayout {
    /// Builds the layout from a cluster's description. A partition's size is that of its largest
    /// replica.
    ///
    /// - Parameters:
    ///   - nodes: all registered brokers, including offline ones.
    ///   - disks: the log directories of the online brokers, by path.
    ///   - tails: the bytes that a new replica of each tiered partition copies.
    ///   - marked: the brokers that are marked for removal, which receive no replicas.
    ///   - isMovable: which topics a plan may change.
    package init(
        _ nodes: [ClusterDescription.Node], disks: [BrokerID: [String: LogDirDescription]],
        topics: some Sequence<TopicDescription>, tails: [TopicPartition: Int64] = [:],
        marked: Set<Int32> = [], isMovable: (String) -> Bool = { _ in true }
    ) {
        var sizes: [TopicPartition: Int64] = [:]
        let brokers = nodes.map { node in
            var broker = LayoutBroker(id: node.id.rawValue, rack: node.rack)
            broker.takesReplicas = !node.isFenced
            if let found = disks[node.id] { Self.measure(Array(found.values), &broker, &sizes) }
            if marked.contains(broker.id) { broker.takesReplicas = false }
            return broker
        }
        let partitions = topics.flatMap { topic in
            topic.partitions.map { partition in
                let id = TopicPartition(topic: topic.name, partition: partition.partition)
                return LayoutPartition(
                    id: id, replicas: partition.replicas.map(\.rawValue), size: sizes[id] ?? 0,
                    isMovable: isMovable(topic.name), tailBytes: tails[id])
            }
        }
        self.init(brokers: brokers, partitions: partitions.sorted { $0.id < $1.id })
    }

    /// Records a broker's disk capacity and the sizes of its replicas.
    private static func measure(
        _ directories: [LogDirDescription], _ broker: inout LayoutBroker,
        _ sizes: inout [TopicPartition: Int64]
    ) {
        var capacity: Int64? = 0
        var isCordoned = true
        for directory in directories where directory.error == nil {
            isCordoned = isCordoned && directory.isCordoned
            let total = directory.totalBytes ?? 0
            capacity = total > 0 ? capacity.map { $0 + total } : nil
            for (id, replica) in directory.replicas where !replica.isFuture {
                sizes[id] = max(sizes[id] ?? 0, replica.size)
            }
        }
        broker.capacity = capacity
        broker.takesReplicas = !isCordoned
    }
}

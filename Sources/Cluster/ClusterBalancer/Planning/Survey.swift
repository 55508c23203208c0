import ClusterController
import KafkaConfig
import KafkaText
import KafkaWire
import Rebalancing

/// The metadata combined with the brokers' reports, as it will be once the balancer's moves in
/// progress have completed. Creating it visits every partition.
struct Survey: Sendable {
    /// Why no replica of a partition may move.
    enum Obstacle: Sendable {
        case moving, leaderless, damaged, minimumAboveReplicas, unreported
    }

    /// One partition.
    struct Partition: Sendable {
        let id: BalancedPartition
        let name: TopicPartition
        let image: PartitionImage
        let replicas: [Int32]
        let sample: PartitionSample?
        let obstacle: Obstacle?

        var size: Int64 { sample?.size ?? 0 }
        /// Whether all replicas are in sync and may move.
        var isHealthy: Bool { obstacle == nil && image.isr.count == replicas.count }
    }

    /// The percentage points between a disk that accepts no replicas and one that is relieved.
    static let diskMargin: Int64 = 5

    let image: MetadataImage
    let settings: BalancerSettings
    let load: ClusterLoad
    /// Sorted by name.
    private(set) var partitions: [Partition] = []
    /// The brokers that have replicas now, in ascending order.
    private(set) var holders: [Int32] = []
    private(set) var samples: [BalancedPartition: PartitionSample] = [:]
    /// The bytes that the moves in progress bring to each broker.
    private var incoming: [Int32: Int64] = [:]
    /// The active brokers that have not reported.
    let silent: Set<Int32>
    /// The active brokers without the cluster's remote store, if any topic is tiered.
    private(set) var storeless: Set<Int32> = []
    /// The active brokers that have replicas in a failed log directory.
    private(set) var withFailedDisk: Set<Int32> = []
    /// The racks of the brokers that accept replicas.
    private(set) var receivingRacks: Set<UTF8Key> = []

    /// - Parameter earlier: the `samples` of the previous survey.
    init(
        _ controller: Controller, _ settings: BalancerSettings, _ load: ClusterLoad,
        earlier: [BalancedPartition: PartitionSample]
    ) {
        image = controller.image
        self.settings = settings
        self.load = load
        silent = Set(image.brokers.values.filter(\.isActive).map(\.id)).subtracting(
            load.brokers.keys)
        partitions.reserveCapacity(image.topics.partitionCount)
        samples.reserveCapacity(image.topics.partitionCount)
        var holders: Set<Int32> = []
        var hasTieredTopics = false
        for topic in image.topics.sorted {
            let configs = controller.topicConfigs(of: topic.name)
            let minimum = configs.number(.minInsyncReplicas)
            hasTieredTopics = hasTieredTopics || configs.flag(.remoteStorageEnable)
            for partition in topic.partitions {
                holders.formUnion(partition.replicas)
                add(partition, of: topic, minInSync: Int(minimum), earlier)
            }
        }
        self.holders = holders.sorted()
        if hasTieredTopics {
            let lacking = image.brokers.ids(lacking: SupportedFeatures.tieredStorage)
            storeless = Set(lacking).intersection(load.brokers.keys)
                .union(load.brokers.filter(\.value.hasWrongStore).keys)
        }
        receivingRacks = Set(load.brokers.keys.filter(acceptsReplicas).compactMap(image.rack))
    }

    private mutating func add(
        _ partition: PartitionImage, of topic: TopicImage, minInSync: Int,
        _ earlier: [BalancedPartition: PartitionSample]
    ) {
        let id = BalancedPartition(topicID: topic.id, index: partition.id)
        let old = earlier[id]
        let sample = PartitionSample(id, leader: partition.leader, load, after: old)
        samples[id] = sample ?? old
        let replicas = partition.targetReplicas
        if partition.isr.count < partition.replicas.count {
            withFailedDisk.formUnion(
                partition.replicas.filter { image.hasFailedDisk($0, under: partition) })
        }
        var obstacle: Obstacle?
        if partition.isReassigning {
            obstacle = .moving
            for broker in partition.addingReplicas {
                incoming[broker, default: 0] += sample?.size ?? 0
            }
        } else if partition.leader == PartitionImage.noLeader {
            obstacle = .leaderless
        } else if load.damaged.contains(id) {
            obstacle = .damaged
        } else if minInSync > replicas.count, partition.isr.count == replicas.count {
            // The minimum is capped at the number of replicas, which a move raises.
            obstacle = .minimumAboveReplicas
        } else if sample == nil || replicas.contains(where: silent.contains) {
            obstacle = .unreported
        }
        partitions.append(
            Partition(
                id: id, name: TopicPartition(topic: topic.name, partition: partition.id),
                image: partition, replicas: replicas, sample: sample ?? old, obstacle: obstacle))
    }

    /// The brokers with a disk above `martlet.balance.disk.percent`, in ascending order.
    var overfull: [Int32] {
        load.brokers.keys.filter { load.isOverfull($0, percent: settings.diskPercent) }.sorted()
    }

    /// The bytes that each broker can accept, for those that accept replicas. A broker chooses the
    /// directory of a new replica, so its fullest one counts.
    var room: [Int32: Int64] {
        var room: [Int32: Int64] = [:]
        for (id, report) in load.brokers where acceptsReplicas(id) {
            let free = report.directories.filter { !$0.isCordoned }
                .map { $0.room(upTo: settings.diskPercent - Self.diskMargin) }
            room[id] = (free.min() ?? .max) - (incoming[id] ?? 0)
        }
        return room
    }

    /// Returns whether a broker takes part in the balance, whatever its free space.
    func acceptsReplicas(_ id: Int32) -> Bool {
        guard let broker = image.brokers[id], load.brokers[id] != nil else { return false }
        return broker.isActive && broker.hasUncordonedDirs && !settings.marked.contains(id)
            && !storeless.contains(id)
    }

    /// The brokers of `martlet.balance.leader.rack` that can lead; `nil` if there are none.
    var leading: Set<Int32>? {
        guard let name = settings.leaderRack else { return nil }
        let ids = image.brokers.keys.filter { acceptsReplicas($0) && image.rack(of: $0) == name }
        return ids.isEmpty ? nil : Set(ids)
    }

    /// Returns the planner's input, with the partitions in the order of `partitions`.
    func layout(moving isMovable: (Partition) -> Bool) -> ClusterLayout {
        let holding = Set(holders)
        let brokers = image.brokers.values.filter { $0.isActive || holding.contains($0.id) }
        return ClusterLayout(
            brokers: brokers.map { broker in
                let capacity = load.brokers[broker.id]?.directories.reduce(0) { $0 + $1.totalBytes }
                return LayoutBroker(
                    id: broker.id, rack: broker.rack, capacity: capacity,
                    takesReplicas: acceptsReplicas(broker.id))
            },
            partitions: partitions.map {
                LayoutPartition(
                    id: $0.name, replicas: $0.replicas, size: $0.size, isMovable: isMovable($0))
            })
    }

    /// Returns the position of a partition in `partitions`.
    func position(of name: TopicPartition) -> Int { partitions.partitionPoint { $0.name < name } }
}

extension MetadataImage {
    /// Returns whether an active broker's replica of a partition is in a failed log directory.
    fileprivate func hasFailedDisk(_ id: Int32, under partition: PartitionImage) -> Bool {
        guard let broker = brokers[id], broker.isActive, !partition.isWithdrawn(id),
            let directory = partition.directory(of: id)
        else { return false }
        return !broker.isOnline(directory)
    }

    /// Returns the rack of a broker; `nil` if it has none, or is not registered.
    func rack(of broker: Int32) -> UTF8Key? { brokers[broker]?.rack.map { UTF8Key($0) } }
}

import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaText
import KafkaWire
import LogStorage
import PartitionCells
import TieredStorage

/// The partitions that this node holds, and their roles according to the image.
///
/// Used only on the controller thread; event loops see it through the view.
final class PartitionTable {
    private(set) var topics: ShardedDictionary<KafkaUUID, TopicCells> = [:]
    private(set) var idsByName: ShardedDictionary<UTF8Key, KafkaUUID> = [:]
    /// The partitions that this node follows.
    private(set) var fetchers: FetcherPlans
    let quotas: ReplicationQuotas
    let damage: DamageReports
    /// `nil` if the node has no remote store.
    let tieringMetrics: TieringMetrics?
    /// The replicas whose `ResumeMarker` needs work on the tiering thread.
    private(set) var resuming: [TopicPartition: PartitionCell] = [:]
    /// The replicas whose partitions are being reassigned without a new replica.
    private(set) var reducing: [TopicPartition: PartitionCell] = [:]
    private var failedDirectories: Set<String> = []
    private let nodeID: Int32
    private let durability: Durability
    private let environment: NodeEnvironment

    init(
        nodeID: BrokerID, durability: Durability, fetchersPerLeader: Int32,
        environment: NodeEnvironment
    ) {
        fetchers = FetcherPlans(fetchersPerLeader: fetchersPerLeader)
        quotas = ReplicationQuotas(makeLock: environment.makeLock)
        damage = DamageReports(environment)
        tieringMetrics =
            environment.stores.isEmpty ? nil : TieringMetrics(lock: environment.makeLock())
        self.nodeID = nodeID.rawValue
        self.durability = durability
        self.environment = environment
    }

    /// All local replicas, ordered by topic and partition.
    var cells: [PartitionCell] {
        idsByName.sorted { $0.key < $1.key }.flatMap {
            topics[$0.value]?.partitions.compactMap { $0 } ?? []
        }
    }

    /// Returns the local replicas in one log directory.
    func cells(in directory: String) -> [PartitionCell] {
        cells.filter { $0.logDirectory == directory }
    }

    // MARK: Changes

    /// Adds a log that was opened or created.
    func adopt(_ opened: OpenedPartition, of topic: TopicImage) {
        let replica = PartitionReplica(
            log: opened.log, role: .offline(reason: "starting"),
            highWatermark: opened.highWatermark)
        environment.items.countProducers(of: opened.log)
        replica.resumeMarker = opened.resumeMarker
        if opened.resumeMarker != nil, environment.stores.isEmpty {
            let reason = "its download is incomplete; set martlet.remote.storage and restart"
            environment.report(.upload(.resumeFailed(opened.log.topicPartition, reason: reason)))
        }
        let cell = PartitionCell(
            replica: replica, topicID: topic.id, logDirectory: opened.directory,
            makeLock: environment.makeLock)
        put(cell, of: topic, at: opened.log.topicPartition.partition)
    }

    private func put(_ cell: PartitionCell, of topic: TopicImage, at partition: Int32) {
        if topics[topic.id] == nil {
            topics[topic.id] = TopicCells(name: topic.name, id: topic.id, partitions: [])
        }
        topics[topic.id]?.set(cell, at: partition)
        let name = UTF8Key(topic.name)
        if idsByName[name] != topic.id { idsByName[name] = topic.id }
    }

    /// Assigns a replica its role from the image. Returns the requests to wake.
    func updateRole(of partition: Int32, in topic: TopicImage) -> [WaitTicket] {
        guard let image = topic[partition], let cell = topics[topic.id]?[partition] else {
            return []
        }
        guard !failedDirectories.contains(cell.logDirectory) else { return [] }
        let (leader, marker, wakes) = cell.locked { replica in
            let assignment = replica.assignment(image, on: nodeID)
            let wakes = replica.adopt(assignment, as: BrokerID(nodeID), durability: durability)
            return (assignment.leader, replica.resumeMarker, wakes + damage.check(replica))
        }
        if marker != nil || !resuming.isEmpty {
            resuming[cell.topicPartition] = marker == nil || marker == .empty ? nil : cell
        }
        if image.isReassigning || !reducing.isEmpty {
            let isReducing = image.isReassigning && image.addingReplicas.isEmpty
            reducing[cell.topicPartition] = isReducing ? cell : nil
        }
        if leader.rawValue == nodeID {
            fetchers.lead(cell, hasFollowers: image.replicas.count > 1)
        } else {
            fetchers.follow(cell, leader: leader, epoch: LeaderEpoch(image.leaderEpoch))
        }
        return wakes
    }

    /// Applies `num.replica.fetchers`.
    func setFetchersPerLeader(_ count: Int32) { fetchers.resize(to: count) }

    /// Applies changed configuration to a topic's logs. Returns the followers' fetches to wake,
    /// because turning tiering off raises the log start offset.
    func setConfig(_ config: LogConfig, of topic: String) -> [WaitTicket] {
        guard let cells = idsByName[UTF8Key(topic)].flatMap({ topics[$0] }) else { return [] }
        var wakes: [WaitTicket] = []
        for cell in cells.partitions.compactMap({ $0 }) {
            let replica = cell.enter()
            defer { cell.leave() }
            let start = replica.log.logStartOffset
            replica.log.config = config
            if replica.log.logStartOffset > start { wakes += replica.logStartOffsetMoved() }
        }
        return wakes
    }

    /// Removes a deleted topic. Returns its local replicas, now out of service, and the requests to
    /// wake.
    func remove(_ topic: TopicImage) -> (cells: [PartitionCell], wakes: [WaitTicket]) {
        guard let known = topics.removeValue(forKey: topic.id) else { return ([], []) }
        if idsByName[UTF8Key(topic.name)] == topic.id { idsByName[UTF8Key(topic.name)] = nil }
        tieringMetrics?.remove(topic: topic.name)
        let cells = known.partitions.compactMap { $0 }
        return (cells, cells.flatMap(retire))
    }

    /// Removes a replica that is no longer assigned to this node. Returns the requests to wake.
    func remove(_ cell: PartitionCell) -> [WaitTicket] {
        let id = cell.topicID
        topics[id]?.partitions[Int(cell.topicPartition.partition)] = nil
        topics[id]?.formerTraffic.add(cell.locked { _ in cell.traffic })
        while case .some(.none) = topics[id]?.partitions.last {
            topics[id]?.partitions.removeLast()
        }
        if topics[id]?.partitions.isEmpty == true {
            topics[id] = nil
            let name = UTF8Key(cell.topicPartition.topic)
            if idsByName[name] == id { idsByName[name] = nil }
        }
        return retire(cell)
    }

    /// Takes a replica out of service permanently. Returns the requests to wake.
    private func retire(_ cell: PartitionCell) -> [WaitTicket] {
        fetchers.unfollow(ReplicaKey(cell))
        resuming[cell.topicPartition] = nil
        reducing[cell.topicPartition] = nil
        environment.withdrawals.remove(ReplicaKey(cell))
        return cell.locked { replica in
            // An idle connection may keep the log in memory for long.
            replica.log.producerTally = nil
            return replica.becomeFollower(of: .none, epoch: .none)
        }
    }

    /// Takes the replicas in `directory` offline. Returns the requests to wake.
    func fail(directory: String, reason: String) -> [WaitTicket] {
        failedDirectories.insert(directory)
        return cells(in: directory).flatMap { takeOffline($0, reason: reason) }
    }

    /// Takes one replica offline until its role is next updated. Returns the requests to wake.
    func takeOffline(_ cell: PartitionCell, reason: String) -> [WaitTicket] {
        fetchers.unfollow(ReplicaKey(cell))
        return cell.locked { $0.goOffline(reason: reason) }
    }
}

/// A partition's log as it was found on disk.
struct OpenedPartition {
    let log: PartitionLog
    /// From `replication-offset-checkpoint`.
    let highWatermark: Offset
    /// The log directory that holds it.
    let directory: String
    var resumeMarker: ResumeMarker?
}

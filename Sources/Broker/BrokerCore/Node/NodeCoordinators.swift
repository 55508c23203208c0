import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaText
import KafkaWire
import PartitionCells

/// This node's coordinator shards: one for each local partition of the coordinator topics, active
/// while this node is its leader.
///
/// Used only on the controller thread; event loops see the shards through the view.
final class NodeCoordinators {
    private(set) var cells = CoordinatorCells()
    /// The recent topic changes, which the group coordinators read from the view.
    private(set) var topicChanges = GroupTopicChanges(since: -1)
    /// The topics that were deleted since the last `takeEffects`.
    private var deletedTopics: [TopicRemoval.Topic] = []
    private let environment: NodeEnvironment
    private var random: SplitMix64
    private let configs: ConfigSet

    /// The work that results from coordinator changes: logs to load, tasks for the event loops, and
    /// error responses for the requests that were waiting.
    struct Effects {
        var loads: [CoordinatorLoad] = []
        var tasks: [CoordinatorTask] = []
        var completions: [(ticket: WaitTicket, result: WaitResult)] = []
    }
    private(set) var effects = Effects()

    /// - Parameters:
    ///   - seed: the seed of the generators from which the state machines create member ids.
    ///   - configs: the node's static configs.
    init(environment: NodeEnvironment, seed: UInt64, configs: ConfigSet) {
        self.environment = environment
        self.configs = configs
        random = SplitMix64(seed: seed)
    }

    func takeEffects() -> Effects {
        defer { effects = Effects() }
        if !deletedTopics.isEmpty {
            effects.tasks.append(
                CoordinatorTask { [cells, topics = exchange(&deletedTopics, with: [])] loop, now in
                    loop.remove(topics, from: cells.groups, now: now) { $0.advance(in: $1, &$2) }
                    loop.remove(topics, from: cells.shares, now: now) { $0.advance(in: $1, &$2) }
                })
        }
        return effects
    }

    /// Loads or unloads a shard after a partition's role may have changed. Ignores partitions of
    /// non-coordinator topics.
    func update(_ cell: PartitionCell) {
        let number = cell.topicPartition.partition
        switch cell.topicPartition.topic {
        case TopicName.consumerOffsets:
            let generator = SplitMix64(seed: random.next())
            update(cell, &cells.groups[number], .groups(configs)) { _ in
                GroupMachine(random: generator)
            }
        case TopicName.transactionState:
            update(cell, &cells.transactions[number], ShardSettings()) {
                TransactionMachine(coordinatorEpoch: $0)
            }
        case TopicName.shareGroupState:
            update(cell, &cells.shares[number], .shares(configs)) { _ in ShareMachine() }
        default: break
        }
    }

    private func update<Machine>(
        _ cell: PartitionCell, _ shard: inout ShardCell<Machine>?,
        _ settings: ShardSettings, _ make: @escaping @Sendable (LeaderEpoch) -> Machine
    ) {
        guard let epoch = cell.locked({ $0.leaderEpoch }) else {
            if let shard { complete(shard.deactivate()) }
            return
        }
        let current: ShardCell<Machine>
        if let shard, shard.partition === cell {
            current = shard
        } else {
            if let shard { complete(shard.deactivate()) }
            current = ShardCell<Machine>(
                cell, lock: environment.makeLock(), settings: settings)
            shard = current
        }
        guard !current.serves(epoch) else { return }
        complete(current.beginLoading(epoch))
        effects.loads.append(current.loading(epoch, report: environment.report) { make(epoch) })
    }

    /// Unloads and removes the coordinator of a partition that was deleted or reassigned away from
    /// this node.
    func remove(_ cell: PartitionCell) {
        let number = cell.topicPartition.partition
        switch cell.topicPartition.topic {
        case TopicName.consumerOffsets:
            if let shard = cells.groups.removeValue(forKey: number) {
                complete(shard.deactivate())
            }
        case TopicName.transactionState:
            if let shard = cells.transactions.removeValue(forKey: number) {
                complete(shard.deactivate())
            }
        case TopicName.shareGroupState:
            if let shard = cells.shares.removeValue(forKey: number) { complete(shard.deactivate()) }
        default: break
        }
    }

    /// Makes the coordinators delete the committed offsets and share state of a deleted topic.
    func topicDeleted(_ name: String, _ id: KafkaUUID) { deletedTopics.append((name, id)) }

    private func complete(_ replies: [(caller: Caller, result: WaitResult)]) {
        effects.completions += replies.map { ($0.caller, $0.result) }
    }
}

/// The coordinator shards of this node by partition, as event loops see them.
public struct CoordinatorCells: Sendable {
    var groups: [Int32: ShardCell<GroupMachine>] = [:]
    var transactions: [Int32: ShardCell<TransactionMachine>] = [:]
    var shares: [Int32: ShardCell<ShareMachine>] = [:]
    public init() {}
}

extension NodeCoordinators {
    /// Empties the history of topic changes, so that coordinators examine all subscribed topics.
    func resetTopicChanges(at version: Int64) { topicChanges = GroupTopicChanges(since: version) }

    /// Records the changed topics for the group coordinators. Assignments depend on the partitions
    /// and the racks of their replicas, but not on leaders and ISRs.
    func recordTopicChanges(
        _ delta: MetadataDelta, from before: MetadataImage, to image: MetadataImage, version: Int64
    ) {
        let changesRacks = delta.brokers.contains { id in
            let old = before.brokers[id]?.rack
            let new = image.brokers[id]?.rack
            return !old.hasSameBytes(as: new)
        }
        guard !changesRacks else { return resetTopicChanges(at: version) }
        for topic in delta.sortedDeletedTopics {
            topicChanges.note(.init(topic: topic.name, version: version, isCreation: false))
        }
        for id in delta.reassignedTopics.sorted() {
            guard let topic = image.topics[id] else { continue }
            let isNew = delta.createdTopics.contains(id)
            topicChanges.note(.init(topic: topic.name, version: version, isCreation: isNew))
        }
    }
}

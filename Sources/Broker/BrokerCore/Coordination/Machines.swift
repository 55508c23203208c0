import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaWire

extension GroupMachine: HostedMachine {
    static func perform(
        _ command: GroupCommand, of cell: ShardCell<GroupMachine>, on loop: BrokerLoop,
        now: ClockReading
    ) {
        switch command {
        case .createTopics(let topics, let group):
            loop.createTopics(CreateTopicsRequest(topics: topics)) { response, now in
                _ = cell.run(on: loop, now: now) { machine, _ in
                    machine.topicsCreated(response, group: group)
                }
            }
        case .initializeShareState(let operations):
            // After a failure, the group's next heartbeat starts again.
            loop.initializeShareState(operations, in: cell, now: now) { _, _ in }
        }
    }

    func adopt(_ view: BrokerView) {
        if view.hasNewerGroupEnvironment(than: environment) { environment = view.groupEnvironment }
    }

    static func catchUp(_ cell: ShardCell<GroupMachine>, on loop: BrokerLoop, now: ClockReading) {
        guard let topics = cell.read({ $0.deletedTopicsWithOffsets() }), !topics.isEmpty else {
            return
        }
        loop.remove(topics, from: [0: cell], now: now) { $0.advance(in: $1, &$2) }
    }
}

extension BrokerView {
    /// Returns whether a coordinator that uses `current` must adopt this view's environment. Event
    /// loops receive new metadata at different times, so this view may be the older one.
    func hasNewerGroupEnvironment(than current: GroupEnvironment) -> Bool {
        groupEnvironment !== current
            && groupEnvironment.metadata.version >= current.metadata.version
    }

    /// Returns the partition that stores a group's offsets. The topic may not exist yet; it is
    /// created when a client looks up the group's coordinator.
    func offsetsPartition(of group: String) -> TopicPartition {
        let count = controller.partitionCount(of: .groups)
        return TopicPartition(
            topic: TopicName.consumerOffsets,
            partition: CoordinatorPartition.of(group, partitions: count))
    }

    /// Returns the shard that coordinates a group, or `nil` if this broker is not its coordinator.
    func groupShard(of group: String) -> ShardCell<GroupMachine>? {
        guard let count = image.topics[TopicName.consumerOffsets]?.partitions.count, count > 0
        else { return nil }
        return coordinators.groups[
            CoordinatorPartition.of(group, partitions: Int32(clamping: count))]
    }

    /// Returns the shard that coordinates a transactional id, or `nil` if this broker is not its
    /// coordinator.
    func transactionShard(of id: String) -> ShardCell<TransactionMachine>? {
        guard let count = image.topics[TopicName.transactionState]?.partitions.count, count > 0
        else { return nil }
        return coordinators.transactions[
            CoordinatorPartition.of(id, partitions: Int32(clamping: count))]
    }
}

import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import LogStorage

/// The operations of an event loop that the handlers of group and transaction APIs may use.
///
/// They are generic over the coordinator's state machine, so a new kind of coordinator needs only a
/// `HostedMachine` and a lookup like `groupShard`.
protocol CoordinatorServices: RequestServices {
    /// Runs a coordinator operation for a request. The state machine responds through the `Caller`.
    ///
    /// - Parameters:
    ///   - found: the shard, or the error if the request has none.
    ///   - check: the check that the log applies to transactional records.
    ///   - failed: builds the response for an operation that did not run or was lost.
    func coordinate<Machine>(
        _ found: Result<ShardCell<Machine>, KafkaError>, _ context: RequestContext,
        check: TransactionCheck, failed: (KafkaError) -> any KafkaMessage,
        _ operation: (Machine, Caller, ClockReading) -> Void
    )

    /// Runs a coordinator operation for each item, in slices, and responds with the result of
    /// `merge`, which receives the partial responses in the order of `items`.
    func gather<Item, Machine>(
        _ items: [Item], _ context: RequestContext, part: @escaping (Item) -> GatheredPart<Machine>,
        merge: @escaping @Sendable ([any KafkaMessage], BrokerView) -> any KafkaMessage
    )

    /// Lists the items of all active shards, in slices. `response` receives them in the order of
    /// their ids, or an error if a shard is loading, cannot commit, or moves meanwhile.
    func list<Machine, Item: Sendable>(
        _ kind: KeyPath<CoordinatorCells, [Int32: ShardCell<Machine>]>, _ context: RequestContext,
        id: @escaping @Sendable (Item) -> String,
        page: @escaping (Machine, ClockReading, inout Sweep, inout WorkBudget) -> [Item],
        response: @escaping @Sendable (Result<[Item], KafkaError>, BrokerView) -> any KafkaMessage
    )

    /// Adds partitions to a transaction, or verifies that they belong to it, through the local
    /// coordinator. `then` receives an error or `none` for each partition.
    func join(
        _ addition: PartitionAddition, verifyOnly: Bool, now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    )

    /// Adds partitions of this broker to a transaction, or verifies that they belong to it, through
    /// the local or remote transaction coordinator. `then` receives an error or `none` for each
    /// partition.
    func joinViaAnyBroker(
        _ addition: PartitionAddition, verifyOnly: Bool, now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    )

    /// Writes a transaction marker to partitions that this node leads. `then` receives an error or
    /// `none` for each partition once the marker is replicated as for `acks=all`.
    func write(
        _ marker: CoordinatorMarker, to partitions: [TopicPartition], now: ClockReading,
        then: @escaping ([TopicPartition: KafkaError], ClockReading) -> Void
    )
}

extension CoordinatorServices {
    /// Runs a coordinator operation that appends no transactional records.
    func coordinate<Machine>(
        _ found: Result<ShardCell<Machine>, KafkaError>, _ context: RequestContext,
        failed: (KafkaError) -> any KafkaMessage,
        _ operation: (Machine, Caller, ClockReading) -> Void
    ) {
        coordinate(found, context, check: .none, failed: failed, operation)
    }

    /// Authorizes `operation` on a group and returns the shard that coordinates it.
    func groupShard(
        of group: String, for operation: ACLOperation, _ context: RequestContext
    ) -> Result<ShardCell<GroupMachine>, KafkaError> {
        guard allows(operation, .group, group, context) else {
            return .failure(.groupAuthorizationFailed)
        }
        return view.groupShard(of: group).map { .success($0) } ?? .failure(.notCoordinator)
    }

    /// Authorizes a member's heartbeat, which needs READ on the group and DESCRIBE on `topics`, and
    /// returns the shard that coordinates the group.
    func groupShard(
        of group: String, subscribingTo topics: [String], _ context: RequestContext
    ) -> Result<ShardCell<GroupMachine>, KafkaError> {
        groupShard(of: group, for: .read, context).flatMap { shard in
            topics.allSatisfy { allows(.describe, .topic, $0, context) }
                ? .success(shard) : .failure(.topicAuthorizationFailed)
        }
    }

    /// Authorizes `operation` on a transactional id and returns the shard that coordinates it.
    func transactionShard(
        of id: String, for operation: ACLOperation, _ context: RequestContext
    ) -> Result<ShardCell<TransactionMachine>, KafkaError> {
        guard allows(operation, .transactionalID, id, context) else {
            return .failure(.transactionalIDAuthorizationFailed)
        }
        guard let shard = view.transactionShard(of: id) else { return .failure(.notCoordinator) }
        if operation == .write, let error = shard.writeError { return .failure(error) }
        return .success(shard)
    }
}

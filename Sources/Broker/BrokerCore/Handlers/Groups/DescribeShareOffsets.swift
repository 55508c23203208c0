import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension API {
    static let describeShareGroupOffsets = API(
        DescribeShareGroupOffsetsRequest.self,
        needs: .named((.describe, .group), (.describe, .topic))
    ) { DescribeShareOffsetsHandler(loop: $0).describeShareGroupOffsets($1, $2) }
}

extension CoordinatorServices {
    /// Authorizes `operation` on a share group and returns the shard that coordinates it.
    func shareGroupShard(
        of group: String, for operation: ACLOperation, _ context: RequestContext
    ) -> Result<ShardCell<GroupMachine>, ShareStateError> {
        guard view.groupEnvironment.hasShareGroups else {
            return .failure(
                .init(code: .unsupportedVersion, message: GroupEnvironment.shareGroupsDisabled))
        }
        return groupShard(of: group, for: operation, context).mapError { .init(code: $0) }
    }
}

/// DescribeShareGroupOffsets (key 90): the start offset and lag of share-partitions (KIP-1226). A
/// partition without state is not an error; its start offset and lag are -1.
private struct DescribeShareOffsetsHandler {
    private typealias Request = DescribeShareGroupOffsetsRequest
    private typealias Group = DescribeShareGroupOffsetsResponse
        .DescribeShareGroupOffsetsResponseGroup
    private typealias Topic = DescribeShareGroupOffsetsResponse
        .DescribeShareGroupOffsetsResponseTopic

    /// The maximum number of partitions that one request may name.
    private static let maxPartitions = 100_000

    unowned let loop: any ShareServices

    func describeShareGroupOffsets(
        _ request: DescribeShareGroupOffsetsRequest, _ context: RequestContext
    ) {
        var seen: UTF8Set = []
        let requested = request.groups.filter { seen.insert($0.groupID).inserted }
        let count = requested.flatMap { $0.topics ?? [] }.reduce(0) { $0 + $1.partitions.count }
        guard count <= Self.maxPartitions else {
            let message =
                "A request can name at most \(Self.maxPartitions) partitions, not \(count)."
            let code = KafkaError.invalidRequest.rawValue
            let groups = requested.map {
                Group(groupID: $0.groupID, errorCode: code, errorMessage: message)
            }
            return loop.respond(DescribeShareGroupOffsetsResponse(groups: groups), to: context)
        }
        loop.collect(requested, now: context.now) { group, now, done in
            describe(group, context.at(now), then: done)
        } then: { (groups: [Group], _) in
            loop.respond(to: context, work: groups.count * WorkBudget.operation) { _, _ in
                DescribeShareGroupOffsetsResponse(groups: groups)
            }
        }
    }

    private func describe(
        _ request: Request.DescribeShareGroupOffsetsRequestGroup, _ context: RequestContext,
        then: @escaping (Group, ClockReading) -> Void
    ) {
        let groupID = request.groupID
        func fail(_ error: ShareStateError, _ now: ClockReading) {
            let message = error.message ?? error.code.message
            then(
                Group(groupID: groupID, errorCode: error.code.rawValue, errorMessage: message), now)
        }
        var cell: ShardCell<GroupMachine>?
        switch loop.shareGroupShard(of: groupID, for: .describe, context) {
        case .success(let shard): cell = shard
        // Any broker can describe named partitions, as in Kafka.
        case .failure(let error) where error.code == .notCoordinator: break
        case .failure(let error): return fail(error, context.now)
        }
        if let named = request.topics {
            let topics = named.map { topic($0.topicName, $0.partitions, context) }
            return fill(Group(groupID: groupID, topics: topics), context, context.now, then: then)
        }
        loop.afterCommit(cell, now: context.now) { machine, _ in
            machine.sharePartitions(of: groupID)
        } then: { result, now in
            switch result {
            case .failure(let error): fail(.init(code: error), now)
            case .success(let keys):
                let group = Group(groupID: groupID, topics: visibleTopics(keys, context))
                fill(group, context, now, then: then)
            }
        }
    }

    private func visibleTopics(_ keys: [SharePartitionKey], _ context: RequestContext) -> [Topic] {
        let partitions = keys.compactMap { key in
            loop.view.image.topics[key.topicID].map {
                TopicPartition(topic: $0.name, partition: key.partition)
            }
        }
        return partitions.byTopic
            .filter { loop.allows(.describe, .topic, $0.topic, context, auditsDenial: false) }
            .map { topic($0.topic, $0.partitions, context) }
    }

    /// Returns a topic's result without offsets. Its id is zero if it is unknown or denied.
    private func topic(_ name: String, _ partitions: [Int32], _ context: RequestContext) -> Topic {
        var topic = Topic(
            topicName: name,
            partitions: partitions.map { .init(partitionIndex: $0, startOffset: -1) })
        if loop.allows(.describe, .topic, name, context) {
            topic.topicID = loop.view.image.topics.id(of: name) ?? .zero
        } else {
            topic.partitions.fail(.topicAuthorizationFailed)
        }
        return topic
    }

    /// Adds the offsets from the share coordinators, and the lag from the partitions' leaders.
    private func fill(
        _ group: Group, _ context: RequestContext, _ now: ClockReading,
        then: @escaping (Group, ClockReading) -> Void
    ) {
        var slots: [(topic: Int, index: Int, partition: TopicPartition)] = []
        var operations: [ShareStateOperation] = []
        for (number, topic) in group.topics.enumerated() where !group.groupID.isEmpty {
            for (index, partition) in topic.partitions.map(\.partitionIndex).enumerated()
            where loop.view.image.topics[topic.topicID]?[partition] != nil {
                slots.append(
                    (number, index, TopicPartition(topic: topic.topicName, partition: partition)))
                let key = SharePartitionKey(
                    groupID: group.groupID, topicID: topic.topicID, partition: partition)
                operations.append(ShareStateOperation(.summary, key))
            }
        }
        loop.persist(operations, now: now) { [slots] outcomes, now in
            let started = zip(slots, outcomes).filter { (try? $1.result.get())?.hasLag == true }
            let partitions = context.apiVersion >= 1 ? started.map(\.0.partition) : []
            loop.endOffsets(of: partitions, isReadable: true, now: now) { ends, now in
                var group = group
                for (slot, outcome) in zip(slots, outcomes) {
                    group.topics[slot.topic].partitions[slot.index].set(
                        outcome.result, end: ends[slot.partition])
                }
                then(group, now)
            }
        }
    }
}

extension ShareState {
    /// Whether the group has started to consume the partition, so that its lag is defined.
    var hasLag: Bool { startOffset >= 0 && deliveryCompleteCount >= 0 }
}

extension DescribeShareGroupOffsetsResponse.DescribeShareGroupOffsetsResponsePartition: ResponseItem
{
    /// - Parameter end: the partition's high watermark; the lag stays -1 if it is unknown.
    fileprivate mutating func set(_ summary: ShareStateResult, end: Int64?) {
        switch summary {
        case .failure(let error) where error.code == .unknownTopicOrPartition: break
        case .failure(let error): setError(error.code, message: error.message)
        case .success(let state):
            startOffset = state.startOffset
            leaderEpoch = state.leaderEpoch
            guard state.hasLag, let end else { return }
            lag = max(0, max(0, max(0, end) - startOffset) - Int64(state.deliveryCompleteCount))
        }
    }
}

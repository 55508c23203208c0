import KafkaProtocol
import KafkaWire

/// A request to the share coordinator (API keys 83 to 87): operations of one kind for one group.
public protocol ShareStateRequest: KafkaRequest where Response: ShareStateResponse {
    /// - Precondition: `operations` is not empty, and all are of one group.
    init(_ operations: [ShareStateOperation])
    var operations: [ShareStateOperation] { get }
}

/// A response of the share coordinator.
public protocol ShareStateResponse: KafkaResponse {
    init(_ outcomes: [ShareStateOutcome])
    var outcomes: [ShareStateOutcome] { get }
}

/// The result for one partition in a response of the share coordinator.
public struct ShareStateOutcome: Sendable {
    public var topicID: KafkaUUID
    public var partition: Int32
    public var result: ShareStateResult

    public init(_ key: SharePartitionKey, _ result: ShareStateResult) {
        (topicID, partition, self.result) = (key.topicID, key.partition, result)
    }

    fileprivate init(
        _ topicID: KafkaUUID, _ partition: Int32, _ code: Int16, _ message: String?,
        _ state: ShareState = ShareState()
    ) {
        (self.topicID, self.partition) = (topicID, partition)
        result =
            code == 0
            ? .success(state) : .failure(.init(code: KafkaError(code: code), message: message))
    }

    private var error: ShareStateError? {
        if case .failure(let error) = result { error } else { nil }
    }
    /// The error code, or 0.
    public var code: Int16 { error?.code.rawValue ?? 0 }
    fileprivate var message: String? { error.map { $0.message ?? $0.code.message } }
    fileprivate var state: ShareState { (try? result.get()) ?? ShareState(startOffset: 0) }
}

extension Array {
    /// Groups the elements by topic, in order of first appearance, and converts them.
    fileprivate func grouped<Partition>(
        by topic: (Element) -> KafkaUUID, _ partition: (Element) -> Partition
    ) -> [(id: KafkaUUID, partitions: [Partition])] {
        var topics: [(id: KafkaUUID, partitions: [Partition])] = []
        var indexes: [KafkaUUID: Int] = [:]
        for element in self {
            let id = topic(element)
            let index = indexes[id] ?? topics.count
            if index == topics.count {
                indexes[id] = index
                topics.append((id, []))
            }
            topics[index].partitions.append(partition(element))
        }
        return topics
    }
}

extension InitializeShareGroupStateRequest: ShareStateRequest {
    public init(_ operations: [ShareStateOperation]) {
        let topics = operations.grouped(by: \.key.topicID) {
            PartitionData(
                partition: $0.key.partition, stateEpoch: $0.state.stateEpoch,
                startOffset: $0.state.startOffset)
        }
        self.init(
            groupID: operations[0].key.groupID,
            topics: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var operations: [ShareStateOperation] {
        topics.flatMap { topic in
            topic.partitions.map {
                ShareStateOperation(
                    .initialize,
                    .init(groupID: groupID, topicID: topic.topicID, partition: $0.partition),
                    ShareState(stateEpoch: $0.stateEpoch, startOffset: $0.startOffset))
            }
        }
    }
}

extension ReadShareGroupStateRequest: ShareStateRequest {
    public init(_ operations: [ShareStateOperation]) {
        let topics = operations.grouped(by: \.key.topicID) {
            PartitionData(partition: $0.key.partition, leaderEpoch: $0.state.leaderEpoch)
        }
        self.init(
            groupID: operations[0].key.groupID,
            topics: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var operations: [ShareStateOperation] {
        topics.flatMap { topic in
            topic.partitions.map {
                ShareStateOperation(
                    .read, .init(groupID: groupID, topicID: topic.topicID, partition: $0.partition),
                    ShareState(leaderEpoch: $0.leaderEpoch))
            }
        }
    }
}

extension WriteShareGroupStateRequest: ShareStateRequest {
    public init(_ operations: [ShareStateOperation]) {
        let topics = operations.grouped(by: \.key.topicID) {
            PartitionData(
                partition: $0.key.partition, stateEpoch: $0.state.stateEpoch,
                leaderEpoch: $0.state.leaderEpoch, startOffset: $0.state.startOffset,
                deliveryCompleteCount: $0.state.deliveryCompleteCount,
                stateBatches: $0.state.batches.converted())
        }
        self.init(
            groupID: operations[0].key.groupID,
            topics: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var operations: [ShareStateOperation] {
        topics.flatMap { topic in
            topic.partitions.map {
                ShareStateOperation(
                    .write,
                    .init(groupID: groupID, topicID: topic.topicID, partition: $0.partition),
                    ShareState(
                        stateEpoch: $0.stateEpoch, leaderEpoch: $0.leaderEpoch,
                        startOffset: $0.startOffset,
                        deliveryCompleteCount: $0.deliveryCompleteCount,
                        batches: $0.stateBatches.converted()))
            }
        }
    }
}

extension DeleteShareGroupStateRequest: ShareStateRequest {
    public init(_ operations: [ShareStateOperation]) {
        let topics = operations.grouped(by: \.key.topicID) {
            PartitionData(partition: $0.key.partition)
        }
        self.init(
            groupID: operations[0].key.groupID,
            topics: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var operations: [ShareStateOperation] {
        topics.flatMap { topic in
            topic.partitions.map {
                ShareStateOperation(
                    .delete,
                    .init(groupID: groupID, topicID: topic.topicID, partition: $0.partition))
            }
        }
    }
}

extension ReadShareGroupStateSummaryRequest: ShareStateRequest {
    public init(_ operations: [ShareStateOperation]) {
        let topics = operations.grouped(by: \.key.topicID) {
            PartitionData(partition: $0.key.partition)
        }
        self.init(
            groupID: operations[0].key.groupID,
            topics: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var operations: [ShareStateOperation] {
        topics.flatMap { topic in
            topic.partitions.map {
                ShareStateOperation(
                    .summary,
                    .init(groupID: groupID, topicID: topic.topicID, partition: $0.partition))
            }
        }
    }
}

extension InitializeShareGroupStateResponse: ShareStateResponse {
    public init(_ outcomes: [ShareStateOutcome]) {
        let topics = outcomes.grouped(by: \.topicID) {
            PartitionResult(partition: $0.partition, errorCode: $0.code, errorMessage: $0.message)
        }
        self.init(results: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var outcomes: [ShareStateOutcome] {
        results.flatMap { topic in
            topic.partitions.map {
                ShareStateOutcome(topic.topicID, $0.partition, $0.errorCode, $0.errorMessage)
            }
        }
    }
}

extension WriteShareGroupStateResponse: ShareStateResponse {
    public init(_ outcomes: [ShareStateOutcome]) {
        let topics = outcomes.grouped(by: \.topicID) {
            PartitionResult(partition: $0.partition, errorCode: $0.code, errorMessage: $0.message)
        }
        self.init(results: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var outcomes: [ShareStateOutcome] {
        results.flatMap { topic in
            topic.partitions.map {
                ShareStateOutcome(topic.topicID, $0.partition, $0.errorCode, $0.errorMessage)
            }
        }
    }
}

extension DeleteShareGroupStateResponse: ShareStateResponse {
    public init(_ outcomes: [ShareStateOutcome]) {
        let topics = outcomes.grouped(by: \.topicID) {
            PartitionResult(partition: $0.partition, errorCode: $0.code, errorMessage: $0.message)
        }
        self.init(results: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var outcomes: [ShareStateOutcome] {
        results.flatMap { topic in
            topic.partitions.map {
                ShareStateOutcome(topic.topicID, $0.partition, $0.errorCode, $0.errorMessage)
            }
        }
    }
}

extension ReadShareGroupStateResponse: ShareStateResponse {
    public init(_ outcomes: [ShareStateOutcome]) {
        let topics = outcomes.grouped(by: \.topicID) {
            PartitionResult(
                partition: $0.partition, errorCode: $0.code, errorMessage: $0.message,
                stateEpoch: $0.state.stateEpoch, startOffset: $0.state.startOffset,
                stateBatches: $0.state.batches.converted())
        }
        self.init(results: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var outcomes: [ShareStateOutcome] {
        results.flatMap { topic in
            topic.partitions.map {
                ShareStateOutcome(
                    topic.topicID, $0.partition, $0.errorCode, $0.errorMessage,
                    ShareState(
                        stateEpoch: $0.stateEpoch, startOffset: $0.startOffset,
                        batches: $0.stateBatches.converted()))
            }
        }
    }
}

extension ReadShareGroupStateSummaryResponse: ShareStateResponse {
    public init(_ outcomes: [ShareStateOutcome]) {
        let topics = outcomes.grouped(by: \.topicID) {
            PartitionResult(
                partition: $0.partition, errorCode: $0.code, errorMessage: $0.message,
                stateEpoch: $0.state.stateEpoch, leaderEpoch: $0.state.leaderEpoch,
                startOffset: $0.state.startOffset,
                deliveryCompleteCount: $0.state.deliveryCompleteCount)
        }
        self.init(results: topics.map { .init(topicID: $0.id, partitions: $0.partitions) })
    }

    public var outcomes: [ShareStateOutcome] {
        results.flatMap { topic in
            topic.partitions.map {
                ShareStateOutcome(
                    topic.topicID, $0.partition, $0.errorCode, $0.errorMessage,
                    ShareState(
                        stateEpoch: $0.stateEpoch, leaderEpoch: $0.leaderEpoch,
                        startOffset: $0.startOffset, deliveryCompleteCount: $0.deliveryCompleteCount
                    ))
            }
        }
    }
}

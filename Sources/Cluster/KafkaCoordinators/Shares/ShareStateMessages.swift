import KafkaProtocol
import KafkaWire

/// A request to the share coordinator (API keys 83 to 87): operations of one kind for one group.
public protocol ShareStateRequest: KafkaRequest where Response: ShareStateResponse {
    associatedtype Topic: ShareStateTopic where Topic.Partition: ShareStateRequestPartition
    init(groupID: String, topics: [Topic])
    var groupID: String { get }
    var topics: [Topic] { get }
}

/// A response of the share coordinator.
public protocol ShareStateResponse: KafkaResponse {
    associatedtype Topic: ShareStateTopic where Topic.Partition: ShareStateResponsePartition
    init(results: [Topic])
    var results: [Topic] { get }
}

/// One topic of a `ShareStateRequest` or `ShareStateResponse`.
public protocol ShareStateTopic {
    associatedtype Partition
    init(topicID: KafkaUUID, partitions: [Partition])
    var topicID: KafkaUUID { get }
    var partitions: [Partition] { get }
}

/// One partition of such a topic.
public protocol ShareStatePartition {
    /// Creates an entry with those fields of `state` that its message has.
    init(_ state: ShareState)
    /// Those fields, with the defaults of the others.
    var state: ShareState { get }
    var partition: Int32 { get set }
}

/// One partition of a request.
public protocol ShareStateRequestPartition: ShareStatePartition {
    /// The operation that the request's API performs.
    static var kind: ShareStateOperation.Kind { get }
}

/// One partition of a response.
public protocol ShareStateResponsePartition: ShareStatePartition {
    var errorCode: Int16 { get set }
    var errorMessage: String? { get set }
}

/// The result for one partition in a response of the share coordinator.
public struct ShareStateOutcome: Sendable {
    public var topicID: KafkaUUID
    public var partition: Int32
    public var result: ShareStateResult

    public init(_ key: SharePartitionKey, _ result: ShareStateResult) {
        topicID = key.topicID
        partition = key.partition
        self.result = result
    }

    fileprivate init(_ topicID: KafkaUUID, _ entry: some ShareStateResponsePartition) {
        self.topicID = topicID
        partition = entry.partition
        let code = KafkaError(code: entry.errorCode)
        result =
            code == .none
            ? .success(entry.state) : .failure(.init(code: code, message: entry.errorMessage))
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
    fileprivate func grouped<Topic: ShareStateTopic>(
        by topic: (Element) -> KafkaUUID, _ partition: (Element) -> Topic.Partition
    ) -> [Topic] {
        var topics: [(id: KafkaUUID, partitions: [Topic.Partition])] = []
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
        return topics.map { Topic(topicID: $0.id, partitions: $0.partitions) }
    }
}

extension ShareStateRequest {
    /// - Precondition: `operations` is not empty, and all are of one group.
    public init(_ operations: [ShareStateOperation]) {
        let topics: [Topic] = operations.grouped(by: \.key.topicID) {
            var entry = Topic.Partition($0.state)
            entry.partition = $0.key.partition
            return entry
        }
        self.init(groupID: operations[0].key.groupID, topics: topics)
    }

    /// One operation for each partition.
    public var operations: [ShareStateOperation] {
        topics.flatMap { topic in
            topic.partitions.map {
                let key = SharePartitionKey(
                    groupID: groupID, topicID: topic.topicID, partition: $0.partition)
                return ShareStateOperation(Topic.Partition.kind, key, $0.state)
            }
        }
    }
}

extension ShareStateResponse {
    /// Creates the response with the given outcomes.
    public init(_ outcomes: [ShareStateOutcome]) {
        let topics: [Topic] = outcomes.grouped(by: \.topicID) {
            var entry = Topic.Partition($0.state)
            entry.partition = $0.partition
            entry.errorCode = $0.code
            entry.errorMessage = $0.message
            return entry
        }
        self.init(results: topics)
    }

    /// One outcome for each partition.
    public var outcomes: [ShareStateOutcome] {
        results.flatMap { topic in topic.partitions.map { ShareStateOutcome(topic.topicID, $0) } }
    }
}

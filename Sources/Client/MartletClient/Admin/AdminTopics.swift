public import ClientCore
import KafkaProtocol
public import KafkaWire

/// A topic to create.
public struct NewTopic: Sendable {
    public var name: String
    /// The number of partitions; `nil` uses the broker's default, as it does for
    /// `replicationFactor`.
    public var partitions: Int32?
    public var replicationFactor: Int16?
    /// The replicas of each partition, leader first. If not empty, it overrides `partitions` and
    /// `replicationFactor`.
    public var assignments: [Int32: [BrokerID]]
    public var configs: [String: String]

    public init(
        _ name: String, partitions: Int32? = nil, replicationFactor: Int16? = nil,
        assignments: [Int32: [BrokerID]] = [:], configs: [String: String] = [:]
    ) {
        self.name = name
        self.partitions = partitions
        self.replicationFactor = replicationFactor
        self.assignments = assignments
        self.configs = configs
    }
}

/// The metadata of a newly created topic.
public struct CreatedTopic: Sendable, Hashable {
    /// The topic id; zero for brokers before 2.8. Brokers before 2.4 also report the partition
    /// count and the replication factor as -1.
    public var id: KafkaUUID
    public var partitions: Int32
    public var replicationFactor: Int16
}

/// A topic as returned by `listTopics`.
public struct TopicListing: Sendable, Hashable {
    public var name: String
    public var id: KafkaUUID
    public var isInternal: Bool
}

/// A topic and its partitions.
public struct TopicDescription: Sendable, Hashable {
    public struct Partition: Sendable, Hashable {
        public var partition: Int32
        /// `nil` if the partition has no leader.
        public var leader: BrokerID?
        public var leaderEpoch: LeaderEpoch
        public var replicas: [BrokerID]
        public var inSyncReplicas: [BrokerID]
        public var offlineReplicas: [BrokerID]
        /// The replicas that can become leader without data loss when the ISR is empty (KIP-966);
        /// `nil` if they were not requested or the broker does not report them.
        public var eligibleLeaders: [BrokerID]?
        /// The last known eligible replicas, when none is eligible any more; `nil` as for
        /// `eligibleLeaders`.
        public var lastKnownEligibleLeaders: [BrokerID]?
    }
    public var name: String
    public var id: KafkaUUID
    public var isInternal: Bool
    /// The partitions, sorted by index.
    public var partitions: [Partition]
}

extension Admin {
    /// Creates a topic.
    ///
    /// - Throws: `broker` with an error such as `topicAlreadyExists`; `timedOut`.
    @discardableResult
    public func createTopic(
        _ name: String, partitions: Int32? = nil, replicationFactor: Int16? = nil,
        configs: [String: String] = [:]
    ) async throws(ClientError) -> CreatedTopic {
        let topic = NewTopic(
            name, partitions: partitions, replicationFactor: replicationFactor, configs: configs)
        return try await createTopics([topic]).one(name)
    }

    /// Creates topics or, with `validateOnly`, only validates the request.
    public func createTopics(
        _ topics: [NewTopic], validateOnly: Bool = false
    ) async throws(ClientError) -> [String: Result<CreatedTopic, ClientError>] {
        let request = CreateTopicsRequest(
            topics: topics.map { topic in
                let isAssigned = !topic.assignments.isEmpty
                return .init(
                    name: topic.name, numPartitions: isAssigned ? -1 : topic.partitions ?? -1,
                    replicationFactor: isAssigned ? -1 : topic.replicationFactor ?? -1,
                    assignments: topic.assignments.sorted { $0.key < $1.key }.map {
                        .init(partitionIndex: $0, brokerIDs: $1.map(\.rawValue))
                    },
                    configs: topic.configs.sorted { $0.key < $1.key }.map {
                        .init(name: $0, value: $1)
                    })
            }, timeoutMs: timeoutMs, validateOnly: validateOnly)
        return try await call(.controller, request) { response throws(ClientError) in
            try Self.checkController(response.topics.map(\.errorCode))
            return Dictionary(
                results: response.topics.map { topic in
                    (
                        topic.name,
                        outcome(
                            topic.errorCode, topic.errorMessage,
                            CreatedTopic(
                                id: topic.topicID, partitions: topic.numPartitions,
                                replicationFactor: topic.replicationFactor))
                    )
                })
        }
    }

    /// Throws if a code is `NOT_CONTROLLER`, so that the controller is looked up again.
    static func checkController(_ codes: [Int16]) throws(ClientError) {
        if codes.contains(KafkaError.notController.code) {
            throw .broker(.notController, message: nil)
        }
    }

    /// Deletes topics with all their records.
    public func deleteTopics(
        _ names: [String]
    ) async throws(ClientError) -> [String: Result<Void, ClientError>] {
        let timeout = timeoutMs
        return try await call(
            .controller,
            { version in
                version >= 6
                    ? DeleteTopicsRequest(
                        topics: names.map { .init(name: $0) }, timeoutMs: timeout)
                    : DeleteTopicsRequest(topicNames: names, timeoutMs: timeout)
            }
        ) { response, _ throws(ClientError) in
            try Self.checkController(response.responses.map(\.errorCode))
            return Dictionary(
                results: response.responses.map {
                    ($0.name ?? "", outcome($0.errorCode, $0.errorMessage, ()))
                })
        }
    }

    /// Deletes a topic with all its records.
    ///
    /// - Throws: `broker` with an error such as `unknownTopicOrPartition`; `timedOut`.
    public func deleteTopic(_ name: String) async throws(ClientError) {
        try await deleteTopics([name]).one(name)
    }

    /// Adds partitions to topics.
    ///
    /// - Parameters:
    ///   - counts: the new total number of partitions, by topic.
    ///   - assignments: the replicas of each new partition, leader first. If omitted, the cluster
    ///     chooses them.
    public func createPartitions(
        _ counts: [String: Int32], assignments: [String: [[BrokerID]]] = [:],
        validateOnly: Bool = false
    ) async throws(ClientError) -> [String: Result<Void, ClientError>] {
        let request = CreatePartitionsRequest(
            topics: counts.sorted { $0.key < $1.key }.map { topic, count in
                let layouts = assignments[topic]?.map {
                    CreatePartitionsRequest.CreatePartitionsAssignment(
                        brokerIDs: $0.map(\.rawValue))
                }
                return .init(name: topic, count: count, assignments: layouts)
            }, timeoutMs: timeoutMs, validateOnly: validateOnly)
        return try await call(.controller, request) { response throws(ClientError) in
            try Self.checkController(response.results.map(\.errorCode))
            return Dictionary(
                results: response.results.map {
                    ($0.name, outcome($0.errorCode, $0.errorMessage, ()))
                })
        }
    }

    /// Lists all topics, sorted by name.
    public func listTopics(
        includingInternal: Bool = false
    ) async throws(ClientError) -> [TopicListing] {
        let topics = try await metadata(nil).topics
        return topics.filter { $0.errorCode == 0 && (includingInternal || !$0.isInternal) }.map {
            TopicListing(name: $0.name ?? "", id: $0.topicID, isInternal: $0.isInternal)
        }.sorted { $0.name < $1.name }
    }

    /// Describes topics, with their partitions, leaders and replicas.
    ///
    /// - Parameter names: `nil` for all topics.
    public func describeTopics(
        _ names: [String]? = nil
    ) async throws(ClientError) -> [String: Result<TopicDescription, ClientError>] {
        var topics: [MetadataResponse.MetadataResponseTopic] = []
        if let names, names.count > Self.maxBatchItems {
            for batch in names.batches(of: Self.maxBatchItems) {
                topics += try await metadata(batch).topics
            }
        } else {
            topics = try await metadata(names).topics
        }
        return Dictionary(
            results: topics.map {
                ($0.name ?? "", outcome($0.errorCode, nil, Self.description($0)))
            })
    }

    /// Returns whether an ACL denies this principal writing to a topic. Returns `false` if the
    /// topic does not exist, or the broker does not report permissions (KIP-430).
    package func isWriteDenied(to topic: String) async throws(ClientError) -> Bool {
        let response = try await call(
            .any,
            { version in
                var request = MetadataRequest(topics: [.init(name: topic)])
                if version >= 4 { request.allowAutoTopicCreation = false }
                if version >= 8 { request.includeTopicAuthorizedOperations = true }
                return request
            }
        ) { response, _ throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return response
        }
        guard let found = response.topics.first else { return false }
        if KafkaError(code: found.errorCode) == .topicAuthorizationFailed { return true }
        let writeBit: Int32 = 1 << 4
        let operations = found.topicAuthorizedOperations
        return found.errorCode == 0 && operations != .min && operations & writeBit == 0
    }

    static func description(
        _ topic: MetadataResponse.MetadataResponseTopic
    ) -> TopicDescription {
        func ids(_ numbers: [Int32]) -> [BrokerID] { numbers.map { BrokerID($0) } }
        return TopicDescription(
            name: topic.name ?? "", id: topic.topicID, isInternal: topic.isInternal,
            partitions: topic.partitions.map {
                .init(
                    partition: $0.partitionIndex,
                    leader: $0.leaderID < 0 ? nil : BrokerID($0.leaderID),
                    leaderEpoch: LeaderEpoch($0.leaderEpoch), replicas: ids($0.replicaNodes),
                    inSyncReplicas: ids($0.isrNodes), offlineReplicas: ids($0.offlineReplicas))
            }.sorted { $0.partition < $1.partition })
    }

    /// Requests the metadata of `topics`, or of all topics if it is `nil`, without auto-creating
    /// any.
    func metadata(
        _ topics: [String]?, from target: AdminTarget = .any
    ) async throws(ClientError) -> MetadataResponse {
        try await call(
            target,
            { version in
                var request = MetadataRequest(topics: topics.map { $0.map { .init(name: $0) } })
                if version >= 4 { request.allowAutoTopicCreation = false }
                return request
            }
        ) { response, _ throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return response
        }
    }
}

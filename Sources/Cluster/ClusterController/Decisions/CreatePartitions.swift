import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension Controller {
    /// Handles CreatePartitions, which adds partitions to existing topics.
    ///
    /// Errors: TOPIC_AUTHORIZATION_FAILED, INVALID_REQUEST (a duplicate topic),
    /// UNKNOWN_TOPIC_OR_PARTITION, INVALID_PARTITIONS (no increase), INVALID_REPLICA_ASSIGNMENT,
    /// INVALID_REPLICATION_FACTOR, and POLICY_VIOLATION for a topic that would bring the request to
    /// more than `maxRecordsPerRequest` new partitions.
    public func createPartitions(
        _ request: CreatePartitionsRequest,
        context: DecisionContext = .node,
        using generator: inout some RandomNumberGenerator
    ) -> Decision<CreatePartitionsResponse> {
        var decision = Decision(CreatePartitionsResponse())
        let duplicates = Self.duplicates(request.topics.map(\.name))
        for name in duplicates {
            decision.response.results.append(
                Self.result(name, DecisionFailure(.invalidRequest, "Duplicate topic name.")))
        }
        let repeated = UTF8Set(duplicates)
        let placer = ReplicaPlacer(image.usableBrokers)
        for topic in request.topics where !repeated.contains(topic.name) {
            do throws(DecisionFailure) {
                guard context.allows(.alter, .topic, topic.name, true) else {
                    throw DecisionFailure(.topicAuthorizationFailed)
                }
                if image.isLinked(topic.name) {
                    throw DecisionFailure(
                        .policyViolation,
                        "A link copies topic \(topic.name). Add the partitions at its source.")
                }
                let added = try addPartitions(
                    topic, limit: Self.maxRecordsPerRequest - decision.records.count, placer,
                    using: &generator)
                try context.mutate(added.count)
                decision.records += added
                decision.response.results.append(Self.result(topic.name, nil))
            } catch {
                decision.response.results.append(Self.result(topic.name, error))
            }
        }
        if request.validateOnly { decision.records = [] }
        decision.response.throttleTimeMs = context.mutations?.pauseMs ?? 0
        return decision
    }

    /// Returns the records that give a linked topic `count` partitions.
    func addPartitions(
        to topic: TopicImage, upTo count: Int32, using generator: inout some RandomNumberGenerator
    ) throws(DecisionFailure) -> [MetadataRecord] {
        try addPartitions(
            .init(name: topic.name, count: count, assignments: nil),
            limit: Self.maxRecordsPerRequest, ReplicaPlacer(image.usableBrokers), using: &generator)
    }

    private static func result(
        _ name: String, _ failure: DecisionFailure?
    ) -> CreatePartitionsResponse.CreatePartitionsTopicResult {
        var result = CreatePartitionsResponse.CreatePartitionsTopicResult()
        result.name = name
        if let failure {
            result.errorCode = failure.error.rawValue
            result.errorMessage = failure.message ?? failure.error.message
        }
        return result
    }

    private func addPartitions(
        _ request: CreatePartitionsRequest.CreatePartitionsTopic, limit: Int,
        _ placer: ReplicaPlacer, using generator: inout some RandomNumberGenerator
    ) throws(DecisionFailure) -> [MetadataRecord] {
        guard let topic = image.topics[request.name] else {
            throw .init(.unknownTopicOrPartition)
        }
        let additional = try additionalPartitions(request, of: topic)
        guard additional <= limit else {
            throw .init(.policyViolation, "Excessively large number of partitions per request.")
        }
        // Unlike in Kafka, the replicas that a reassignment is removing do not count.
        guard let replicas = topic.partitions.first?.targetReplicas.count else {
            throw .init(
                .unknownServerError,
                "Invalid state: topic \(topic.name) appears to have no partitions.")
        }
        let first = Int32(topic.partitions.count)
        let partitions: [PartitionImage]
        if let assignments = request.assignments {
            partitions = try assigned(
                assignments.map(\.brokerIDs), from: first, replicationFactor: replicas)
        } else {
            partitions = try place(
                from: first, count: additional, replicas: replicas, placer, using: &generator)
        }
        let options = image.recordOptions
        return partitions.map { .partitionRecord($0.record(of: topic.id, options: options)) }
    }

    private func additionalPartitions(
        _ request: CreatePartitionsRequest.CreatePartitionsTopic, of topic: TopicImage
    ) throws(DecisionFailure) -> Int {
        let existing = topic.partitions.count
        let requested = Int(request.count)
        if requested == existing {
            throw .init(.invalidPartitions, "Topic already has \(existing) partition(s).")
        }
        if requested < existing {
            throw .init(
                .invalidPartitions,
                "The topic \(topic.name) currently has \(existing) partition(s); \(requested) "
                    + "would not be an increase.")
        }
        let additional = requested - existing
        if let given = request.assignments?.count, given != additional {
            throw .init(
                .invalidReplicaAssignment,
                "Attempted to add \(additional) additional partition(s), but only \(given) "
                    + "assignment(s) were specified.")
        }
        return additional
    }

    private func assigned(
        _ assignments: [[Int32]], from first: Int32, replicationFactor: Int
    ) throws(DecisionFailure) -> [PartitionImage] {
        var partitions: [PartitionImage] = []
        for brokers in assignments {
            let id = first + Int32(partitions.count)
            try validateAssignment(brokers, replicationFactor: replicationFactor)
            guard let partition = newPartition(id, on: brokers) else {
                throw Self.noActiveReplica(id)
            }
            partitions.append(partition)
        }
        return partitions
    }
}

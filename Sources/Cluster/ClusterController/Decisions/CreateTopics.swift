import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension Controller {
    /// The maximum number of partitions in one CreateTopics request.
    static let maxPartitionsPerRequest = 10_000

    /// Handles CreateTopics. Each topic is created or rejected atomically and independently.
    ///
    /// Errors: TOPIC_AUTHORIZATION_FAILED, INVALID_REQUEST (a duplicate name, the metadata topic,
    /// or both an assignment and counts), INVALID_TOPIC_EXCEPTION (illegal characters or a name
    /// collision), TOPIC_ALREADY_EXISTS, INVALID_PARTITIONS, INVALID_REPLICATION_FACTOR,
    /// INVALID_REPLICA_ASSIGNMENT, INVALID_CONFIG, CLUSTER_AUTHORIZATION_FAILED for a read-only
    /// topic, and POLICY_VIOLATION for all topics if the request has too many partitions.
    public func createTopics(
        _ request: CreateTopicsRequest, context: DecisionContext,
        using generator: inout some RandomNumberGenerator
    ) -> Decision<CreateTopicsResponse> {
        var decision = Decision(CreateTopicsResponse())
        let tooMany = requestsTooManyPartitions(request)
        let duplicates = Self.duplicates(request.topics.map(\.name))
        let mayCreateAll = context.allows(.create, .cluster, ACLResource.clusterName, false)
        let repeated = UTF8Set(duplicates)
        let defaults = CreationDefaults(
            placer: ReplicaPlacer(image.usableBrokers), configs: effectiveConfigs(ofNew: .init()))
        for topic in request.topics where !repeated.contains(topic.name) {
            do throws(DecisionFailure) {
                if topic.name != TopicName.clusterMetadata, !mayCreateAll,
                    !context.allows(.create, .topic, topic.name, true)
                {
                    throw DecisionFailure(.topicAuthorizationFailed, "Authorization failed.")
                }
                try authorizeSource(of: topic, context)
                try authorizeTable(
                    changedKeys: topic.configs.map(\.name), ofTopic: topic.name, context.allows)
                if let tooMany { throw tooMany }
                var topic = topic
                let restored = try takeRestore(
                    from: &topic, isOnlyTopic: request.topics.count == 1, context)
                let created = try create(
                    withDefaultTiering(topic), defaults, restored, context: context,
                    using: &generator)
                decision.records += created.records
                decision.response.topics.append(created.result)
            } catch {
                decision.response.topics.append(Self.refused(topic.name, error))
            }
        }
        for name in duplicates {
            decision.response.topics.append(
                Self.refused(name, DecisionFailure(.invalidRequest, "Duplicate topic name.")))
        }
        if request.validateOnly { decision.records = [] }
        decision.response.throttleTimeMs = context.mutations?.pauseMs ?? 0
        return decision
    }

    /// Returns each name that occurs more than once in `names`, in order of first appearance.
    static func duplicates(_ names: [String]) -> [String] {
        var counts: UTF8Dictionary<Int> = [:]
        for name in names { counts[name, default: 0] += 1 }
        var found: [String] = []
        for name in names where (counts[name] ?? 0) > 1 {
            found.append(name)
            counts[name] = 0
        }
        return found
    }

    private static func refused(
        _ name: String, _ failure: DecisionFailure
    ) -> CreateTopicsResponse.CreatableTopicResult {
        var result = CreateTopicsResponse.CreatableTopicResult()
        result.name = name
        result.errorCode = failure.error.rawValue
        result.errorMessage = failure.message ?? failure.error.message
        return result
    }

    /// Returns the number of partitions that a topic would have.
    func partitionCount(of topic: CreateTopicsRequest.CreatableTopic) -> Int {
        guard topic.assignments.isEmpty else { return topic.assignments.count }
        return Int(
            topic.numPartitions == -1 ? settings.defaultPartitions : max(topic.numPartitions, 0))
    }

    /// Returns the error for all topics of a request that exceeds `maxPartitionsPerRequest`.
    func requestsTooManyPartitions(_ request: CreateTopicsRequest) -> DecisionFailure? {
        let total = request.topics.reduce(0) { $0 + partitionCount(of: $1) }
        if total <= Self.maxPartitionsPerRequest { return nil }
        return DecisionFailure(
            .policyViolation, "Excessively large number of partitions per request.")
    }
}

extension Controller {
    /// The values that all topics of a request share.
    private struct CreationDefaults {
        let placer: ReplicaPlacer
        /// The effective configs of a topic without overrides.
        let configs: [CreateTopicsResponse.CreatableTopicConfigs]
    }

    private func create(
        _ topic: CreateTopicsRequest.CreatableTopic, _ defaults: CreationDefaults,
        _ restored: RestoredTopic?, context: DecisionContext,
        using generator: inout some RandomNumberGenerator
    ) throws(DecisionFailure) -> (
        records: [MetadataRecord], result: CreateTopicsResponse.CreatableTopicResult
    ) {
        try validateNewName(topic.name)
        let configs = try creationConfigs(of: topic)
        let partitions =
            topic.assignments.isEmpty
            ? try placedPartitions(of: topic, defaults.placer, using: &generator)
            : try assignedPartitions(of: topic)
        try context.mutate(partitions.count)
        let id = restored?.id ?? KafkaUUID.random(using: &generator)
        var records = [MetadataRecord.topicRecord(TopicRecord(name: topic.name, topicID: id))]
        records += configs.map { .configRecord($0) }
        let options = image.recordOptions
        records += partitions.map { partition in
            let record = partition.record(of: id, options: options)
            return .partitionRecord(restored?.adapt(record) ?? record)
        }
        var result = CreateTopicsResponse.CreatableTopicResult()
        result.name = topic.name
        result.topicID = id
        result.errorMessage = nil
        if context.allows(.describeConfigs, .topic, topic.name, false) {
            result.numPartitions = Int32(partitions.count)
            result.replicationFactor = Int16(partitions[0].replicas.count)
            result.configs =
                topic.configs.isEmpty ? defaults.configs : effectiveConfigs(ofNew: topic)
        } else {
            result.topicConfigErrorCode = KafkaError.topicAuthorizationFailed.rawValue
        }
        return (records, result)
    }

    private func validateNewName(_ name: String) throws(DecisionFailure) {
        if name == TopicName.clusterMetadata {
            throw .init(
                .invalidRequest,
                "Creation of internal topic \(TopicName.clusterMetadata) is prohibited.")
        }
        if let flaw = TopicName.flaw(of: name) { throw .init(.invalidTopicException, flaw) }
        if image.topics.id(of: name) != nil {
            throw .init(.topicAlreadyExists, "Topic '\(name)' already exists.")
        }
        if let other = image.topics.collision(with: name) {
            throw .init(
                .invalidTopicException,
                "Topic '\(name)' collides with existing topic: \(other)")
        }
    }

    /// Returns the partitions of a topic with a manual replica assignment.
    private func assignedPartitions(
        of topic: CreateTopicsRequest.CreatableTopic
    ) throws(DecisionFailure) -> [PartitionImage] {
        for (value, name) in [
            (Int32(topic.replicationFactor), "replication factor"),
            (topic.numPartitions, "numPartitions"),
        ] where value != -1 {
            throw .init(
                .invalidRequest,
                "A manual partition assignment was specified, but \(name) was not set to -1.")
        }
        var partitions: [Int32: PartitionImage] = [:]
        var replicationFactor: Int?
        for assignment in topic.assignments {
            let index = assignment.partitionIndex
            if partitions[index] != nil {
                throw .init(
                    .invalidReplicaAssignment,
                    "Found multiple manual partition assignments for partition \(index)")
            }
            try validateAssignment(
                assignment.brokerIDs, replicationFactor: replicationFactor)
            replicationFactor = assignment.brokerIDs.count
            guard let partition = newPartition(index, on: assignment.brokerIDs) else {
                throw Self.noActiveReplica(index)
            }
            partitions[index] = partition
        }
        let sorted = partitions.values.sorted { $0.id < $1.id }
        guard sorted.enumerated().allSatisfy({ $0.offset == Int($0.element.id) }) else {
            throw .init(
                .invalidReplicaAssignment,
                "partitions should be a consecutive 0-based integer sequence")
        }
        return sorted
    }

    static func noActiveReplica(_ partition: Int32) -> DecisionFailure {
        DecisionFailure(
            .invalidReplicaAssignment,
            "All brokers specified in the manual partition assignment for partition \(partition) "
                + "are fenced or in controlled shutdown.")
    }

    /// Returns the partitions of a topic with rack-aware placement, using the requested or default
    /// partition count and replication factor.
    private func placedPartitions(
        of topic: CreateTopicsRequest.CreatableTopic, _ placer: ReplicaPlacer,
        using generator: inout some RandomNumberGenerator
    ) throws(DecisionFailure) -> [PartitionImage] {
        if topic.replicationFactor < -1 || topic.replicationFactor == 0 {
            throw .init(
                .invalidReplicationFactor,
                "Replication factor must be larger than 0, or -1 to use the default value.")
        }
        if topic.numPartitions < -1 || topic.numPartitions == 0 {
            throw .init(
                .invalidPartitions,
                "Number of partitions was set to an invalid non-positive value.")
        }
        let count = topic.numPartitions == -1 ? settings.defaultPartitions : topic.numPartitions
        let factor =
            topic.replicationFactor == -1
            ? settings.defaultReplicationFactor : topic.replicationFactor
        do throws(DecisionFailure) {
            return try place(
                from: 0, count: Int(count), replicas: Int(factor), placer, using: &generator)
        } catch {
            throw .init(
                error.error,
                "Unable to replicate the partition \(factor) time(s): \(error.message ?? "")")
        }
    }

    /// Returns new partitions numbered from `first`, with rack-aware placement.
    ///
    /// - Throws: INVALID_REPLICATION_FACTOR.
    func place(
        from first: Int32, count: Int, replicas: Int, _ placer: ReplicaPlacer,
        using generator: inout some RandomNumberGenerator
    ) throws(DecisionFailure) -> [PartitionImage] {
        var placer = preferringStayingBrokers(placer, replicas: replicas).randomized(
            using: &generator)
        let placed = try placer.place(partitions: count, replicas: replicas, using: &generator)
        var partitions: [PartitionImage] = []
        partitions.reserveCapacity(count)
        for brokers in placed {
            let id = first + Int32(partitions.count)
            guard let partition = newPartition(id, on: brokers) else {
                throw .init(
                    .invalidReplicationFactor,
                    "All brokers are currently fenced or in controlled shutdown.")
            }
            partitions.append(partition)
        }
        return partitions
    }
}

import ClientCore
import KafkaText
import KafkaWire
import MartletClient
import RESTCore

/// The v3 endpoints for topics, partitions and replicas.
extension RESTService {
    /// Returns all topics that the user may see, sorted by name.
    func topics(_ admin: Admin) async throws -> [TopicDescription] {
        // Skip topics that were deleted during the request.
        try await admin.describeTopics().values.compactMap { result in
            if case .success(let topic) = result { topic } else { nil }
        }.sorted { $0.name < $1.name }
    }

    /// Describes a topic. Throws UNKNOWN_TOPIC_OR_PARTITION (HTTP 404) if it does not exist.
    func describe(_ name: String, _ admin: Admin) async throws -> TopicDescription {
        guard let topic = try await admin.describeTopics([name])[name]?.get() else {
            throw ClientError.broker(.unknownTopicOrPartition, message: nil)
        }
        return topic
    }

    func topic(_ operation: TopicOperation, _ call: Call) async throws -> RESTResponse {
        let resources = try await resources(call)
        let admin = try call.admin()
        let name = call.request.name("topic_name")
        switch operation {
        case .list:
            let topics = try await topics(admin).map { $0.reply(resources) }
            return RESTResponse(resources.list("KafkaTopic", ["topics"], topics))
        case .create: return try await create(call.request.body, resources, admin)
        case .describe: return RESTResponse(try await describe(name, admin).reply(resources))
        case .update:
            let count = call.request.body.id("partitions_count") ?? 0
            try await admin.createPartitions([name: count])[name]?.get()
            return RESTResponse(
                try await describe(name, admin).reply(resources, partitions: Int(count)))
        case .delete:
            try await admin.deleteTopic(name)
            return .done
        case .partitions:
            let topic = try await describe(name, admin)
            return RESTResponse(
                resources.list(
                    "KafkaPartition", ["topics", name, "partitions"],
                    topic.partitions.map {
                        resources.partition($0.partition, of: name, leader: $0.leader?.rawValue)
                    }))
        case .reassignments, .reassignment:
            return try await reassignments(operation, call, resources, admin)
        case .partition, .offset, .replicas, .replica:
            let partition = try await describe(name, admin).partition(
                call.request.id("partition_id"))
            return try await self.partition(operation, partition, call, resources, admin)
        }
    }

    private func create(
        _ body: Fields, _ resources: Resources, _ admin: Admin
    ) async throws -> RESTResponse {
        var topic = NewTopic(body.text("topic_name") ?? "")
        topic.partitions = body.id("partitions_count")
        topic.replicationFactor = body.integer("replication_factor").flatMap { Int16(exactly: $0) }
        for (partition, brokers) in body.entries("replicas_assignments") {
            guard let number = Int32(partition), number >= 0 else {
                throw RESTError(
                    400,
                    "The keys of replicas_assignments must be partition numbers, got \(partition)")
            }
            topic.assignments[number] = (brokers.array ?? []).compactMap { $0.int64 }.map {
                BrokerID(Int32(truncatingIfNeeded: $0))
            }
        }
        for config in body.objects("configs") {
            guard let name = config.text("name"), let value = config.text("value") else { continue }
            topic.configs[name] = value
        }
        let validates = body.flag("validate_only") ?? false
        guard
            let created = try await admin.createTopics([topic], validateOnly: validates)[topic.name]
        else {
            throw RESTError(500, 50002, "Kafka error: the response has no result for the topic")
        }
        let createdTopic = try created.get()
        let given = topic.assignments
        return RESTResponse(
            resources.topic(
                topic.name, isInternal: false,
                replicationFactor: createdTopic.replicationFactor > 0
                    ? Int(createdTopic.replicationFactor)
                    : given.values.first?.count ?? Int(topic.replicationFactor ?? 1),
                partitionsCount: createdTopic.partitions > 0
                    ? Int(createdTopic.partitions)
                    : given.isEmpty ? Int(topic.partitions ?? 1) : given.count),
            status: validates ? 200 : 201)
    }

    private func partition(
        _ operation: TopicOperation, _ partition: TopicDescription.Partition, _ call: Call,
        _ resources: Resources, _ admin: Admin
    ) async throws -> RESTResponse {
        let name = call.request.name("topic_name")
        let number = partition.partition
        switch operation {
        case .offset:
            let (first, end) = try await ends(of: name, number, admin)
            return RESTResponse(resources.offsets(of: number, name, beginning: first, end: end))
        case .replicas:
            return RESTResponse(
                resources.list(
                    "KafkaReplica", ["topics", name, "partitions", "\(number)", "replicas"],
                    partition.replicas.map { partition.reply(resources, name, $0) }))
        case .replica:
            let broker = BrokerID(call.request.id("broker_id"))
            guard partition.replicas.contains(broker) else {
                let known = partition.replicas.map { "\($0)" }.joined(separator: ", ")
                throw RESTError(
                    404, "Replica \(broker) cannot be found. The partition's replicas are: \(known)"
                )
            }
            return RESTResponse(partition.reply(resources, name, broker))
        default:
            return RESTResponse(
                resources.partition(number, of: name, leader: partition.leader?.rawValue))
        }
    }

    /// Returns the start and end offsets of a partition.
    func ends(
        of topic: String, _ partition: Int32, _ admin: Admin
    ) async throws -> (Int64, Int64) {
        let id = TopicPartition(topic: topic, partition: partition)
        async let first = admin.listOffsets([id: .earliest])[id]
        async let end = admin.listOffsets([id: .latest])[id]
        return (
            try await first?.get().offset?.rawValue ?? 0, try await end?.get().offset?.rawValue ?? 0
        )
    }

    private func reassignments(
        _ operation: TopicOperation, _ call: Call, _ resources: Resources, _ admin: Admin
    ) async throws -> RESTResponse {
        let name = call.request.name("topic_name")
        var partitions: [TopicPartition]?
        if call.request.has("topic_name") {
            partitions = try await describe(name, admin).partitions.map {
                TopicPartition(topic: name, partition: $0.partition)
            }
        }
        let moves = try await admin.listPartitionReassignments(partitions)
        func reply(_ id: TopicPartition, _ move: OngoingReassignment) -> JSONValue {
            resources.reassignment(
                of: id.partition, id.topic, adding: move.adding.map(\.rawValue),
                removing: move.removing.map(\.rawValue))
        }
        guard operation == .reassignment else {
            let path = [
                "topics", partitions == nil ? "-" : name, "partitions", "-", "reassignment",
            ]
            return RESTResponse(
                resources.list(
                    "KafkaReassignment", path, moves.sorted { $0.key < $1.key }.map(reply)))
        }
        let number = call.request.id("partition_id")
        guard let move = moves.first(where: { $0.key.partition == number }) else {
            throw RESTError(
                404, "Partition \(number) of topic \(name) is not being reassigned")
        }
        return RESTResponse(reply(move.key, move.value))
    }
}

extension TopicDescription {
    fileprivate func reply(_ resources: Resources, partitions count: Int? = nil) -> JSONValue {
        resources.topic(
            name, isInternal: isInternal, replicationFactor: partitions.first?.replicas.count ?? 0,
            partitionsCount: count ?? partitions.count)
    }

    /// Returns a partition of the topic. Throws 404 with error code 40403 if it does not exist.
    fileprivate func partition(_ number: Int32) throws(RESTError) -> Partition {
        guard let partition = partitions.first(where: { $0.partition == number }) else {
            throw RESTError(
                404, 40403,
                "Topic \(name) has no partition \(number); its partitions are 0 to "
                    + "\(partitions.count - 1)")
        }
        return partition
    }
}

extension TopicDescription.Partition {
    func reply(_ resources: Resources, _ topic: String, _ broker: BrokerID) -> JSONValue {
        resources.replica(
            of: partition, topic, broker: broker.rawValue, isLeader: broker == leader,
            isInSync: inSyncReplicas.contains(broker))
    }
}

import ClientCore
import KafkaText
import KafkaWire
import MartletClient
import RESTCore

/// The v2 endpoints for topics and brokers.
extension RESTService {
    func proxy(_ operation: ProxyOperation, _ call: Call) async throws -> RESTResponse {
        let admin = try call.admin()
        let name = call.request.name("topic")
        switch operation {
        case .root: return RESTResponse(.object([:]))
        case .brokers:
            let brokers = try await admin.describeCluster().nodes
            return RESTResponse(
                .object(["brokers": .array(brokers.map { .integer($0.id.rawValue) })]))
        case .topics:
            let topics = try await admin.listTopics(includingInternal: true)
            return RESTResponse(.array(topics.map { .string($0.name) }))
        case .topic:
            let topic = try await known(name, admin)
            let owner = ConfigResource.topic(name)
            let configs = try await admin.describeConfigs([owner])[owner]?.get() ?? []
            return RESTResponse(
                .object([
                    "name": .string(name),
                    "configs": .object(
                        JSONObject(
                            configs.sorted { $0.name < $1.name }.map {
                                ($0.name, .stringOrNull(shown($0.value, of: $0.name)))
                            })), "partitions": .array(topic.partitions.map(\.proxyReply)),
                ]))
        case .partitions:
            return RESTResponse(.array(try await known(name, admin).partitions.map(\.proxyReply)))
        case .partition:
            return RESTResponse(
                try await known(name, call.request.id("partition"), admin).proxyReply)
        case .offsets:
            let partition = try await known(name, call.request.id("partition"), admin).partition
            let (first, end) = try await ends(of: name, partition, admin)
            return RESTResponse(
                .object(["beginning_offset": .integer(first), "end_offset": .integer(end)]))
        }
    }

    /// Describes a topic. Throws 404 with error code 40401 if it does not exist.
    func known(_ name: String, _ admin: Admin) async throws -> TopicDescription {
        do { return try await describe(name, admin) } catch let error as ClientError {
            guard error.indicatesMissingTopic else { throw error }
            throw RESTError.topicNotFound(name)
        }
    }

    /// Describes a partition. Throws 404, with error code 40401 for an unknown topic or 40402 for
    /// an unknown partition.
    private func known(
        _ name: String, _ number: Int32, _ admin: Admin
    ) async throws -> TopicDescription.Partition {
        let topic = try await known(name, admin)
        guard let partition = topic.partitions.first(where: { $0.partition == number }) else {
            throw RESTError.partitionNotFound(number, of: name)
        }
        return partition
    }
}

extension ClientError {
    /// Whether the topic does not exist or its name is invalid.
    var indicatesMissingTopic: Bool {
        kafkaError == .unknownTopicOrPartition || kafkaError == .invalidTopicException
    }
}

extension TopicDescription.Partition {
    fileprivate var proxyReply: JSONValue {
        .object([
            "partition": .integer(partition), "leader": .integer(leader?.rawValue ?? -1),
            "replicas": .array(
                replicas.map { broker in
                    .object([
                        "broker": .integer(broker.rawValue),
                        "leader": .boolean(broker == leader),
                        "in_sync": .boolean(inSyncReplicas.contains(broker)),
                    ])
                }),
        ])
    }
}

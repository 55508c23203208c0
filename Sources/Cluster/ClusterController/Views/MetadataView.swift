import KafkaProtocol
import KafkaText
import KafkaWire

extension ClusterView {
    /// Handles a Metadata request of any version.
    ///
    /// Missing topics get UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID or INVALID_TOPIC_EXCEPTION.
    /// The caller is responsible for creating them first (`topicsToCreate`) and for authorized
    /// operations, which are left unset.
    ///
    /// - Parameter mayDescribe: The authorization check. Denied topics are omitted from a request
    ///   for all topics. If requested explicitly, they get TOPIC_AUTHORIZATION_FAILED, which for a
    ///   name does not reveal whether the topic exists.
    /// - Parameter lingering: Brokers to list even though they are fenced.
    public func metadata(
        _ request: MetadataRequest, version: Int16, lingering: Set<Int32> = [],
        mayDescribe: (_ topic: String) -> Bool = { _ in true }
    ) -> MetadataResponse {
        var response = MetadataResponse()
        response.clusterID = clusterID
        response.controllerID = controllerID
        response.brokers = endpoints(lingering: lingering).map { broker, endpoint in
            .init(
                nodeID: broker.id, host: endpoint.host, port: Int32(endpoint.port),
                rack: broker.rack)
        }
        guard let requested = Self.requestedTopics(request, version: version) else {
            response.topics = image.topics.names.filter(mayDescribe).compactMap { name in
                image.topics[name].map { describe($0, version: version) }
            }
            return response
        }
        let usesIDs = requested.contains { $0.topicID != .zero }
        if version < 12, usesIDs || requested.contains(where: { $0.name == nil }) {
            // Topic ids require version 12. Versions 10 and 11 have the field, but no server
            // supported it.
            response.topics = requested.map {
                .init(errorCode: KafkaError.invalidRequest.rawValue, name: $0.name ?? "")
            }
            return response
        }
        if usesIDs {
            response.topics = topicsByID(requested, version: version, mayDescribe: mayDescribe)
        } else {
            response.topics = topicsByName(requested, version: version, mayDescribe: mayDescribe)
        }
        return response
    }

    /// Returns the requested topics, or `nil` for all topics, which version 0 encodes as an empty
    /// list.
    private static func requestedTopics(
        _ request: MetadataRequest, version: Int16
    ) -> [MetadataRequest.MetadataRequestTopic]? {
        guard let topics = request.topics else { return nil }
        return version == 0 && topics.isEmpty ? nil : topics
    }

    /// Returns the sorted, valid names of the requested topics that do not exist, if the request
    /// allows auto-creation.
    public func topicsToCreate(for request: MetadataRequest) -> [String] {
        guard request.allowAutoTopicCreation, let topics = request.topics else { return [] }
        let names = UTF8Set(topics.filter { $0.topicID == .zero }.compactMap(\.name))
        return names.filter { image.topics.id(of: $0) == nil && TopicName.flaw(of: $0) == nil }
            .sorted()
    }

    private func topicsByID(
        _ requested: [MetadataRequest.MetadataRequestTopic], version: Int16,
        mayDescribe: (String) -> Bool
    ) -> [MetadataResponse.MetadataResponseTopic] {
        var seen: Set<KafkaUUID> = [.zero]
        return requested.filter { seen.insert($0.topicID).inserted }.map { topic in
            guard let found = image.topics[topic.topicID] else {
                return .init(
                    errorCode: KafkaError.unknownTopicID.rawValue, name: nil,
                    topicID: topic.topicID)
            }
            if mayDescribe(found.name) { return describe(found, version: version) }
            return .init(
                errorCode: KafkaError.topicAuthorizationFailed.rawValue, name: nil,
                topicID: topic.topicID)
        }
    }

    private func topicsByName(
        _ requested: [MetadataRequest.MetadataRequestTopic], version: Int16,
        mayDescribe: (String) -> Bool
    ) -> [MetadataResponse.MetadataResponseTopic] {
        var seen: UTF8Set = []
        return requested.compactMap(\.name).filter { seen.insert($0).inserted }.map { name in
            if !mayDescribe(name) {
                return .init(
                    errorCode: KafkaError.topicAuthorizationFailed.rawValue, name: name)
            }
            if let topic = image.topics[name] { return describe(topic, version: version) }
            let error: KafkaError =
                TopicName.flaw(of: name) == nil
                ? .unknownTopicOrPartition : .invalidTopicException
            return .init(
                errorCode: error.rawValue, name: name,
                isInternal: TopicName.isInternal(name))
        }
    }
}

extension ClusterView {
    private func describe(
        _ topic: TopicImage, version: Int16
    ) -> MetadataResponse.MetadataResponseTopic {
        .init(
            name: topic.name, topicID: topic.id,
            isInternal: TopicName.isInternal(topic.name),
            partitions: topic.partitions.map { describe($0, version: version) })
    }

    private func describe(
        _ partition: PartitionImage, version: Int16
    ) -> MetadataResponse.MetadataResponsePartition {
        var result = MetadataResponse.MetadataResponsePartition()
        result.partitionIndex = partition.id
        result.leaderEpoch = partition.leaderEpoch
        // Metadata version 0 omits unavailable brokers from the replicas and the ISR, and reports
        // that with REPLICA_NOT_AVAILABLE.
        result.replicaNodes =
            version == 0 ? partition.replicas.filter(isAvailable) : partition.replicas
        result.isrNodes = version == 0 ? partition.isr.filter(isAvailable) : partition.isr
        result.offlineReplicas = offlineReplicas(of: partition)
        if hasListener(partition.leader) {
            result.leaderID = partition.leader
            if result.replicaNodes.count < partition.replicas.count
                || result.isrNodes.count < partition.isr.count
            {
                result.errorCode = KafkaError.replicaNotAvailable.rawValue
            }
        } else {
            result.leaderID = PartitionImage.noLeader
            let lacksListener = version >= 6 && image.brokers[partition.leader] != nil
            let error: KafkaError = lacksListener ? .listenerNotFound : .leaderNotAvailable
            result.errorCode = error.rawValue
        }
        return result
    }
}

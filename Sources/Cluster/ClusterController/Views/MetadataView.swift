import KafkaProtocol
import KafkaText
import KafkaWire

/// A Metadata response before its brokers and partitions are added (`EncodedMetadataResponse`).
public struct MetadataOutline: Sendable {
    /// The response's other fields. The caller may change its topics, but not add or remove any.
    public var fields = MetadataResponse()
    /// The image of each topic in `fields`; `nil` for a topic that has only an error.
    private(set) var topics: [TopicImage?] = []

    fileprivate mutating func add(_ topic: TopicImage) {
        fields.topics.append(
            .init(name: topic.name, topicID: topic.id, isInternal: TopicName.isInternal(topic.name))
        )
        topics.append(topic)
    }

    fileprivate mutating func add(
        _ error: KafkaError, name: String?, id: KafkaUUID = .zero, isInternal: Bool = false
    ) {
        fields.topics.append(
            .init(errorCode: error.rawValue, name: name, topicID: id, isInternal: isInternal))
        topics.append(nil)
    }
}

extension ClusterView {
    /// Selects the topics for a Metadata request of any version.
    ///
    /// Missing topics get UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID or INVALID_TOPIC_EXCEPTION.
    /// The caller is responsible for creating them first (`topicsToCreate`) and for authorized
    /// operations, which are left unset.
    ///
    /// - Parameter mayDescribe: The authorization check. Denied topics are omitted from a request
    ///   for all topics. If requested explicitly, they get TOPIC_AUTHORIZATION_FAILED, which for a
    ///   name does not reveal whether the topic exists.
    public func outline(
        of request: MetadataRequest, version: Int16, mayDescribe: (_ topic: String) -> Bool
    ) -> MetadataOutline {
        var outline = MetadataOutline()
        outline.fields.clusterID = clusterID
        outline.fields.controllerID = controllerID
        guard let requested = Self.requestedTopics(request, version: version) else {
            for topic in image.topics.sorted where mayDescribe(topic.name) { outline.add(topic) }
            return outline
        }
        let usesIDs = requested.contains { $0.topicID != .zero }
        if version < 12, usesIDs || requested.contains(where: { $0.name == nil }) {
            // Topic ids require version 12. Versions 10 and 11 have the field, but no server
            // supported it.
            for topic in requested { outline.add(.invalidRequest, name: topic.name ?? "") }
        } else if usesIDs {
            add(ids: requested.map(\.topicID), to: &outline, mayDescribe: mayDescribe)
        } else {
            add(names: requested.compactMap(\.name), to: &outline, mayDescribe: mayDescribe)
        }
        return outline
    }

    /// Returns the requested topics, or `nil` for all topics, which version 0 encodes as an empty
    /// list.
    private static func requestedTopics(
        _ request: MetadataRequest, version: Int16
    ) -> [MetadataRequest.MetadataRequestTopic]? {
        guard let topics = request.topics else { return nil }
        return version == 0 && topics.isEmpty ? nil : topics
    }

    /// Returns whether the response has more than `maxTopics` topics or `maxPartitions` partitions,
    /// counting those that are denied or repeated.
    public func exceeds(
        maxTopics: Int, maxPartitions: Int, _ request: MetadataRequest, version: Int16
    ) -> Bool {
        guard let requested = Self.requestedTopics(request, version: version) else {
            return image.topics.count > maxTopics || image.topics.partitionCount > maxPartitions
        }
        if requested.count > maxTopics { return true }
        guard image.topics.partitionCount > maxPartitions else { return false }
        var partitions = 0
        for topic in requested {
            let found =
                topic.topicID == .zero
                ? image.topics[topic.name ?? ""] : image.topics[topic.topicID]
            partitions += found?.partitions.count ?? 0
        }
        return partitions > maxPartitions
    }

    /// Returns the sorted, valid names of the requested topics that do not exist, if the request
    /// allows auto-creation.
    public func topicsToCreate(for request: MetadataRequest) -> [String] {
        guard request.allowAutoTopicCreation, let topics = request.topics else { return [] }
        let missing = topics.filter { $0.topicID == .zero }.compactMap(\.name).filter {
            image.topics.id(of: $0) == nil && TopicName.flaw(of: $0) == nil
        }
        return UTF8Set(missing).sorted()
    }

    private func add(
        ids: [KafkaUUID], to outline: inout MetadataOutline, mayDescribe: (String) -> Bool
    ) {
        var seen: Set<KafkaUUID> = [.zero]
        for id in ids where seen.insert(id).inserted {
            guard let topic = image.topics[id] else {
                outline.add(.unknownTopicID, name: nil, id: id)
                continue
            }
            if mayDescribe(topic.name) {
                outline.add(topic)
            } else {
                outline.add(.topicAuthorizationFailed, name: nil, id: id)
            }
        }
    }

    private func add(
        names: [String], to outline: inout MetadataOutline, mayDescribe: (String) -> Bool
    ) {
        var seen: UTF8Set = []
        for name in names where seen.insert(name).inserted {
            if !mayDescribe(name) {
                outline.add(.topicAuthorizationFailed, name: name)
            } else if let topic = image.topics[name] {
                outline.add(topic)
            } else {
                let isValid = TopicName.flaw(of: name) == nil
                outline.add(
                    isValid ? .unknownTopicOrPartition : .invalidTopicException, name: name,
                    isInternal: TopicName.isInternal(name))
            }
        }
    }
}

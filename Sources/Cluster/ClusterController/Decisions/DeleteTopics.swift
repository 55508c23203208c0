import KafkaProtocol
import KafkaSecurity
import KafkaText
import KafkaWire

extension Controller {
    /// Handles DeleteTopics, with topics given by name or, from version 6, by id.
    ///
    /// Errors: INVALID_REQUEST (neither name nor id, both, or a duplicate topic),
    /// UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID. The caller checks `delete.topic.enable`.
    ///
    /// A principal that may not delete a topic gets TOPIC_AUTHORIZATION_FAILED. If it may not
    /// describe the topic either, the response reveals neither the name for an id nor whether a
    /// name exists.
    public func deleteTopics(
        _ request: DeleteTopicsRequest,
        context: DecisionContext = .node
    ) -> Decision<DeleteTopicsResponse> {
        var decision = Decision(DeleteTopicsResponse())
        var requested = request.topics
        for name in request.topicNames {
            var topic = DeleteTopicsRequest.DeleteTopicState()
            topic.name = name
            requested.append(topic)
        }
        // A topic that is listed twice, by name or by id, is not deleted.
        var uses: [KafkaUUID: Int] = [:]
        var repeats: UTF8Dictionary<Int> = [:]
        let keys = requested.map { "\($0.topicID)" + ($0.name.map { "/" + $0 } ?? "") }
        for (topic, key) in zip(requested, keys) {
            repeats[key, default: 0] += 1
            if let id = resolvedID(of: topic) { uses[id, default: 0] += 1 }
        }
        let mayDeleteAll = context.allows(.delete, .cluster, ACLResource.clusterName, false)
        func may(_ operation: ACLOperation, _ topic: String, _ isAsked: Bool) -> Bool {
            mayDeleteAll || context.allows(operation, .topic, topic, isAsked)
        }
        var answered: UTF8Set = []
        for (topic, key) in zip(requested, keys) {
            // Skip an entry that repeats an earlier name and id: duplicates share one result.
            let isNew = answered.insert(key).inserted
            if !isNew, topic.name != nil || topic.topicID != .zero { continue }
            let repeated = repeats[key] ?? 0
            do throws(DecisionFailure) {
                let found = try topicToDelete(
                    topic, repeated: repeated, uses: uses, may)
                try context.mutate(found.partitions.count)
                decision.records.append(.removeTopicRecord(RemoveTopicRecord(topicID: found.id)))
                decision.response.responses.append(
                    Self.result(found.name, found.id, DecisionFailure(.none)))
            } catch {
                let found = topic.name == nil ? image.topics[topic.topicID]?.name : nil
                let seen = found.flatMap { may(.describe, $0, false) ? $0 : nil }
                decision.response.responses.append(
                    Self.result(topic.name ?? seen, topic.topicID, error))
            }
        }
        decision.response.throttleTimeMs = context.mutations?.pauseMs ?? 0
        decision.records += recordsRetiringLinkedTopics(in: decision.records)
        return decision
    }

    private func resolvedID(of topic: DeleteTopicsRequest.DeleteTopicState) -> KafkaUUID? {
        topic.name.map { image.topics.id(of: $0) } ?? topic.topicID
    }

    private func topicToDelete(
        _ topic: DeleteTopicsRequest.DeleteTopicState, repeated: Int, uses: [KafkaUUID: Int],
        _ may: (ACLOperation, _ topic: String, _ isAsked: Bool) -> Bool
    ) throws(DecisionFailure) -> TopicImage {
        guard let name = topic.name else {
            if topic.topicID == .zero {
                throw .init(.invalidRequest, "Neither topic name nor id were specified.")
            }
            if repeated > 1 { throw .init(.invalidRequest, "Duplicate topic id.") }
            guard let found = image.topics[topic.topicID] else { throw .init(.unknownTopicID) }
            guard may(.delete, found.name, true) else { throw .init(.topicAuthorizationFailed) }
            try checkOnce(found, uses)
            return found
        }
        if topic.topicID != .zero {
            throw .init(
                .invalidRequest, "You may not specify both topic name and topic id.")
        }
        if repeated > 1 { throw .init(.invalidRequest, "Duplicate topic name.") }
        guard may(.describe, name, true) else { throw .init(.topicAuthorizationFailed) }
        guard let found = image.topics[name] else { throw .init(.unknownTopicOrPartition) }
        guard may(.delete, name, true) else { throw .init(.topicAuthorizationFailed) }
        try checkOnce(found, uses)
        return found
    }

    private func checkOnce(
        _ topic: TopicImage, _ uses: [KafkaUUID: Int]
    ) throws(DecisionFailure) {
        if (uses[topic.id] ?? 0) > 1 {
            throw .init(
                .invalidRequest,
                "The provided topic name maps to an ID that was already supplied.")
        }
    }

    private static func result(
        _ name: String?, _ id: KafkaUUID, _ failure: DecisionFailure
    ) -> DeleteTopicsResponse.DeletableTopicResult {
        var result = DeleteTopicsResponse.DeletableTopicResult()
        result.name = name
        result.topicID = id
        result.errorCode = failure.error.rawValue
        if failure.error != .none { result.errorMessage = failure.message ?? failure.error.message }
        return result
    }
}

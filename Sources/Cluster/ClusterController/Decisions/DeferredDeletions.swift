import KafkaConfig
import KafkaProtocol
import KafkaWire

extension SupportedFeatures {
    /// Registered by the nodes that store a topic's last records and offsets before its deletion
    /// (ADR 84). Never finalized.
    package static let deferredDeletions = "martlet.remote.deletions"
}

extension MetadataImage {
    /// Returns whether a topic is read-only until its deletion completes.
    package func isDeleting(_ topic: String) -> Bool {
        configs[.topic(topic)].flagIfSet(.martletRemoteDeleting) == true
    }
}

/// The deletion of a topic that has a grace period, which takes two decisions (ADR 84).
extension Controller {
    /// The longest delay of a DeleteTopics response, in ms. It is below the default timeout of
    /// clients and of forwarded requests.
    private static let maxResponseDelayMs: Int64 = 20_000

    /// Returns the decision of `deleteTopics`, in which the topics that have a grace period are
    /// only marked. The caller must have a remote store.
    package func deferringDeletions(
        in decision: Decision<DeleteTopicsResponse>
    ) -> Decision<DeleteTopicsResponse> {
        guard node(lacking: SupportedFeatures.deferredDeletions) == nil else { return decision }
        var removed: [KafkaUUID] = []
        var marks: [MetadataRecord] = []
        for case .removeTopicRecord(let record) in decision.records {
            guard let name = image.topics[record.topicID]?.name, gracePeriodMs(of: name) > 0 else {
                removed.append(record.topicID)
                continue
            }
            guard !image.isDeleting(name) else { continue }
            let key = ConfigKey.martletRemoteDeleting.name
            marks.append(.configRecord(ConfigRecord(.topic(name), key, "true")))
        }
        return Decision(decision.response, records: marks + records(removing: removed))
    }

    /// Returns the time for which the store would keep a topic after its deletion, in ms.
    package func gracePeriodMs(of topic: String) -> Int64 {
        let isUploaded =
            TopicName.backedUp.contains(topic) || topicConfigs(of: topic).flag(.remoteStorageEnable)
        guard isUploaded, !TopicName.isInternal(topic) else { return 0 }
        return brokerConfigs.number(.martletRemoteDeletedTopicRetentionMs)
    }

    /// Deletes a marked topic. The decision is empty if there is none with this ID.
    package func completeDeletion(of id: KafkaUUID) -> Decision<Void> {
        let isMarked = image.topics[id].map { image.isDeleting($0.name) } == true
        return Decision((), records: records(removing: isMarked ? [id] : []))
    }

    private func records(removing ids: [KafkaUUID]) -> [MetadataRecord] {
        let records = ids.map { MetadataRecord.removeTopicRecord(RemoveTopicRecord(topicID: $0)) }
        return records + recordsRetiringLinkedTopics(in: records)
    }

    /// Returns how long a response may wait for its topics to disappear, in ms. It leaves time for
    /// the response to arrive. Clients that set no timeout still expect the name to be free.
    package static func responseDelayMs(of request: DeleteTopicsRequest) -> Int64 {
        guard request.timeoutMs > 0 else { return maxResponseDelayMs }
        return min(Int64(request.timeoutMs) * 9 / 10, maxResponseDelayMs)
    }

    /// Returns whether a topic that `response` reports as deleted still exists.
    package func awaitsDeletions(in response: DeleteTopicsResponse) -> Bool {
        response.responses.contains(where: isPending)
    }

    /// Returns `response` with REQUEST_TIMED_OUT for the topics that still exist.
    package func timingOutDeletions(in response: DeleteTopicsResponse) -> DeleteTopicsResponse {
        var result = response
        for (index, topic) in response.responses.enumerated() where isPending(topic) {
            result.responses[index].errorCode = KafkaError.requestTimedOut.rawValue
            result.responses[index].errorMessage =
                "The topic is read-only, and is deleted as soon as the remote store has its last "
                + "records and offsets; martlet doctor shows obstacles. To delete it without them, "
                + "set \(Self.forcedDeletionConfigs) on it."
        }
        return result
    }

    /// The topic configs that end the wait of a deletion, for messages.
    package static let forcedDeletionConfigs =
        "remote.log.copy.disable=true,local.retention.ms=-2,local.retention.bytes=-2"

    private func isPending(_ result: DeleteTopicsResponse.DeletableTopicResult) -> Bool {
        result.errorCode == KafkaError.none.rawValue && image.topics[result.topicID] != nil
    }
}

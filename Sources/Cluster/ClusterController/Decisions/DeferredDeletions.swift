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
    package func isDeleting(_ topic: String) -> Bool { markedGraceMs(of: topic) != nil }

    /// Returns the grace period with which a topic's deletion was requested, in ms; `nil` if the
    /// topic is not marked.
    package func markedGraceMs(of topic: String) -> Int64? {
        configs[.topic(topic)].numberIfSet(.martletRemoteDeleting)
    }

    /// The grace periods of the last topics whose mark no metadata backup was known to have, in ms.
    package var unsavedGraceMs: [KafkaUUID: Int64] {
        var periods: [KafkaUUID: Int64] = [:]
        for fields in unsavedPeriods.map({ $0.split(separator: ":") }) where fields.count == 2 {
            if let id = KafkaUUID(String(fields[0])) { periods[id] = Int64(fields[1]) }
        }
        return periods
    }

    fileprivate var unsavedPeriods: [String] {
        configs[.allBrokers].listIfSet(.martletRemoteGracePeriods) ?? []
    }
}

/// The deletion of a topic that has a grace period, which takes two decisions (ADR 84).
extension Controller {
    /// The longest delay of a DeleteTopics response, in ms. It is below the default timeout of
    /// clients and of forwarded requests.
    private static let maxResponseDelayMs: Int64 = 20_000
    /// The maximum length of `martlet.remote.grace.periods`. A config has at most 32,767 bytes.
    private static let maxUnsavedPeriods = 500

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
            let period = "\(gracePeriodMs(of: name))"
            marks.append(.configRecord(ConfigRecord(.topic(name), key, period)))
        }
        return Decision(decision.response, records: marks + records(removing: removed))
    }

    /// Returns the time for which the store would keep a topic after its deletion, in ms. A marked
    /// topic keeps the period of its mark, unless the configured one is positive and lower.
    package func gracePeriodMs(of topic: String) -> Int64 {
        let configuredMs = brokerConfigs.number(.martletRemoteDeletedTopicRetentionMs)
        if let markedMs = image.markedGraceMs(of: topic) {
            return configuredMs > 0 ? min(markedMs, configuredMs) : markedMs
        }
        return isUploaded(topic) && !TopicName.isInternal(topic) ? configuredMs : 0
    }

    /// Returns whether a topic's records go to the remote store.
    package func isUploaded(_ topic: String) -> Bool {
        TopicName.backedUp.contains(topic) || topicConfigs(of: topic).flag(.remoteStorageEnable)
    }

    /// Deletes a marked topic. The decision is empty if there is none with this ID.
    ///
    /// - Parameter isBackedUp: Whether a metadata backup has the mark. Otherwise the cluster's
    ///   configs keep the grace period.
    package func completeDeletion(of id: KafkaUUID, isBackedUp: Bool) -> Decision<Void> {
        guard let name = image.topics[id]?.name, image.isDeleting(name) else {
            return Decision((), records: [])
        }
        guard !isBackedUp else { return Decision((), records: records(removing: [id])) }
        let periods = image.unsavedPeriods + ["\(id):\(gracePeriodMs(of: name))"]
        let record = ConfigRecord(
            .allBrokers, ConfigKey.martletRemoteGracePeriods.name,
            periods.suffix(Self.maxUnsavedPeriods).joined(separator: ","))
        return Decision((), records: [.configRecord(record)] + records(removing: [id]))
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

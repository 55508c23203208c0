import KafkaProtocol

extension GroupMachine {
    /// Applies a consumer group record.
    func replayConsumer(_ record: GroupRecord) {
        guard let (groupID, isTombstone) = record.consumerGroup else { return }
        let group: ConsumerGroup
        if case .consumer(let known) = groups[groupID] {
            group = known
        } else {
            // Ignore a tombstone for a group that does not exist.
            guard !isTombstone else { return }
            group = ConsumerGroup(groupID)
            groups[groupID] = .consumer(group)
        }
        let turned = group.apply(record)
        topicSubscriptions.update(groupID, turned: turned) {
            group.state.subscribers[$0] != nil
        }
        if group.state.isDeleted {
            for topic in group.state.subscribers.keys {
                topicSubscriptions.remove(groupID, from: topic)
            }
            groups[groupID] = nil
        }
    }

    /// Handles a metadata change by marking the groups whose topics changed for a refresh at their
    /// next heartbeat.
    func noteTopicChanges() {
        guard let changed = topicSubscriptions.noteChanges(environment.metadata) else {
            for group in groups.values { group.refreshTopics() }
            return
        }
        for id in changed { groups[id]?.refreshTopics() }
    }
}

extension GroupRecord {
    /// The consumer group that a record belongs to, and whether it is a tombstone.
    fileprivate var consumerGroup: (id: String, isTombstone: Bool)? {
        switch self {
        case .consumerGroup(let key, let value): (key.groupID, value == nil)
        case .partitionMetadata(let key, let value): (key.groupID, value == nil)
        case .memberMetadata(let key, let value): (key.groupID, value == nil)
        case .targetMetadata(let key, let value): (key.groupID, value == nil)
        case .targetMember(let key, let value): (key.groupID, value == nil)
        case .currentAssignment(let key, let value): (key.groupID, value == nil)
        case .regularExpression(let key, let value): (key.groupID, value == nil)
        default: nil
        }
    }
}

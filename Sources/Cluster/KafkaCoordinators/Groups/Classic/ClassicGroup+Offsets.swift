import KafkaProtocol
import KafkaWire

/// Offset handling, listing and deletion for a classic group.
extension ClassicGroup: CoordinatedGroup {
    var typeName: String { "classic" }
    var memberCount: Int { members.count }
    var listedProtocolType: String { protocolType ?? "" }
    var stateName: String { state.rawValue }
    var isEmpty: Bool { state == .empty }
    private var usesConsumerProtocol: Bool { protocolType == "consumer" }

    func commitError(_ committer: OffsetCommitter) -> KafkaError {
        if committer.generationOrEpoch < 0, isEmpty { return .none }
        if committer.generationOrEpoch >= 0 || !committer.memberID.isEmpty
            || committer.instanceID != nil
        {
            let rejection = rejection(of: committer.memberID, instanceID: committer.instanceID)
            guard rejection == .none else { return rejection }
            guard committer.generationOrEpoch == generation else { return .illegalGeneration }
        } else if !committer.isTransactional {
            // A client outside of the group cannot commit while there are members.
            return .unknownMemberID
        }
        // The member must finish the rebalance first. Transactional commits ignore the group's
        // state.
        if !committer.isTransactional, state == .completingRebalance { return .rebalanceInProgress }
        return .none
    }

    func partitionCommitError(
        _ committer: OffsetCommitter, _ topic: CommitTarget, partition: Int32
    ) -> KafkaError { .none }

    func fetchError(memberID: String?, memberEpoch: Int32) -> KafkaError { .none }

    var offsetDeletionError: KafkaError { isEmpty || usesConsumerProtocol ? .none : .nonEmptyGroup }

    var deletionError: KafkaError { isEmpty ? .none : .nonEmptyGroup }

    func isSubscribed(to topic: String) -> Bool {
        subscribedTopics?.contains(topic) ?? usesConsumerProtocol
    }

    func retentionStart(ofCommitAt commitMs: Int64) -> Int64? {
        if protocolType == nil { return commitMs }
        if isEmpty { return stateSinceMs == -1 ? commitMs : stateSinceMs }
        return usesConsumerProtocol && subscribedTopics != nil && state == .stable ? commitMs : nil
    }

    func tombstones() -> [GroupRecord] { [.groupMetadata(GroupMetadataKey(group: groupID), nil)] }
}

import KafkaProtocol
import KafkaText
import KafkaWire

/// A group whose members send heartbeats, and whose assignment the coordinator computes.
final class HeartbeatGroup<Details: GroupDetails>: CoordinatedGroup {
    /// The state replayed from the log.
    fileprivate(set) var state: HeartbeatGroupState<Details>
    /// Whether the next heartbeat must refresh the group's topic metadata. Set after a load and
    /// when one of its topics changes.
    var needsMetadataRefresh = true
    /// The type-specific state that is not in the log.
    var transient = Details.initialTransient

    init(_ groupID: String) { state = HeartbeatGroupState(groupID) }

    var groupID: String { state.groupID }
    var typeName: String { Details.typeName }
    var listedProtocolType: String { Details.typeName }
    var stateName: String { state.name }
    var memberCount: Int { state.members.count }
    var isEmpty: Bool { state.members.isEmpty }

    func commitError(_ committer: OffsetCommitter) -> KafkaError {
        guard Details.ownsPartitions else { return .groupIDNotFound }
        if committer.generationOrEpoch < 0, isEmpty { return .none }
        if committer.isTransactional, committer.generationOrEpoch == -1,
            committer.memberID.isEmpty, committer.instanceID == nil
        {
            return .none
        }
        guard let member = state.members[committer.memberID] else { return .unknownMemberID }
        if !committer.isTransactional, !member.usesClassicProtocol, committer.apiVersion < 9 {
            return .unsupportedVersion
        }
        return committer.generationOrEpoch > member.epoch ? member.staleEpochError : .none
    }

    /// Accepts an older member epoch if it is at least the epoch at which the partition was
    /// assigned.
    func partitionCommitError(
        _ committer: OffsetCommitter, _ topic: CommitTarget, partition: Int32
    ) -> KafkaError {
        guard let member = state.members[committer.memberID],
            committer.generationOrEpoch != member.epoch
        else { return .none }
        guard let epoch = state.details.assignmentEpoch(of: partition, in: topic, for: member),
            committer.generationOrEpoch >= epoch
        else { return member.staleEpochError }
        return .none
    }

    func fetchError(memberID: String?, memberEpoch: Int32) -> KafkaError {
        guard Details.ownsPartitions else { return .groupIDNotFound }
        if memberID == nil, memberEpoch < 0 { return .none }
        guard let member = memberID.flatMap({ state.members[$0] }) else { return .unknownMemberID }
        return memberEpoch == member.epoch ? .none : member.staleEpochError
    }

    var offsetDeletionError: KafkaError { Details.ownsPartitions ? .none : .groupIDNotFound }
    var deletionError: KafkaError { isEmpty ? .none : .nonEmptyGroup }
    func isSubscribed(to topic: String) -> Bool { Details.isSubscribed(state, to: topic) }
    func retentionStart(ofCommitAt commitMs: Int64) -> Int64? { commitMs }
    func tombstones() -> [GroupRecord] { state.tombstones() }
}

extension HeartbeatMember {
    fileprivate var staleEpochError: KafkaError {
        usesClassicProtocol ? .illegalGeneration : .staleMemberEpoch
    }
}

extension GroupMachine {
    /// Applies a record of a heartbeat-based group.
    func replay<Details: GroupDetails>(_ record: GroupRecord, of _: Details.Type) {
        guard let (groupID, isTombstone) = Details.owner(of: record) else { return }
        let group: HeartbeatGroup<Details>
        if let known = groups[groupID].flatMap(Details.unwrap) {
            group = known
        } else {
            // Ignore a tombstone for a group that does not exist.
            guard !isTombstone else { return }
            group = HeartbeatGroup(groupID)
            groups[groupID] = Details.wrap(group)
        }
        group.state.apply(record)
        let changed = group.state.takeChangedTopics()
        topicSubscriptions.update(groupID, topics: changed) { group.state.details.watches($0) }
        if group.isEmpty { Details.didEmpty(&group.transient) }
        if group.state.isDeleted { groups[groupID] = nil }
    }

    /// Marks the groups whose topics have changed for a refresh at their next heartbeat.
    func applyTopicChanges() {
        guard let changed = topicSubscriptions.applyChanges(environment.metadata) else {
            for group in groups.values { group.refreshTopics() }
            return
        }
        for id in changed { groups[id]?.refreshTopics() }
    }

    /// Returns the group that a describe request names.
    func groupToDescribe<Details>(_ groupID: String) throws(GroupError) -> HeartbeatGroup<Details> {
        guard let known = groups[groupID] else {
            throw GroupError(.groupIDNotFound, "Group \(groupID) not found.")
        }
        guard let group = Details.unwrap(known) else { throw Details.wrongType(groupID) }
        return group
    }
}

extension GroupDetails {
    /// Returns the error for a request that names a group of another type.
    static func wrongType(_ groupID: String) -> GroupError {
        GroupError(.groupIDNotFound, "Group \(groupID) is not a \(typeName) group.")
    }
}

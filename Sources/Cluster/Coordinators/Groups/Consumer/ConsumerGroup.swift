import KafkaProtocol
import KafkaText
import KafkaWire

/// A group that uses the consumer protocol (KIP-848), in which the coordinator computes
/// assignments.
///
/// States: `Empty`; `Assigning` while the group epoch is ahead of the target assignment's;
/// `Reconciling` while members converge on the target; `Stable`. During a migration, the group may
/// include classic protocol members.
final class ConsumerGroup: CoordinatedGroup {
    /// The state replayed from the log.
    private(set) var state: ConsumerGroupState
    /// Whether the next heartbeat must refresh the group's topic metadata. Set after a load and
    /// when a subscribed topic changes.
    var isToRefresh = true

    init(_ groupID: String) { state = ConsumerGroupState(groupID) }

    var groupID: String { state.groupID }

    /// Applies a record. Returns the topics that it added to or removed from the group's
    /// subscription.
    func apply(_ record: GroupRecord) -> UTF8Set {
        state.apply(record)
        return state.takeTurnedTopics()
    }

    // MARK: Common group interface

    var typeName: String { "consumer" }
    var listedProtocolType: String { "consumer" }
    var stateName: String { state.name }
    var isEmpty: Bool { state.members.isEmpty }

    func commitFault(_ committer: OffsetCommitter) -> KafkaError {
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
        return committer.generationOrEpoch > member.epoch ? Self.staleness(of: member) : .none
    }

    /// Accepts an older member epoch if it is at least the epoch at which the partition was
    /// assigned.
    func partitionCommitFault(
        _ committer: OffsetCommitter, _ topic: CommitTarget, partition: Int32
    ) -> KafkaError {
        guard let member = state.members[committer.memberID],
            committer.generationOrEpoch != member.epoch
        else { return .none }
        guard let epoch = member.assignmentEpoch(of: partition, in: topic.id),
            committer.generationOrEpoch >= epoch
        else { return Self.staleness(of: member) }
        return .none
    }

    func fetchFault(memberID: String?, memberEpoch: Int32) -> KafkaError {
        if memberID == nil, memberEpoch < 0 { return .none }
        guard let member = memberID.flatMap({ state.members[$0] }) else { return .unknownMemberID }
        return memberEpoch == member.epoch ? .none : Self.staleness(of: member)
    }

    private static func staleness(of member: ConsumerGroupMember) -> KafkaError {
        member.usesClassicProtocol ? .illegalGeneration : .staleMemberEpoch
    }

    var offsetDeletionFault: KafkaError { .none }
    var deletionFault: KafkaError { isEmpty ? .none : .nonEmptyGroup }
    func isSubscribed(to topic: String) -> Bool { state.subscribers[topic] != nil }
    func retentionStart(ofCommitAt commitMs: Int64) -> Int64? { commitMs }
    func tombstones() -> [GroupRecord] { state.tombstones() }
}

import KafkaProtocol
import KafkaText
import KafkaWire

/// A group whose members run a streams application (KIP-1071): the coordinator assigns its tasks,
/// and has the topics made that the application needs.
///
/// States: `Empty`; `NotReady` while topics are missing; else those of a `ConsumerGroup`.
final class StreamsGroup: CoordinatedGroup {
    /// What the log says.
    private(set) var state: StreamsGroupState
    /// Whether the group is to look at its topics at the next heartbeat: after a load, and when
    /// topics have changed.
    var isToRefresh = true
    /// What was found when it last did.
    var topics: StreamsTopics?
    /// How far members have the state of tasks on their disks; those of members that are gone do
    /// not count.
    var offsets: UTF8Dictionary<TaskOffsets> = [:]
    /// Grows when members have other tasks, or answer queries elsewhere.
    var endpointEpoch: Int32 = 0
    /// Who has asked that the whole application stops.
    var shutdownRequester: String?
    /// Topics that are being made.
    var isCreatingTopics = false
    /// Why some could not be made.
    var creationFaults: UTF8Dictionary<String> = [:]

    /// What a member has reported of its state: up to which offset of the changelogs it has it, and
    /// where these end.
    struct TaskOffsets {
        var reached: [StreamsTask: Int64] = [:]
        var ends: [StreamsTask: Int64] = [:]
    }

    init(_ groupID: String) { state = StreamsGroupState(groupID) }

    var groupID: String { state.groupID }

    func apply(_ record: GroupRecord) {
        state.apply(record)
        if state.members.isEmpty { shutdownRequester = nil }
    }

    // MARK: Of any group

    var typeName: String { "streams" }
    var listedProtocolType: String { "streams" }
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
        if !committer.isTransactional, committer.apiVersion < 9 { return .unsupportedVersion }
        return committer.generationOrEpoch > member.epoch ? .staleMemberEpoch : .none
    }

    /// An epoch before the member's will do from the one on at which it got the task.
    func partitionCommitFault(
        _ committer: OffsetCommitter, _ topic: CommitTarget, partition: Int32
    ) -> KafkaError {
        guard let member = state.members[committer.memberID],
            committer.generationOrEpoch != member.epoch
        else { return .none }
        let part = state.topology?.subtopologies.first { $0.sources.containsBytes(of: topic.name) }
        let task = part.map { StreamsTask(subtopology: $0.subtopologyID, partition: partition) }
        guard let epoch = task.flatMap({ member.assignmentEpochs[$0] }),
            committer.generationOrEpoch >= epoch
        else { return .staleMemberEpoch }
        return .none
    }

    func fetchFault(memberID: String?, memberEpoch: Int32) -> KafkaError {
        if memberID == nil, memberEpoch < 0 { return .none }
        guard let member = memberID.flatMap({ state.members[$0] }) else { return .unknownMemberID }
        return memberEpoch == member.epoch ? .none : .staleMemberEpoch
    }

    var offsetDeletionFault: KafkaError { .none }
    var deletionFault: KafkaError { isEmpty ? .none : .nonEmptyGroup }
    func isSubscribed(to topic: String) -> Bool {
        !isEmpty
            && state.topology?.subtopologies.contains { $0.sources.containsBytes(of: topic) }
                ?? false
    }
    func retentionStart(ofCommitAt commitMs: Int64) -> Int64? { commitMs }
    func tombstones() -> [GroupRecord] { state.tombstones() }
}

extension GroupMachine {
    /// Takes over a record of a streams group.
    func replayStreams(_ record: GroupRecord) {
        guard let (groupID, isTombstone) = record.streamsGroup else { return }
        let group: StreamsGroup
        if case .streams(let known) = groups[groupID] {
            group = known
        } else {
            // The end of what is not there, or not there any more, changes nothing.
            guard !isTombstone else { return }
            group = StreamsGroup(groupID)
            groups[groupID] = .streams(group)
        }
        if case .streamsTopology(_, let topology) = record {
            let before = group.state.topology?.requiredTopics ?? []
            let after = topology?.requiredTopics ?? []
            topicSubscriptions.update(
                groupID, turned: before.union(after), isSubscribed: after.contains)
        }
        group.apply(record)
        // The topology's end comes last.
        guard group.state.isDeleted, group.state.topology == nil else { return }
        groups[groupID] = nil
    }
}

extension GroupRecord {
    /// The streams group that a record belongs to, and whether it is a tombstone.
    fileprivate var streamsGroup: (id: String, isTombstone: Bool)? {
        switch self {
        case .streamsGroup(let key, let value): (key.groupID, value == nil)
        case .streamsMember(let key, let value): (key.groupID, value == nil)
        case .streamsTarget(let key, let value): (key.groupID, value == nil)
        case .streamsTargetMember(let key, let value): (key.groupID, value == nil)
        case .streamsAssignment(let key, let value): (key.groupID, value == nil)
        case .streamsTopology(let key, let value): (key.groupID, value == nil)
        default: nil
        }
    }
}

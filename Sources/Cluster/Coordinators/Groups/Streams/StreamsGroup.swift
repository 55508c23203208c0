import KafkaProtocol
import KafkaText
import KafkaWire

/// A group whose members run a streams application (KIP-1071). The coordinator assigns its tasks
/// and has its internal topics created.
///
/// States: `Empty`; `NotReady` while topics are missing; otherwise those of a `ConsumerGroup`.
final class StreamsGroup: CoordinatedGroup {
    /// The state replayed from the log.
    private(set) var state: StreamsGroupState
    /// Whether the next heartbeat must refresh the group's topic metadata. Set after a load and
    /// when topics change.
    var isToRefresh = true
    /// The result of the last topic metadata refresh.
    var topics: StreamsTopics?
    /// The offsets of the task state on each current member's disk.
    var offsets: UTF8Dictionary<TaskOffsets> = [:]
    /// Incremented when a member's query endpoint, or the tasks behind it, change.
    var endpointEpoch: Int32 = 0
    /// The member that requested a shutdown of the whole application.
    var shutdownRequester: String?
    /// Whether a topic creation request is in flight.
    var isCreatingTopics = false
    /// The errors of the last creation attempt, by topic.
    var creationFaults: UTF8Dictionary<String> = [:]

    /// A member's reported task state: the changelog offsets that it has reached, and the
    /// changelogs' end offsets.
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

    // MARK: Common group interface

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

    /// Accepts an older member epoch if it is at least the epoch at which the task was assigned.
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
    /// Applies a streams group record.
    func replayStreams(_ record: GroupRecord) {
        guard let (groupID, isTombstone) = record.streamsGroup else { return }
        let group: StreamsGroup
        if case .streams(let known) = groups[groupID] {
            group = known
        } else {
            // Ignore a tombstone for a group that does not exist.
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
        // The topology's tombstone is the last one of a deleted group.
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

import KafkaConfig
import KafkaProtocol
import KafkaText

/// A group whose members run a streams application (KIP-1071). The coordinator assigns its tasks
/// and has its internal topics created.
typealias StreamsGroup = HeartbeatGroup<StreamsGroupDetails>
typealias StreamsGroupState = HeartbeatGroupState<StreamsGroupDetails>
typealias StreamsGroupDraft = GroupDraft<StreamsGroupDetails>
/// One thread of a streams application.
typealias StreamsGroupMember = HeartbeatMember<StreamsGroupDetails>

extension StreamsGroupDetails: GroupDetails {
    typealias Member = StreamsMemberDetails
    typealias Target = StreamsTasks

    struct Transient {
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
        var creationErrors: UTF8Dictionary<String> = [:]
    }

    static var typeName: String { "streams" }
    static var configKeys: MembershipKeys { .streams }
    static var emptyTarget: StreamsTasks { StreamsTasks() }
    static var initialTransient: Transient { Transient() }
    static func settings(in settings: GroupSettings) -> GroupSettings.Membership {
        settings.streams
    }
    static func wrap(_ group: StreamsGroup) -> Group { .streams(group) }
    static func unwrap(_ group: Group) -> StreamsGroup? {
        if case .streams(let group) = group { group } else { nil }
    }

    static func didEmpty(_ transient: inout Transient) { transient.shutdownRequester = nil }

    static func isSubscribed(_ state: StreamsGroupState, to topic: String) -> Bool {
        !state.members.isEmpty && state.details.subtopology(reading: topic) != nil
    }

    func assignmentEpoch(
        of partition: Int32, in topic: CommitTarget, for member: StreamsGroupMember
    ) -> Int32? {
        subtopology(reading: topic.name).flatMap {
            member.details.assignmentEpochs[StreamsTask(subtopology: $0, partition: partition)]
        }
    }

    private func subtopology(reading topic: String) -> String? {
        topology?.subtopologies.first { $0.sources.containsBytes(of: topic) }?.subtopologyID
    }

    static func bumpEpoch(
        of draft: inout StreamsGroupDraft, afterRemovalFrom former: StreamsGroupState,
        in machine: GroupMachine
    ) {
        draft.write(
            former.nextEpochRecord(
                metadataHash: former.metadataHash,
                topologyEpoch: former.details.validatedTopologyEpoch,
                configs: former.details.assignmentConfigs))
    }

    static func didRemove(_ ids: [String], from group: StreamsGroup, in machine: GroupMachine) {
        for id in ids { group.transient.offsets[id] = nil }
        if group.isEmpty {
            machine.timers.cancel(GroupTimer(kind: .streamsDelay, group: group.groupID))
        }
    }
}

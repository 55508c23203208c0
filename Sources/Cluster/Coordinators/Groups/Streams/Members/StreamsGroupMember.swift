import KafkaProtocol
import KafkaText

/// A member of a streams group (KIP-1071), as the log has it: a thread of an application.
///
/// Its epoch says up to which target assignment it has come, as that of a `ConsumerGroupMember`.
struct StreamsGroupMember: Equatable {
    enum State: Int8 {
        case stable = 1
        case unrevokedTasks = 2
        case unreleasedTasks = 3
        /// Written by a version that knows more states.
        case unknown = 127
    }
    typealias Endpoint = StreamsGroupMemberMetadataValue.Endpoint

    @ComparedByBytes private(set) var id: String
    @ComparedByBytes var instanceID: String?
    @ComparedByBytes var rackID: String?
    @ComparedByBytes var clientID = ""
    var clientHost = ""
    /// How long it may take to give up tasks, in ms.
    var rebalanceTimeoutMs: Int32 = -1
    var topologyEpoch: Int32 = -1
    /// Members of one process share its disk, and have no task twice.
    @ComparedByBytes var processID = ""
    /// Where it answers queries.
    var userEndpoint: Endpoint?
    var clientTags: UTF8Dictionary<UTF8Key> = [:]

    var epoch: Int32 = 0
    /// The one before, in case the answer with the new one was lost.
    var previousEpoch: Int32 = -1
    var state = State.stable
    var assigned = StreamsTasks()
    /// At which epoch it got each of its active tasks: older commits are not taken.
    var assignmentEpochs: [StreamsTask: Int32] = [:]
    var pendingRevocation = StreamsTasks()

    init(id: String) { self.id = id }

    /// The same member under another id, for a static member that comes back.
    init(id: String, inPlaceOf other: StreamsGroupMember) {
        self.id = id
        instanceID = other.instanceID
        rackID = other.rackID
        clientID = other.clientID
        clientHost = other.clientHost
        rebalanceTimeoutMs = other.rebalanceTimeoutMs
        topologyEpoch = other.topologyEpoch
        processID = other.processID
        userEndpoint = other.userEndpoint
        clientTags = other.clientTags
        state = other.state
        assigned = other.assigned
        assignmentEpochs = other.assignmentEpochs
        pendingRevocation = other.pendingRevocation
        previousEpoch = 0
    }

    /// Whether the member has all of the target of `targetEpoch`, and nothing else.
    func isReconciled(to targetEpoch: Int32) -> Bool { state == .stable && epoch == targetEpoch }

    /// What the assignment depends on.
    func isPlaced(like other: StreamsGroupMember) -> Bool {
        topologyEpoch == other.topologyEpoch && rackID.hasSameBytes(as: other.rackID)
            && clientTags == other.clientTags && processID.hasSameBytes(as: other.processID)
    }
}

// MARK: Records

extension StreamsGroupMember {
    /// Takes over what a record says of the member itself.
    mutating func update(_ value: StreamsGroupMemberMetadataValue) {
        instanceID = value.instanceID
        rackID = value.rackID
        clientID = value.clientID
        clientHost = value.clientHost
        rebalanceTimeoutMs = value.rebalanceTimeoutMs
        topologyEpoch = value.topologyEpoch
        processID = value.processID
        userEndpoint = value.userEndpoint
        clientTags = UTF8Dictionary(value.clientTags.map { ($0.key, UTF8Key($0.value)) })
    }

    /// Takes over what a record says of the member's tasks.
    mutating func update(_ value: StreamsGroupCurrentMemberAssignmentValue) {
        epoch = value.memberEpoch
        previousEpoch = value.previousMemberEpoch
        state = State(rawValue: value.state) ?? .unknown
        assigned = StreamsTasks(
            active: Set(value.activeTasks), standby: Set(value.standbyTasks),
            warmup: Set(value.warmupTasks))
        pendingRevocation = StreamsTasks(
            active: Set(value.activeTasksPendingRevocation),
            standby: Set(value.standbyTasksPendingRevocation),
            warmup: Set(value.warmupTasksPendingRevocation))
        assignmentEpochs = [:]
        for list in value.activeTasks + value.activeTasksPendingRevocation {
            for (index, partition) in list.partitions.enumerated() {
                let epochs = list.assignmentEpochs ?? []
                assignmentEpochs[.init(subtopology: list.subtopologyID, partition: partition)] =
                    epochs.indices.contains(index) ? epochs[index] : max(value.memberEpoch, 0)
            }
        }
    }

    /// The record that says who the member is.
    func metadataRecord(of group: String) -> GroupRecord {
        .streamsMember(
            StreamsGroupMemberMetadataKey(groupID: group, memberID: id),
            StreamsGroupMemberMetadataValue(
                instanceID: instanceID, rackID: rackID, clientID: clientID,
                clientHost: clientHost, rebalanceTimeoutMs: rebalanceTimeoutMs,
                topologyEpoch: topologyEpoch, processID: processID, userEndpoint: userEndpoint,
                clientTags: clientTags.sortedByKey().map {
                    .init(key: $0.key, value: $0.value.string)
                }))
    }

    /// The record that says what the member has.
    func assignmentRecord(of group: String) -> GroupRecord {
        .streamsAssignment(
            StreamsGroupCurrentMemberAssignmentKey(groupID: group, memberID: id),
            StreamsGroupCurrentMemberAssignmentValue(
                memberEpoch: epoch, previousMemberEpoch: previousEpoch, state: state.rawValue,
                activeTasks: withEpochs(assigned.active), standbyTasks: assigned.standby.lists(),
                warmupTasks: assigned.warmup.lists(),
                activeTasksPendingRevocation: withEpochs(pendingRevocation.active),
                standbyTasksPendingRevocation: pendingRevocation.standby.lists(),
                warmupTasksPendingRevocation: pendingRevocation.warmup.lists()))
    }

    private func withEpochs(
        _ tasks: Set<StreamsTask>
    ) -> [StreamsGroupCurrentMemberAssignmentValue.TaskIDs] {
        tasks.lists(StreamsGroupCurrentMemberAssignmentValue.TaskIDs.self).map { list in
            var list = list
            list.assignmentEpochs = list.partitions.map {
                assignmentEpochs[.init(subtopology: list.subtopologyID, partition: $0)] ?? 0
            }
            return list
        }
    }
}

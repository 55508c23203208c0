import KafkaProtocol
import KafkaText

/// A member of a streams group (KIP-1071) as stored in the log, which is one thread of an
/// application.
///
/// As for `ConsumerGroupMember`, its epoch identifies the target assignment that it has reached.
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
    /// The time allowed for revoking tasks, in milliseconds.
    var rebalanceTimeoutMs: Int32 = -1
    var topologyEpoch: Int32 = -1
    /// The member's process. Members of one process share a disk, so they never hold the same task.
    @ComparedByBytes var processID = ""
    /// The member's interactive query endpoint.
    var userEndpoint: Endpoint?
    var clientTags: UTF8Dictionary<UTF8Key> = [:]

    var epoch: Int32 = 0
    /// The previous epoch, accepted in case the response with the new one was lost.
    var previousEpoch: Int32 = -1
    var state = State.stable
    var assigned = StreamsTasks()
    /// The epoch at which each active task was assigned. Commits with older epochs are rejected.
    var assignmentEpochs: [StreamsTask: Int32] = [:]
    var pendingRevocation = StreamsTasks()

    init(id: String) { self.id = id }

    /// Creates a copy of `other` under a new id, for a static member that rejoins.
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

    /// Returns whether the member owns exactly the target of `targetEpoch`.
    func isReconciled(to targetEpoch: Int32) -> Bool { state == .stable && epoch == targetEpoch }

    /// Returns whether both members agree in all fields that affect the assignment.
    func isPlaced(like other: StreamsGroupMember) -> Bool {
        topologyEpoch == other.topologyEpoch && rackID.hasSameBytes(as: other.rackID)
            && clientTags == other.clientTags && processID.hasSameBytes(as: other.processID)
    }
}

// MARK: Records

extension StreamsGroupMember {
    /// Applies a member metadata record.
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

    /// Applies a current assignment record.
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

    /// Returns the member's metadata record.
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

    /// Returns the member's current assignment record.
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

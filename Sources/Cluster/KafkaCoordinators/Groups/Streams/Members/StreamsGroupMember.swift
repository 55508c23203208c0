import KafkaProtocol
import KafkaText

/// The process, topology epoch and task epochs of a streams group member (KIP-1071).
struct StreamsMemberDetails: MemberDetails {
    typealias Endpoint = StreamsGroupMemberMetadataValue.Endpoint
    static var emptyAssignment: StreamsTasks { StreamsTasks() }
    static var stableStateCode: Int8 { 1 }

    var topologyEpoch: Int32 = -1
    /// The member's process. Members of one process share a disk, so they never hold the same task.
    @ComparedByBytes var processID = ""
    /// The member's interactive query endpoint.
    var userEndpoint: Endpoint?
    var clientTags: UTF8Dictionary<UTF8Key> = [:]
    /// The epoch at which each active task was assigned. Commits with older epochs are rejected.
    var assignmentEpochs: [StreamsTask: Int32] = [:]

    var usesClassicProtocol: Bool { false }

    mutating func resetAssignmentEpochs(of assigned: inout StreamsTasks) { assignmentEpochs = [:] }
}

extension StreamsGroupMember {
    /// Returns whether both members agree in all fields that affect the assignment.
    func hasSamePlacement(as other: StreamsGroupMember) -> Bool {
        rackID.hasSameBytes(as: other.rackID)
            && details.topologyEpoch == other.details.topologyEpoch
            && details.clientTags == other.details.clientTags
            && details.processID.hasSameBytes(as: other.details.processID)
    }

    // MARK: Records

    /// Applies a member metadata record.
    mutating func update(_ value: StreamsGroupMemberMetadataValue) {
        instanceID = value.instanceID
        rackID = value.rackID
        clientID = value.clientID
        clientHost = value.clientHost
        rebalanceTimeoutMs = value.rebalanceTimeoutMs
        details.topologyEpoch = value.topologyEpoch
        details.processID = value.processID
        details.userEndpoint = value.userEndpoint
        details.clientTags = UTF8Dictionary(value.clientTags.map { ($0.key, UTF8Key($0.value)) })
    }

    /// Applies a current assignment record.
    mutating func update(_ value: StreamsGroupCurrentMemberAssignmentValue) {
        epoch = value.memberEpoch
        previousEpoch = value.previousMemberEpoch
        stateCode = value.state
        assigned = StreamsTasks(
            active: Set(value.activeTasks), standby: Set(value.standbyTasks),
            warmup: Set(value.warmupTasks))
        pendingRevocation = StreamsTasks(
            active: Set(value.activeTasksPendingRevocation),
            standby: Set(value.standbyTasksPendingRevocation),
            warmup: Set(value.warmupTasksPendingRevocation))
        details.assignmentEpochs = [:]
        for list in value.activeTasks + value.activeTasksPendingRevocation {
            for (index, partition) in list.partitions.enumerated() {
                let epochs = list.assignmentEpochs ?? []
                let task = StreamsTask(subtopology: list.subtopologyID, partition: partition)
                details.assignmentEpochs[task] =
                    epochs.indices.contains(index) ? epochs[index] : max(value.memberEpoch, 0)
            }
        }
    }

    /// The value of the member's metadata record.
    var metadataValue: StreamsGroupMemberMetadataValue {
        .init(
            instanceID: instanceID, rackID: rackID, clientID: clientID, clientHost: clientHost,
            rebalanceTimeoutMs: rebalanceTimeoutMs, topologyEpoch: details.topologyEpoch,
            processID: details.processID, userEndpoint: details.userEndpoint,
            clientTags: details.clientTags.sortedByKey().map {
                .init(key: $0.key, value: $0.value.string)
            })
    }

    /// The value of the member's current assignment record.
    var assignmentValue: StreamsGroupCurrentMemberAssignmentValue {
        .init(
            memberEpoch: epoch, previousMemberEpoch: previousEpoch, state: stateCode,
            activeTasks: withEpochs(assigned.active), standbyTasks: assigned.standby.lists(),
            warmupTasks: assigned.warmup.lists(),
            activeTasksPendingRevocation: withEpochs(pendingRevocation.active),
            standbyTasksPendingRevocation: pendingRevocation.standby.lists(),
            warmupTasksPendingRevocation: pendingRevocation.warmup.lists())
    }

    private func withEpochs(
        _ tasks: Set<StreamsTask>
    ) -> [StreamsGroupCurrentMemberAssignmentValue.TaskIDs] {
        tasks.lists(StreamsGroupCurrentMemberAssignmentValue.TaskIDs.self).map { list in
            var list = list
            list.assignmentEpochs = list.partitions.map {
                details.assignmentEpochs[.init(subtopology: list.subtopologyID, partition: $0)] ?? 0
            }
            return list
        }
    }
}

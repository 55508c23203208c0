import KafkaProtocol
import KafkaText

/// The topology and task owners of a streams group, built by replaying its records.
struct StreamsGroupDetails {
    /// The epoch of the topology whose topics all existed, or -1 for none.
    private(set) var validatedTopologyEpoch: Int32 = -1
    /// The configs used for the target assignment.
    private(set) var assignmentConfigs: UTF8Dictionary<String> = [:]
    /// The topology epochs for which an Apache Kafka plug-in stored, or failed to store, a
    /// description.
    private(set) var descriptions: (stored: Int32, failed: Int32) = (-1, -1)
    private(set) var topology: StreamsGroupTopologyValue?
    /// The processes that own each task or have yet to revoke it.
    private(set) var holders = TaskHolders()
    /// The topics that the topology requires.
    private(set) var requiredTopics: UTF8Set = []
    private var changedTopics: UTF8Set = []

    /// Whether all topics of the topology exist.
    var isReady: Bool { topology?.epoch == validatedTopologyEpoch }
    /// Whether the group's topology record still exists. Its tombstone is the last record written
    /// when the group is deleted.
    var hasTrailingRecords: Bool { topology != nil }

    func watches(_ topic: String) -> Bool { requiredTopics.contains(topic) }

    // MARK: Replay

    mutating func apply(_ record: GroupRecord) -> GroupChange<Self>? {
        switch record {
        case .streamsGroup(_, let value):
            guard let value else { return .groupEpoch(nil) }
            validatedTopologyEpoch = value.validatedTopologyEpoch
            assignmentConfigs = UTF8Dictionary(
                (value.lastAssignmentConfigs ?? []).map { ($0.key, $0.value) })
            descriptions = (
                value.storedDescriptionTopologyEpoch, value.failedDescriptionTopologyEpoch
            )
            return .groupEpoch((value.epoch, value.metadataHash))
        case .streamsMember(let key, let value):
            return .metadata(memberID: key.memberID, value.map { value in { $0.update(value) } })
        case .streamsAssignment(let key, let value):
            return .assignment(memberID: key.memberID, value.map { value in { $0.update(value) } })
        case .streamsTarget(_, let value):
            return .targetEpoch(
                value.map { .init(epoch: $0.assignmentEpoch, timestamp: $0.assignmentTimestamp) })
        case .streamsTargetMember(let key, let value):
            let tasks = value.map {
                StreamsTasks(
                    active: Set($0.activeTasks), standby: Set($0.standbyTasks),
                    warmup: Set($0.warmupTasks))
            }
            return .target(memberID: key.memberID, tasks)
        case .streamsTopology(_, let value):
            changedTopics.formUnion(requiredTopics)
            topology = value
            requiredTopics = value?.requiredTopics ?? []
            changedTopics.formUnion(requiredTopics)
            return nil
        default: return nil
        }
    }

    mutating func replace(_ old: StreamsGroupMember?, with new: StreamsGroupMember?) {
        if let old { holders.count(old, -1) }
        if let new { holders.count(new, 1) }
    }

    mutating func takeChangedTopics() -> UTF8Set {
        defer { changedTopics = [] }
        return changedTopics
    }
}

/// The number of members in each process that hold each task.
struct TaskHolders {
    private typealias Processes = UTF8Dictionary<Int>
    private var active: [StreamsTask: Processes] = [:]
    private var standby: [StreamsTask: Processes] = [:]
    private var warmup: [StreamsTask: Processes] = [:]

    /// Returns whether any member has the task as active or has yet to revoke it.
    func isActive(_ task: StreamsTask) -> Bool { active[task] != nil }
    func isActive(_ task: StreamsTask, in process: String) -> Bool {
        active[task]?[process] != nil
    }
    func isStandby(_ task: StreamsTask, in process: String) -> Bool {
        standby[task]?[process] != nil
    }
    func isWarmup(_ task: StreamsTask, in process: String) -> Bool {
        warmup[task]?[process] != nil
    }

    fileprivate mutating func count(_ member: StreamsGroupMember, _ change: Int) {
        let process = member.details.processID
        for tasks in [member.assigned, member.pendingRevocation] {
            for task in tasks.active { Self.count(&active, task, process, change) }
            for task in tasks.standby { Self.count(&standby, task, process, change) }
            for task in tasks.warmup { Self.count(&warmup, task, process, change) }
        }
    }

    private static func count(
        _ holders: inout [StreamsTask: Processes], _ task: StreamsTask, _ process: String,
        _ change: Int
    ) {
        let count = (holders[task]?[process] ?? 0) + change
        holders[task, default: [:]][process] = count > 0 ? count : nil
        if holders[task]?.isEmpty == true { holders[task] = nil }
    }
}

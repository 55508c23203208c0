import KafkaProtocol
import KafkaText

/// The state of a streams group, built by replaying its records.
struct StreamsGroupState: LoggedGroup {
    let groupID: String
    /// Incremented by each change that requires a new assignment.
    private(set) var groupEpoch: Int32 = 1
    /// The hash of the metadata of the topics that the topology requires.
    private(set) var metadataHash: Int64 = 0
    /// The epoch of the topology whose topics all existed, or -1 for none.
    private(set) var validatedTopologyEpoch: Int32 = -1
    /// The configs used for the target assignment.
    private(set) var assignmentConfigs: UTF8Dictionary<String> = [:]
    /// The topology epochs for which an Apache Kafka plug-in stored, or failed to store, a
    /// description.
    private(set) var descriptions: (stored: Int32, failed: Int32) = (-1, -1)
    private(set) var topology: StreamsGroupTopologyValue?

    /// The group epoch for which the target assignment was computed, or -1 once it is deleted.
    private(set) var assignmentEpoch: Int32 = 1
    /// When the target assignment was computed, in milliseconds since 1970, or 0 if unknown.
    private(set) var assignmentTimestamp: Int64 = 0
    private(set) var targets: UTF8Dictionary<StreamsTasks> = [:]

    private(set) var members: UTF8Dictionary<StreamsGroupMember> = [:]
    /// Static members by instance id.
    private(set) var staticMembers: UTF8Dictionary<String> = [:]
    /// The processes that own each task or have yet to revoke it.
    private(set) var holders = TaskHolders()
    /// Whether a tombstone has deleted the group.
    private(set) var isDeleted = false

    init(_ groupID: String) { self.groupID = groupID }

    // MARK: Queries

    /// Returns the member with the given instance id.
    func staticMember(_ instanceID: String?) -> StreamsGroupMember? {
        instanceID.flatMap { staticMembers[$0] }.flatMap { members[$0] }
    }

    func target(of member: String) -> StreamsTasks { targets[member] ?? StreamsTasks() }

    /// `Empty`, `NotReady`, `Assigning`, `Reconciling` or `Stable`.
    var name: String {
        if members.isEmpty { return "Empty" }
        guard let topology, topology.epoch == validatedTopologyEpoch else { return "NotReady" }
        if groupEpoch > assignmentEpoch { return "Assigning" }
        let isStable = members.values.allSatisfy { $0.isReconciled(to: assignmentEpoch) }
        return isStable ? "Stable" : "Reconciling"
    }

    // MARK: Replay

    mutating func apply(_ record: GroupRecord) {
        switch record {
        case .streamsGroup(_, let value):
            isDeleted = value == nil
            guard let value else { return }
            groupEpoch = value.epoch
            metadataHash = value.metadataHash
            validatedTopologyEpoch = value.validatedTopologyEpoch
            assignmentConfigs = UTF8Dictionary(
                (value.lastAssignmentConfigs ?? []).map { ($0.key, $0.value) })
            descriptions = (
                value.storedDescriptionTopologyEpoch, value.failedDescriptionTopologyEpoch
            )
        case .streamsTopology(_, let value): topology = value
        case .streamsTarget(_, let value):
            assignmentEpoch = value?.assignmentEpoch ?? -1
            assignmentTimestamp = value?.assignmentTimestamp ?? 0
        case .streamsTargetMember(let key, let value):
            targets[key.memberID] = value.map {
                StreamsTasks(
                    active: Set($0.activeTasks), standby: Set($0.standbyTasks),
                    warmup: Set($0.warmupTasks))
            }
        case .streamsMember(let key, let value?):
            change(key.memberID) { $0.update(value) }
        case .streamsMember(let key, nil): remove(key.memberID)
        case .streamsAssignment(let key, let value?):
            change(key.memberID) { $0.update(value) }
        case .streamsAssignment(let key, nil):
            guard members[key.memberID] != nil else { return }
            change(key.memberID) {
                $0.epoch = ConsumerGroupMember.leaving
                $0.previousEpoch = ConsumerGroupMember.leaving
                $0.assigned = StreamsTasks()
                $0.assignmentEpochs = [:]
                $0.pendingRevocation = StreamsTasks()
            }
        default: break
        }
    }

    private mutating func change(_ id: String, _ body: (inout StreamsGroupMember) -> Void) {
        var member = members[id] ?? StreamsGroupMember(id: id)
        if let old = members[id] { forget(old) }
        body(&member)
        members[id] = member
        holders.add(member)
        if let instance = member.instanceID { staticMembers[instance] = id }
    }

    private mutating func remove(_ id: String) {
        if let old = members.removeValue(forKey: id) { forget(old) }
    }

    private mutating func forget(_ member: StreamsGroupMember) {
        holders.remove(member)
        if let instance = member.instanceID, staticMembers[instance].hasSameBytes(as: member.id) {
            staticMembers[instance] = nil
        }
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

    fileprivate mutating func add(_ member: StreamsGroupMember) { count(member, 1) }
    fileprivate mutating func remove(_ member: StreamsGroupMember) { count(member, -1) }

    private mutating func count(_ member: StreamsGroupMember, _ change: Int) {
        for tasks in [member.assigned, member.pendingRevocation] {
            for task in tasks.active { Self.count(&active, task, member.processID, change) }
            for task in tasks.standby { Self.count(&standby, task, member.processID, change) }
            for task in tasks.warmup { Self.count(&warmup, task, member.processID, change) }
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

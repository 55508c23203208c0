import KafkaProtocol
import KafkaText

/// Identifies a target assignment.
struct TargetEpoch {
    /// The group epoch for which it was computed.
    var epoch: Int32
    /// When it was computed, in milliseconds since 1970. A value of 0 allows the next assignment
    /// immediately.
    var timestamp: Int64
}

/// The effect of a record on the state that all heartbeat-based groups have. A `nil` value stands
/// for a tombstone.
enum GroupChange<Details: GroupDetails> {
    typealias MemberUpdate = (inout HeartbeatMember<Details>) -> Void

    case groupEpoch((epoch: Int32, metadataHash: Int64)?)
    case targetEpoch(TargetEpoch?)
    case target(memberID: String, Details.Target?)
    case metadata(memberID: String, MemberUpdate?)
    case assignment(memberID: String, MemberUpdate?)
}

/// The state of a heartbeat-based group, built by replaying its records.
struct HeartbeatGroupState<Details: GroupDetails> {
    typealias Member = HeartbeatMember<Details>

    let groupID: String
    /// Incremented by each change that requires a new assignment.
    private(set) var groupEpoch: Int32 = 1
    /// The hash of the metadata of the group's topics.
    private(set) var metadataHash: Int64 = 0
    /// The group epoch for which the target assignment was computed, or -1 once it is deleted.
    private(set) var assignmentEpoch: Int32 = 1
    /// When the target assignment was computed, in milliseconds since 1970, or 0 if unknown.
    private(set) var assignmentTimestamp: Int64 = 0
    private(set) var targets: UTF8Dictionary<Details.Target> = [:]
    private(set) var members: UTF8Dictionary<Member> = [:]
    private(set) var details = Details()
    /// The member ids of static members, by instance id.
    private var staticMembers: UTF8Dictionary<String> = [:]
    private var isEpochDeleted = false

    init(_ groupID: String) { self.groupID = groupID }

    // MARK: Queries

    /// Whether tombstones have deleted the group.
    var isDeleted: Bool { isEpochDeleted && !details.hasTrailingRecords }

    /// `Empty`; `NotReady` while the group cannot be assigned; `Assigning` while the group epoch is
    /// ahead of the target assignment's; `Reconciling` while members converge on it; or `Stable`.
    var name: String {
        if members.isEmpty { return "Empty" }
        if !Details.ownsPartitions { return "Stable" }
        if !details.isReady { return "NotReady" }
        if groupEpoch > assignmentEpoch { return "Assigning" }
        let isStable = members.values.allSatisfy { $0.isReconciled(to: assignmentEpoch) }
        return isStable ? "Stable" : "Reconciling"
    }

    func target(of member: String) -> Details.Target { targets[member] ?? Details.emptyTarget }

    /// Returns the member with the given instance id.
    func staticMember(_ instanceID: String?) -> Member? {
        instanceID.flatMap { staticMembers[$0] }.flatMap { members[$0] }
    }

    /// Returns an existing member. With an instance id, the member must be its current owner.
    func member(_ memberID: String, instanceID: String?) throws(GroupError) -> Member {
        guard let instanceID else {
            guard let member = members[memberID] else {
                throw GroupError(
                    .unknownMemberID, "Member \(memberID) is not a member of group \(groupID).")
            }
            return member
        }
        guard let owner = staticMember(instanceID) else {
            throw GroupError(.unknownMemberID, "Instance id \(instanceID) is unknown.")
        }
        guard owner.id.hasSameBytes(as: memberID) else {
            throw GroupError(
                .fencedInstanceID,
                "Static member \(memberID) with instance id \(instanceID) was fenced by member "
                    + "\(owner.id).")
        }
        return owner
    }

    // MARK: Records

    func targetRecord(epoch: Int32, timestamp: Int64) -> GroupRecord {
        Details.targetEpochRecord(groupID, TargetEpoch(epoch: epoch, timestamp: timestamp))
    }

    func targetRecord(of member: String, _ target: Details.Target) -> GroupRecord {
        Details.targetRecord(groupID, member, target)
    }

    /// Returns the tombstones that delete a member, in the order that readers rely on.
    func tombstones(of member: String) -> [GroupRecord] {
        [
            Details.assignmentRecord(groupID, member, nil),
            Details.targetRecord(groupID, member, nil),
            Details.metadataRecord(groupID, member, nil),
        ]
    }

    /// Returns the tombstones that delete the group, in the order that readers rely on.
    func tombstones() -> [GroupRecord] {
        let ids = members.keys.sortedByBytes()
        var records = ids.map { Details.assignmentRecord(groupID, $0, nil) }
        records += ids.map { Details.targetRecord(groupID, $0, nil) }
        records.append(Details.targetEpochRecord(groupID, nil))
        records += ids.map { Details.metadataRecord(groupID, $0, nil) }
        return records + details.finalTombstones(of: groupID)
    }

    // MARK: Replay

    /// Applies a record of this group. Records of other group types are ignored.
    mutating func apply(_ record: GroupRecord) {
        guard let change = details.apply(record) else { return }
        switch change {
        case .groupEpoch(let value):
            isEpochDeleted = value == nil
            if let value { (groupEpoch, metadataHash) = value }
        case .targetEpoch(let value):
            assignmentEpoch = value?.epoch ?? -1
            assignmentTimestamp = value?.timestamp ?? 0
        case .target(let id, let target): targets[id] = target
        case .metadata(let id, let update?), .assignment(let id, let update?):
            var member = members[id] ?? Member(id: id)
            update(&member)
            setMember(id, to: member)
        case .metadata(let id, nil): setMember(id, to: nil)
        case .assignment(let id, nil):
            guard var member = members[id] else { return }
            member.assigned = Details.Member.emptyAssignment
            member.previousEpoch = MemberEpoch.leaving
            member.leave(withEpoch: MemberEpoch.leaving)
            setMember(id, to: member)
        }
    }

    /// Returns the topics that the group may have started or stopped depending on since the last
    /// call.
    mutating func takeChangedTopics() -> UTF8Set { details.takeChangedTopics() }

    private mutating func setMember(_ id: String, to new: Member?) {
        let old = members[id]
        members[id] = new
        if let instance = old?.instanceID, staticMembers[instance].hasSameBytes(as: id) {
            staticMembers[instance] = nil
        }
        if let instance = new?.instanceID { staticMembers[instance] = id }
        details.replace(old, with: new)
    }
}

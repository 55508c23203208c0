/// The tentative state of a group during an operation, with the records generated so far.
///
/// Each record is applied immediately, so later steps see it. The machine writes all records as one
/// batch when the operation completes, and a failed operation has no effect.
struct GroupDraft<Details: GroupDetails> {
    private(set) var state: HeartbeatGroupState<Details>
    private(set) var records: [GroupRecord] = []

    /// Creates a draft of an existing group.
    init(_ state: HeartbeatGroupState<Details>) { self.state = state }

    /// Creates a draft of a new group that replaces a classic group with the same id.
    init(replacing classic: ClassicGroup) {
        state = HeartbeatGroupState(classic.groupID)
        records = classic.tombstones()
    }

    var groupID: String { state.groupID }

    mutating func write(_ record: GroupRecord) {
        records.append(record)
        state.apply(record)
    }

    mutating func write(_ records: [GroupRecord]) { for record in records { write(record) } }

    /// Replaces a static member with a new one that has the same instance id, and returns it.
    mutating func replace(
        _ old: HeartbeatMember<Details>, by memberID: String
    ) -> HeartbeatMember<Details> {
        let new = HeartbeatMember(id: memberID, replacing: old)
        let target = state.target(of: old.id)
        write(state.tombstones(of: old.id))
        write(new.metadataRecord(of: groupID))
        write(state.targetRecord(of: memberID, target))
        write(new.assignmentRecord(of: groupID))
        return new
    }
}

extension GroupMachine {
    /// Writes the records of a heartbeat, which has refreshed the group's topic metadata. Returns
    /// the updated group.
    @discardableResult
    func commit<Details>(_ draft: consuming GroupDraft<Details>) -> HeartbeatGroup<Details>? {
        let groupID = draft.groupID
        let records = draft.records
        // Release the draft first: it shares storage with the group, so the write would otherwise
        // copy it.
        _ = consume draft
        write(records)
        let group = groups[groupID].flatMap(Details.unwrap)
        group?.needsMetadataRefresh = false
        return group
    }
}

import KafkaProtocol

/// The state of a group with server-side assignment, built by replaying its records.
protocol LoggedGroup {
    var groupID: String { get }
    /// Applies a record of this group. Records of other group types are ignored.
    mutating func apply(_ record: GroupRecord)
}

/// The tentative state of a group during an operation, with the records generated so far.
///
/// Each record is applied immediately, so later steps see it. The machine writes all records as one
/// batch when the operation completes, and a failed operation has no effect.
struct GroupDraft<State: LoggedGroup> {
    private(set) var state: State
    private(set) var records: [GroupRecord]

    /// - Parameter before: The records that delete a group of another type with the same id.
    init(_ state: State, after before: [GroupRecord] = []) {
        self.state = state
        records = before
    }

    var groupID: String { state.groupID }

    mutating func write(_ record: GroupRecord) {
        records.append(record)
        state.apply(record)
    }

    mutating func write(_ records: [GroupRecord]) { for record in records { write(record) } }
}

typealias ConsumerGroupDraft = GroupDraft<ConsumerGroupState>
typealias StreamsGroupDraft = GroupDraft<StreamsGroupState>

/// A member of a group with server-side assignment.
protocol AssignedMember {
    var id: String { get }
}
extension ConsumerGroupMember: AssignedMember {}
extension StreamsGroupMember: AssignedMember {}

/// The reason that a group operation is rejected.
struct GroupFault: Error, Equatable {
    var code: KafkaError
    var message: String
    init(_ code: KafkaError, _ message: String) {
        self.code = code
        self.message = message
    }
}

import KafkaText

/// The fields of a member that are specific to its group type.
protocol MemberDetails: Equatable {
    /// The partitions or tasks that a member owns.
    associatedtype Assignment: Equatable

    static var emptyAssignment: Assignment { get }
    /// The code that this group type's records use for `MemberState.stable`. The other member
    /// states have the following codes.
    static var stableStateCode: Int8 { get }
    /// Whether the member uses JoinGroup and SyncGroup instead of the group's own protocol.
    var usesClassicProtocol: Bool { get }

    init()
    /// Resets the epochs at which the member received its partitions or tasks to 0.
    mutating func resetAssignmentEpochs(of assigned: inout Assignment)
}

/// A member's progress toward the target assignment of its epoch.
enum MemberState: Int8 {
    /// The member owns exactly the partitions or tasks of its epoch's target assignment.
    case stable
    /// The member must revoke `pendingRevocation` before it gets a new epoch.
    case unrevoked
    /// The member has reached the target assignment's epoch, but other members still own some of
    /// the partitions or tasks assigned to it.
    case unreleased
    /// A member state that a newer version wrote to the log, and that this version does not know.
    case unknown = 127
}

/// The special values of the member epoch in a heartbeat.
enum MemberEpoch {
    static let joining: Int32 = 0
    static let leaving: Int32 = -1
    /// A static member leaves temporarily and keeps its assignment.
    static let leavingStatic: Int32 = -2
}

/// A member of a heartbeat-based group, as stored in the log.
struct HeartbeatMember<Details: GroupDetails>: Equatable {
    typealias Assignment = Details.Member.Assignment

    @ComparedByBytes private(set) var id: String
    @ComparedByBytes var instanceID: String?
    @ComparedByBytes var rackID: String?
    @ComparedByBytes var clientID = ""
    var clientHost = ""
    /// The time allowed for a revocation, in milliseconds.
    var rebalanceTimeoutMs: Int32 = -1
    var details = Details.Member()

    /// The member epoch: the epoch of the target assignment that the member has reached.
    var epoch = MemberEpoch.joining
    /// The previous epoch, accepted in case the response with the new one was lost.
    var previousEpoch: Int32 = -1
    var state = MemberState.stable
    var assigned = Details.Member.emptyAssignment
    var pendingRevocation = Details.Member.emptyAssignment

    init(id: String) { self.id = id }

    /// Creates a copy of `other` under a new id, for a static member that rejoins.
    init(id: String, replacing other: Self) {
        self = other
        self.id = id
        epoch = MemberEpoch.joining
        previousEpoch = MemberEpoch.joining
    }

    var usesClassicProtocol: Bool { details.usesClassicProtocol }

    /// Returns whether the member owns exactly the target of `targetEpoch`.
    func isReconciled(to targetEpoch: Int32) -> Bool { state == .stable && epoch == targetEpoch }

    /// Applies the fields that all heartbeats have. Omitted fields are unchanged.
    mutating func update(from request: some GroupHeartbeatRequest, _ client: GroupClient) {
        instanceID = request.instanceID ?? instanceID
        rackID = request.rackID ?? rackID
        if request.rebalanceTimeoutMs != -1 { rebalanceTimeoutMs = request.rebalanceTimeoutMs }
        clientID = client.clientID
        clientHost = client.host
    }

    /// Sets the member epoch to a negative value that marks it as having left. Drops its pending
    /// revocation, and resets the epochs at which its partitions or tasks were assigned.
    mutating func leave(withEpoch epoch: Int32) {
        self.epoch = epoch
        pendingRevocation = Details.Member.emptyAssignment
        details.resetAssignmentEpochs(of: &assigned)
    }

    // MARK: Records

    /// `state` as the current assignment record encodes it.
    var stateCode: Int8 {
        get { state.rawValue + (state == .unknown ? 0 : Details.Member.stableStateCode) }
        set {
            state = MemberState(rawValue: newValue &- Details.Member.stableStateCode) ?? .unknown
        }
    }

    func metadataRecord(of group: String) -> GroupRecord { Details.metadataRecord(group, id, self) }

    func assignmentRecord(of group: String) -> GroupRecord {
        Details.assignmentRecord(group, id, self)
    }
}

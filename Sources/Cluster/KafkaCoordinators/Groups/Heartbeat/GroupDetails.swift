import KafkaConfig
import KafkaText
import KafkaWire

/// The part of a heartbeat-based group that is specific to its type: consumer (KIP-848), streams
/// (KIP-1071) or share (KIP-932).
///
/// The types in this directory implement membership, epochs, the target assignment, reconciliation
/// and timers for all group types. A group type supplies its additional state as an instance of
/// this protocol, and its records and deviations as the hooks below. Its heartbeat handler calls
/// the shared steps in this order: `draft`, `checkCapacity`, `member`, `updateTarget`, `reconcile`,
/// `commit`, `setTimers`.
protocol GroupDetails {
    /// The additional fields of a member.
    associatedtype Member: MemberDetails
    /// One member's part of the target assignment.
    associatedtype Target: Equatable
    /// State that is not in the log, and is lost when the coordinator moves.
    associatedtype Transient

    /// The group type as ListGroups spells it, such as `consumer`.
    static var typeName: String { get }
    /// The config keys for groups of this type.
    static var configKeys: MembershipKeys { get }
    static var emptyTarget: Target { get }
    static var initialTransient: Transient { get }
    /// Returns the broker's configs for groups of this type.
    static func settings(in settings: GroupSettings) -> GroupSettings.Membership
    /// Returns `group` if it is of this type.
    static func unwrap(_ group: Group) -> HeartbeatGroup<Self>?
    static func wrap(_ group: HeartbeatGroup<Self>) -> Group

    /// Creates the state of a new group.
    init()

    // MARK: Replay

    /// Returns the group that a record belongs to, or `nil` for a record of another group type.
    static func owner(of record: GroupRecord) -> (groupID: String, isTombstone: Bool)?
    /// Applies the type-specific part of a record. Returns its effect on the shared state, if any.
    mutating func apply(_ record: GroupRecord) -> GroupChange<Self>?
    /// Updates derived indexes after a member was added, changed or removed.
    mutating func replace(_ old: HeartbeatMember<Self>?, with new: HeartbeatMember<Self>?)
    /// Returns the topics that the group may have started or stopped depending on since the last
    /// call.
    mutating func takeChangedTopics() -> UTF8Set
    /// Returns whether a change to the topic's metadata affects the assignment.
    func watches(_ topic: String) -> Bool
    /// Whether the group still has records that are deleted after its group epoch record, such as a
    /// streams topology. The group exists until they are deleted too. Defaults to `false`.
    var hasTrailingRecords: Bool { get }
    /// Updates the group's in-memory state when replay leaves the group without members.
    static func didEmpty(_ transient: inout Transient)

    // MARK: Records

    // Each of the following functions builds one `__consumer_offsets` record of the group, or its
    // tombstone if the last argument is `nil`.
    static func metadataRecord(
        _ groupID: String, _ memberID: String, _ member: HeartbeatMember<Self>?
    ) -> GroupRecord
    static func assignmentRecord(
        _ groupID: String, _ memberID: String, _ member: HeartbeatMember<Self>?
    ) -> GroupRecord
    static func targetRecord(_ groupID: String, _ memberID: String, _ target: Target?)
        -> GroupRecord
    static func targetEpochRecord(_ groupID: String, _ epoch: TargetEpoch?) -> GroupRecord
    /// Returns the tombstones that delete the group after its members and target assignment.
    func finalTombstones(of groupID: String) -> [GroupRecord]

    // MARK: Listing and offsets

    /// Whether each partition has one owner, which commits its offset. If not, the group has no
    /// committed offsets and is `Stable` whenever it has members. Defaults to `true`.
    static var ownsPartitions: Bool { get }
    /// Whether the coordinator can compute an assignment for the group. If not, the group's state
    /// is `NotReady`. Defaults to `true`.
    var isReady: Bool { get }
    /// Returns whether a member might be consuming the topic.
    static func isSubscribed(_ state: HeartbeatGroupState<Self>, to topic: String) -> Bool
    /// Returns the epoch at which a partition was assigned to the member, or `nil` if the member
    /// does not own it.
    func assignmentEpoch(
        of partition: Int32, in topic: CommitTarget, for member: HeartbeatMember<Self>
    ) -> Int32?

    // MARK: Joining and leaving

    /// Returns a draft of the group that replaces a classic group when a member joins, or `nil` if
    /// it cannot be replaced. By default, only an empty group can.
    static func draft(
        replacing classic: ClassicGroup, in machine: GroupMachine
    ) throws(GroupError) -> GroupDraft<Self>?
    /// Converts the group to another type if the removal of the members `ids` requires it. Returns
    /// whether it did, which it never does by default.
    static func convert(
        _ state: HeartbeatGroupState<Self>, without ids: [String], in machine: GroupMachine,
        now: ClockReading
    ) -> Bool
    /// Writes the next group epoch after members of `former` were removed from `draft`.
    static func bumpEpoch(
        of draft: inout GroupDraft<Self>, afterRemovalFrom former: HeartbeatGroupState<Self>,
        in machine: GroupMachine
    )
    /// Updates transient state and timers after the members `ids` were removed.
    static func didRemove(
        _ ids: [String], from group: HeartbeatGroup<Self>, in machine: GroupMachine)
}

extension GroupDetails {
    var hasTrailingRecords: Bool { false }
    var isReady: Bool { true }
    static var ownsPartitions: Bool { true }

    static func didEmpty(_ transient: inout Transient) {}

    static func draft(
        replacing classic: ClassicGroup, in machine: GroupMachine
    ) throws(GroupError) -> GroupDraft<Self>? {
        classic.isEmpty ? GroupDraft(replacing: classic) : nil
    }

    static func convert(
        _ state: HeartbeatGroupState<Self>, without ids: [String], in machine: GroupMachine,
        now: ClockReading
    ) -> Bool { false }
}

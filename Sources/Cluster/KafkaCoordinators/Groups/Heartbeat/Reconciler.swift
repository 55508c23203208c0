import KafkaProtocol

/// Moves a member one step toward its target assignment (KIP-848).
///
/// The member first revokes the partitions or tasks that it must lose, and keeps its epoch until it
/// acknowledges that. It then moves to the target epoch and receives those without an owner. It
/// receives the rest in later steps, as other members release them. No partition or task therefore
/// has two owners.
protocol Reconciler {
    associatedtype Details: GroupDetails
    typealias Member = HeartbeatMember<Details>

    /// The unit of assignment in error messages: `partitions` or `tasks`.
    static var unitName: String { get }
    /// The increase of the member epoch when one revocation directly follows another.
    static var epochStepBetweenRevocations: Int32 { get }

    var targetEpoch: Int32 { get }
    /// Whether the member reports an empty assignment.
    var ownsNothing: Bool { get }

    /// Returns whether the member owns, or may own, any part of `assignment`.
    func mayOwn(anyOf assignment: Member.Assignment) -> Bool
    /// Moves `assigned` and `pendingRevocation` toward the target. Returns the member's next state.
    func reassign(_ member: inout Member) -> MemberState
    /// Returns the member's state for a heartbeat in which it cannot move toward its target
    /// assignment. By default, the member is unchanged.
    func hold(_ member: Member) -> Member
}

extension Reconciler {
    func hold(_ member: Member) -> Member { member }

    /// Returns the member after one step, or `nil` if it must rejoin with an empty assignment
    /// because this version does not know its state.
    func step(_ member: Member) -> Member? {
        switch member.state {
        case .stable where member.epoch == targetEpoch: hold(member)
        case .stable, .unreleased: advance(member, from: member.epoch)
        case .unrevoked where mayOwn(anyOf: member.pendingRevocation): hold(member)
        case .unrevoked: advance(member, from: member.epoch + Self.epochStepBetweenRevocations)
        case .unknown: ownsNothing ? advance(member, from: targetEpoch) : nil
        }
    }

    /// Returns the member with its assignment moved toward the target, and with its next epoch.
    ///
    /// - Parameter epoch: The member's next epoch if it has to revoke first.
    private func advance(_ member: Member, from epoch: Int32) -> Member {
        var next = member
        next.state = reassign(&next)
        next.previousEpoch = member.epoch
        next.epoch = next.state == .unrevoked ? epoch : targetEpoch
        return next
    }
}

extension GroupDraft {
    /// Moves a member one step toward its target assignment, and records any change.
    ///
    /// - Parameter isForced: Whether to take the step even if the member has reached its target.
    mutating func reconcile<Step: Reconciler>(
        _ memberID: String, isForced: Bool = false,
        with reconciler: (HeartbeatGroupState<Details>, HeartbeatMember<Details>) -> Step
    ) throws(GroupError) where Step.Details == Details {
        guard let member = state.members[memberID],
            isForced || !member.isReconciled(to: state.assignmentEpoch)
        else { return }
        guard let next = reconciler(state, member).step(member) else {
            throw GroupError(
                .fencedMemberEpoch,
                "The \(Details.typeName) group member is in a unknown state. The member must "
                    + "abandon all its \(Step.unitName) and rejoin.")
        }
        if next != member { write(next.assignmentRecord(of: groupID)) }
    }
}

/// Reconciles the tasks of a streams group member (KIP-1071).
///
/// A standby or warm-up task that is to become active is not revoked, but kept until it can be
/// promoted. A task that is to become a standby changes its role immediately.
struct TaskReconciler: Reconciler {
    typealias Details = StreamsGroupDetails
    static var unitName: String { "tasks" }
    static var epochStepBetweenRevocations: Int32 { 1 }

    let targetEpoch: Int32
    let target: StreamsTasks
    /// The tasks that the member reports owning, or `nil` if not reported.
    let reported: StreamsTasks?
    let holders: TaskHolders

    var ownsNothing: Bool { reported?.isEmpty == true }

    func mayOwn(anyOf tasks: StreamsTasks) -> Bool {
        reported.map { $0.overlaps(tasks) } ?? true
    }

    /// The difference between a member's current and target tasks in one role.
    private struct Change {
        var kept: Set<StreamsTask>
        var revoked: Set<StreamsTask>
        /// The tasks that can be assigned immediately.
        var free: Set<StreamsTask>
        /// Whether other members still hold tasks of this member's target assignment.
        var isWaiting: Bool

        init(
            from held: Set<StreamsTask>, to target: Set<StreamsTask>,
            isTaken: (StreamsTask) -> Bool
        ) {
            kept = held.intersection(target)
            revoked = held.subtracting(target)
            let requested = target.subtracting(held)
            free = requested.filter { !isTaken($0) }
            isWaiting = free.count < requested.count
        }

        /// Marks a task as kept, because it changes its role in place.
        mutating func keep(_ task: StreamsTask) {
            free.remove(task)
            kept.insert(task)
        }
    }

    func reassign(_ member: inout StreamsGroupMember) -> MemberState {
        let held = member.assigned
        let process = member.details.processID
        // A task is unavailable while another member of the same process has it as a standby or
        // warm-up task, because both would use the same state directory.
        func isCopied(_ task: StreamsTask, besides own: StreamsTasks) -> Bool {
            holders.isStandby(task, in: process) && !own.standby.contains(task)
                || holders.isWarmup(task, in: process) && !own.warmup.contains(task)
        }
        let active = Change(from: held.active, to: target.active) {
            holders.isActive($0) || isCopied($0, besides: held)
        }
        var standby = Change(from: held.standby, to: target.standby) {
            holders.isActive($0, in: process) && !held.active.contains($0)
                || isCopied($0, besides: held)
        }
        var warmup = Change(from: held.warmup, to: target.warmup) {
            holders.isActive($0, in: process) || isCopied($0, besides: held)
        }
        for task in held.active.union(held.warmup) where standby.free.contains(task) {
            standby.keep(task)
            warmup.revoked.remove(task)
        }
        for task in held.standby where warmup.free.contains(task) {
            warmup.keep(task)
            standby.revoked.remove(task)
        }
        standby.revoked.subtract(target.active)
        warmup.revoked.subtract(target.active)
        let revoked = StreamsTasks(
            active: active.revoked, standby: standby.revoked, warmup: warmup.revoked)
        let isRevoking = !revoked.isEmpty && mayOwn(anyOf: revoked)
        // Keep standby and warm-up copies of the target's active tasks until they are promoted.
        let promoted = target.active.subtracting(isRevoking ? [] : active.free)
        standby.kept.formUnion(held.standby.intersection(promoted))
        warmup.kept.formUnion(held.warmup.intersection(promoted))

        member.assigned = StreamsTasks(
            active: active.kept, standby: standby.kept, warmup: warmup.kept)
        member.pendingRevocation = isRevoking ? revoked : StreamsTasks()
        if !isRevoking {
            member.assigned.active.formUnion(active.free)
            member.assigned.standby.formUnion(standby.free)
            member.assigned.warmup.formUnion(warmup.free)
            for task in active.free { member.details.assignmentEpochs[task] = targetEpoch }
        }
        let owned = member.assigned.active.union(member.pendingRevocation.active)
        member.details.assignmentEpochs = member.details.assignmentEpochs.filter {
            owned.contains($0.key)
        }
        if isRevoking { return .unrevoked }
        return active.isWaiting || standby.isWaiting || warmup.isWaiting ? .unreleased : .stable
    }
}

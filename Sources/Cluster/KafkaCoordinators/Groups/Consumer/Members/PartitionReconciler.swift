import KafkaWire

/// Reconciles the partitions of a consumer group member.
struct PartitionReconciler: Reconciler {
    typealias Details = ConsumerGroupDetails
    static var unitName: String { "partitions" }
    static var epochStepBetweenRevocations: Int32 { 0 }

    let targetEpoch: Int32
    let target: PartitionsByTopic
    /// The topics that the member now subscribes to. It neither keeps nor receives partitions of
    /// other topics, even if an older target assignment has them.
    let subscribed: Set<KafkaUUID>
    let hasSubscriptionChanged: Bool
    /// The partitions that the member reports owning, or `nil` if not reported.
    let reported: PartitionsByTopic?
    /// Whether any member owns a partition or is still revoking it.
    let isTaken: (KafkaUUID, Int32) -> Bool

    var ownsNothing: Bool { reported?.isEmpty == true }

    func mayOwn(anyOf partitions: EpochsByTopic) -> Bool {
        guard let reported else { return true }
        return reported.contains { topic, held in
            guard let pending = partitions[topic] else { return false }
            return held.contains { pending[$0] != nil }
        }
    }

    /// Revokes the topics that the member no longer subscribes to, deferring all other changes.
    func hold(_ member: ConsumerGroupMember) -> ConsumerGroupMember {
        guard hasSubscriptionChanged else { return member }
        let dropped = member.assigned.filter { !subscribed.contains($0.key) }
        guard !dropped.isEmpty else { return member }
        var next = member
        next.previousEpoch = member.epoch
        next.assigned = member.assigned.filter { subscribed.contains($0.key) }
        let pending = member.pendingRevocation.merging(dropped) { old, new in
            old.merging(new) { $1 }
        }
        guard mayOwn(anyOf: pending) else { return next }
        next.pendingRevocation = pending
        next.state = .unrevoked
        return next
    }

    func reassign(_ member: inout ConsumerGroupMember) -> MemberState {
        let plan = plan(for: member)
        member.assigned = plan.kept
        if !plan.revoked.isEmpty, mayOwn(anyOf: plan.revoked) {
            sometimes(.partitionsRevoked)
            member.pendingRevocation = plan.revoked
            return .unrevoked
        }
        member.pendingRevocation = [:]
        for (topic, partitions) in plan.free {
            for partition in partitions {
                member.assigned[topic, default: [:]][partition] = targetEpoch
            }
        }
        return plan.isWaiting ? .unreleased : .stable
    }

    private struct Plan {
        var kept: EpochsByTopic = [:]
        var revoked: EpochsByTopic = [:]
        /// The partitions that can be assigned immediately.
        var free: PartitionsByTopic = [:]
        /// Whether other members still own partitions of this member's target assignment.
        var isWaiting = false
    }

    private func plan(for member: ConsumerGroupMember) -> Plan {
        var plan = Plan()
        let requested = target.filter { subscribed.contains($0.key) }
        for (topic, held) in member.assigned {
            let goal = Set(requested[topic] ?? [])
            let kept = held.filter { goal.contains($0.key) }
            let revoked = held.filter { !goal.contains($0.key) }
            if !kept.isEmpty { plan.kept[topic] = kept }
            if !revoked.isEmpty { plan.revoked[topic] = revoked }
        }
        for (topic, partitions) in requested {
            for partition in partitions where member.assigned[topic]?[partition] == nil {
                // The member can keep a partition that it was revoking itself.
                let isOwn = member.pendingRevocation[topic]?[partition] != nil
                if isOwn || !isTaken(topic, partition) || PlantedBug.doubleOwner.isPlanted {
                    plan.free[topic, default: []].append(partition)
                } else {
                    sometimes(.partitionAwaited)
                    plan.isWaiting = true
                }
            }
        }
        return plan
    }
}

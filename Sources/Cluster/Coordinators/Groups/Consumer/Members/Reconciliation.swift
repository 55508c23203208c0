import KafkaWire

/// Moves a member one step toward its target assignment (KIP-848).
///
/// The member first revokes the partitions that it must lose, and keeps its epoch until it
/// acknowledges that. It then moves to the target epoch and receives the unowned partitions. It
/// receives the rest in later steps, as other members release them. A partition therefore never has
/// two owners.
struct Reconciliation {
    let targetEpoch: Int32
    let target: PartitionsByTopic
    /// The member's current subscription. It neither keeps nor receives other topics, even if an
    /// older target has them.
    let subscribed: Set<KafkaUUID>
    let hasSubscriptionChanged: Bool
    /// The partitions that the member reports owning, or `nil` if not reported.
    let reported: PartitionsByTopic?
    /// Whether any member owns a partition or is still revoking it.
    let isTaken: (KafkaUUID, Int32) -> Bool

    /// Returns the member after one step, or `nil` if it must rejoin without partitions because
    /// this version does not know its state.
    func step(_ member: ConsumerGroupMember) -> ConsumerGroupMember? {
        switch member.state {
        case .stable:
            if member.epoch != targetEpoch { return advance(member, from: member.epoch) }
            return hasSubscriptionChanged ? dropUnsubscribed(member) : member
        case .unrevokedPartitions:
            guard stillHas(member.pendingRevocation) else {
                return advance(member, from: member.epoch)
            }
            return hasSubscriptionChanged ? dropUnsubscribed(member) : member
        case .unreleasedPartitions:
            return advance(member, from: member.epoch)
        case .unknown:
            guard let reported, reported.isEmpty else { return nil }
            return advance(member, from: targetEpoch)
        }
    }

    /// Whether the member has, or may have, any of `partitions`.
    private func stillHas(_ partitions: EpochsByTopic) -> Bool {
        guard let reported else { return true }
        return reported.contains { topic, held in
            guard let pending = partitions[topic] else { return false }
            return held.contains { pending[$0] != nil }
        }
    }

    /// Revokes the topics that the member no longer subscribes to, deferring all other changes.
    private func dropUnsubscribed(_ member: ConsumerGroupMember) -> ConsumerGroupMember {
        let dropped = member.assigned.filter { !subscribed.contains($0.key) }
        guard !dropped.isEmpty else { return member }
        var next = member
        next.previousEpoch = member.epoch
        next.assigned = member.assigned.filter { subscribed.contains($0.key) }
        let pending = member.pendingRevocation.merging(dropped) { old, new in
            old.merging(new) { $1 }
        }
        guard stillHas(pending) else { return next }
        next.pendingRevocation = pending
        next.state = .unrevokedPartitions
        return next
    }

    private func advance(
        _ member: ConsumerGroupMember, from epoch: Int32
    ) -> ConsumerGroupMember {
        let plan = plan(for: member)
        var next = member
        next.previousEpoch = member.epoch
        next.assigned = plan.kept
        if !plan.revoked.isEmpty, stillHas(plan.revoked) {
            sometimes(.partitionsRevoked)
            next.epoch = epoch
            next.pendingRevocation = plan.revoked
            next.state = .unrevokedPartitions
            return next
        }
        next.epoch = targetEpoch
        next.pendingRevocation = [:]
        for (topic, partitions) in plan.free {
            for partition in partitions {
                next.assigned[topic, default: [:]][partition] = targetEpoch
            }
        }
        next.state = plan.isWaiting ? .unreleasedPartitions : .stable
        return next
    }

    private struct Plan {
        var kept: EpochsByTopic = [:]
        var revoked: EpochsByTopic = [:]
        /// The partitions that can be assigned immediately.
        var free: PartitionsByTopic = [:]
        /// Whether other members still own part of the target.
        var isWaiting = false
    }

    private func plan(for member: ConsumerGroupMember) -> Plan {
        var plan = Plan()
        let wanted = target.filter { subscribed.contains($0.key) }
        for (topic, held) in member.assigned {
            let goal = Set(wanted[topic] ?? [])
            let kept = held.filter { goal.contains($0.key) }
            let revoked = held.filter { !goal.contains($0.key) }
            if !kept.isEmpty { plan.kept[topic] = kept }
            if !revoked.isEmpty { plan.revoked[topic] = revoked }
        }
        for (topic, partitions) in wanted {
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

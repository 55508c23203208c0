import KafkaConfig
import KafkaText
import KafkaWire

/// A group that uses the consumer protocol (KIP-848). During a migration, it may include classic
/// protocol members.
typealias ConsumerGroup = HeartbeatGroup<ConsumerGroupDetails>
typealias ConsumerGroupState = HeartbeatGroupState<ConsumerGroupDetails>
typealias ConsumerGroupDraft = GroupDraft<ConsumerGroupDetails>
typealias ConsumerGroupMember = HeartbeatMember<ConsumerGroupDetails>

extension ConsumerGroupDetails: GroupDetails {
    typealias Member = ConsumerMemberDetails
    typealias Target = PartitionsByTopic
    typealias Transient = Void

    static var typeName: String { "consumer" }
    static var configKeys: MembershipKeys { .consumer }
    static var emptyTarget: PartitionsByTopic { [:] }
    static var initialTransient: Void { () }
    static func settings(in settings: GroupSettings) -> GroupSettings.Membership {
        settings.consumer
    }
    static func wrap(_ group: ConsumerGroup) -> Group { .consumer(group) }
    static func unwrap(_ group: Group) -> ConsumerGroup? {
        if case .consumer(let group) = group { group } else { nil }
    }

    static func isSubscribed(_ state: ConsumerGroupState, to topic: String) -> Bool {
        state.details.watches(topic)
    }

    func assignmentEpoch(
        of partition: Int32, in topic: CommitTarget, for member: ConsumerGroupMember
    ) -> Int32? {
        member.assigned[topic.id]?[partition] ?? member.pendingRevocation[topic.id]?[partition]
    }

    static func draft(
        replacing classic: ClassicGroup, in machine: GroupMachine
    ) throws(GroupError) -> ConsumerGroupDraft? {
        classic.isEmpty ? GroupDraft(replacing: classic) : try machine.upgradeDraft(of: classic)
    }

    static func convert(
        _ state: ConsumerGroupState, without ids: [String], in machine: GroupMachine,
        now: ClockReading
    ) -> Bool {
        guard machine.shouldDowngrade(state, without: UTF8Set(ids)) else { return false }
        machine.downgrade(state, to: state, without: UTF8Set(ids), isRebalancing: true, now: now)
        return true
    }

    static func bumpEpoch(
        of draft: inout ConsumerGroupDraft, afterRemovalFrom former: ConsumerGroupState,
        in machine: GroupMachine
    ) {
        for pattern in former.details.patternMembers.keys.sortedByBytes()
        where draft.state.details.patternMembers[pattern] == nil {
            draft.write(former.patternRecord(pattern, nil))
        }
        machine.bumpEpoch(of: &draft)
    }

    static func didRemove(_ ids: [String], from group: ConsumerGroup, in machine: GroupMachine) {
        // No topic metadata refresh is needed, because the new group epoch was written with the
        // current metadata hash.
        group.needsMetadataRefresh = false
    }
}

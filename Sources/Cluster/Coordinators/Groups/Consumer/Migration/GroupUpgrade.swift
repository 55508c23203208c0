import KafkaProtocol
import KafkaText
import KafkaWire

/// Upgrades a classic group to a consumer group when the first consumer protocol member joins.
///
/// Members keep their partitions: the last classic assignment becomes the target assignment, with
/// the generation as its epoch. They continue to use JoinGroup, SyncGroup and Heartbeat.
extension GroupMachine {
    /// The allowed directions of online migration (`group.consumer.migration.policy`).
    struct MigrationPolicy {
        let allowsUpgrade: Bool
        let allowsDowngrade: Bool

        init(_ name: String) {
            allowsUpgrade = name == "bidirectional" || name == "upgrade"
            allowsDowngrade = name == "bidirectional" || name == "downgrade"
        }

        /// Whether a group may have members of both protocols.
        var allowsMixing: Bool { allowsUpgrade || allowsDowngrade }
    }

    var migrationPolicy: MigrationPolicy { MigrationPolicy(settings.consumer.migrationPolicy) }

    /// Returns a draft of the consumer group that replaces a classic one.
    func upgradeDraft(of group: ClassicGroup) throws(GroupFault) -> ConsumerGroupDraft {
        try checkUpgrade(of: group)
        var members: [ConsumerGroupMember] = []
        for member in group.sortedMembers { members.append(try upgraded(member, of: group)) }
        var draft = ConsumerGroupDraft(
            ConsumerGroupState(group.groupID), after: group.tombstones())
        draft.write(members.map { $0.metadataRecord(of: group.groupID) })
        let hash = topicSubscriptions.metadataHash(
            of: draft.state.subscribers.keys, environment.metadata)
        draft.write(draft.state.epochRecord(group.generation, metadataHash: hash))
        for member in members {
            let target = member.assigned.mapValues { $0.keys.sorted() }
            draft.write(draft.state.targetRecord(of: member.id, target))
        }
        draft.write(draft.state.targetRecord(epoch: group.generation, timestamp: 0))
        draft.write(members.map { $0.assignmentRecord(of: group.groupID) })
        return draft
    }

    /// The assignor whose user data is safe to drop: in librdkafka, it only repeats the assigned
    /// partitions.
    private static let stickyAssignor = "cooperative-sticky"

    private func checkUpgrade(of group: ClassicGroup) throws(GroupFault) {
        func refused(_ reason: String) -> GroupFault {
            GroupFault(
                .groupIDNotFound,
                "Cannot upgrade classic group \(group.groupID) to consumer group because "
                    + "\(reason).")
        }
        if !migrationPolicy.allowsUpgrade { throw refused("online upgrade is disabled") }
        if group.protocolType != "consumer" {
            throw refused("the group does not use the consumer embedded protocol")
        }
        if group.members.count > Int(settings.consumer.maxSize) {
            throw refused("the group size exceeds the consumer group maximum size")
        }
    }

    private func upgraded(
        _ member: ClassicMember, of group: ClassicGroup
    ) throws(GroupFault) -> ConsumerGroupMember {
        func refused(_ reason: String) -> GroupFault {
            GroupFault(
                .groupIDNotFound,
                "Cannot upgrade classic group \(group.groupID) to consumer group because \(reason)."
            )
        }
        let said = member.metadata(of: group.protocolName ?? group.selectProtocol() ?? "")
        guard let subscription = ClassicProtocolCoding.subscription(said),
            let assignment = ClassicProtocolCoding.assignment(member.assignment)
        else { throw refused("the embedded consumer protocol is malformed") }
        if assignment.userData?.isEmpty == false, group.protocolName != Self.stickyAssignor {
            throw refused("an unsupported custom assignor is in use")
        }
        var upgraded = ConsumerGroupMember(id: member.memberID)
        upgraded.epoch = group.generation
        upgraded.previousEpoch = group.generation
        upgraded.instanceID = member.instanceID
        upgraded.rackID = subscription.rackID.flatMap { $0.isEmpty ? nil : $0 }
        upgraded.rebalanceTimeoutMs = member.rebalanceTimeoutMs
        upgraded.clientID = member.clientID
        upgraded.clientHost = member.clientHost
        upgraded.topicNames = ConsumerGroupMember.normalized(subscription.topics)
        upgraded.assigned = PartitionsByTopic(
            assignment.assignedPartitions.map { ($0.topic, $0.partitions) }, environment.metadata
        ).mapValues { partitions in
            Dictionary(uniqueKeysWithValues: partitions.map { ($0, group.generation) })
        }
        upgraded.classic = .init(
            sessionTimeoutMs: member.sessionTimeoutMs,
            supportedProtocols: member.protocols.map {
                .init(name: $0.name, metadata: $0.metadata)
            })
        return upgraded
    }

    /// Fails the pending requests and cancels the timers of a classic group that is being upgraded.
    /// Its members then rejoin the new consumer group.
    func endForUpgrade(_ group: ClassicGroup) {
        for member in group.sortedMembers {
            answerJoin(member, error: .rebalanceInProgress)
            answerSync(member, error: .rebalanceInProgress)
            cancelSession(member.memberID, of: group)
        }
        for kind in [GroupTimer.Kind.classicJoin, .classicSync] {
            timers.cancel(GroupTimer(kind: kind, group: group.groupID))
        }
    }

    /// Starts the sessions of an upgraded group's classic members.
    func beginClassicSessions(of state: ConsumerGroupState, _ now: Moment) {
        for member in state.members.valuesSortedByKey() {
            guard let classic = member.classic else { continue }
            setClassicSession(of: member.id, in: state.groupID, classic.sessionTimeoutMs, now)
        }
    }

    func setClassicSession(
        of member: String, in group: String, _ timeoutMs: Int32, _ now: Moment
    ) {
        timers.set(
            GroupTimer(kind: .consumerSession, group: group, member: member),
            at: now.monotonicMs + Int64(timeoutMs))
    }
}

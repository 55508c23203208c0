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

    var migrationPolicy: MigrationPolicy { MigrationPolicy(settings.migrationPolicy) }

    /// Returns a draft of the consumer group that replaces a classic one.
    func upgradeDraft(of group: ClassicGroup) throws(GroupError) -> ConsumerGroupDraft {
        try checkUpgrade(of: group)
        var members: [ConsumerGroupMember] = []
        for member in group.sortedMembers { members.append(try upgraded(member, of: group)) }
        var draft = ConsumerGroupDraft(replacing: group)
        draft.write(members.map { $0.metadataRecord(of: group.groupID) })
        let hash = topicSubscriptions.metadataHash(
            of: draft.state.details.subscribers.keys, environment.metadata)
        draft.write(draft.state.epochRecord(group.generation, metadataHash: hash))
        for member in members {
            let target = member.assigned.mapValues { $0.keys.sorted() }
            draft.write(draft.state.targetRecord(of: member.id, target))
        }
        draft.write(draft.state.targetRecord(epoch: group.generation, timestamp: 0))
        draft.write(members.map { $0.assignmentRecord(of: group.groupID) })
        return draft
    }

    /// The only client-side assignor whose user data does not block an upgrade to the consumer
    /// protocol. In librdkafka, that data only repeats the assigned partitions, so it can be
    /// dropped.
    private static let stickyAssignor = "cooperative-sticky"

    private func checkUpgrade(of group: ClassicGroup) throws(GroupError) {
        if !migrationPolicy.allowsUpgrade { throw group.upgradeError("online upgrade is disabled") }
        if group.protocolType != "consumer" {
            throw group.upgradeError("the group does not use the consumer embedded protocol")
        }
        if group.members.count > Int(settings.consumer.maxSize) {
            throw group.upgradeError("the group size exceeds the consumer group maximum size")
        }
    }

    private func upgraded(
        _ member: ClassicMember, of group: ClassicGroup
    ) throws(GroupError) -> ConsumerGroupMember {
        let metadata = member.metadata(of: group.protocolName ?? group.selectProtocol() ?? "")
        guard let subscription = ClassicProtocolCoding.subscription(metadata),
            let assignment = ClassicProtocolCoding.assignment(member.assignment)
        else { throw group.upgradeError("the embedded consumer protocol is malformed") }
        if assignment.userData?.isEmpty == false, group.protocolName != Self.stickyAssignor {
            throw group.upgradeError("an unsupported custom assignor is in use")
        }
        var upgraded = ConsumerGroupMember(id: member.memberID)
        upgraded.epoch = group.generation
        upgraded.previousEpoch = group.generation
        upgraded.instanceID = member.instanceID
        upgraded.rackID = subscription.rackID.flatMap { $0.isEmpty ? nil : $0 }
        upgraded.rebalanceTimeoutMs = member.rebalanceTimeoutMs
        upgraded.clientID = member.clientID
        upgraded.clientHost = member.clientHost
        upgraded.details.topicNames = ConsumerMemberDetails.normalized(subscription.topics)
        upgraded.assigned = PartitionsByTopic(
            assignment.assignedPartitions.map { ($0.topic, $0.partitions) }, environment.metadata
        ).mapValues { partitions in
            Dictionary(uniqueKeysWithValues: partitions.map { ($0, group.generation) })
        }
        upgraded.details.classic = .init(
            sessionTimeoutMs: member.sessionTimeoutMs,
            supportedProtocols: member.protocols.map {
                .init(name: $0.name, metadata: $0.metadata)
            })
        return upgraded
    }

    /// Commits a draft. If it upgrades a classic group, this fails that group's pending requests,
    /// so that its members rejoin, and moves their sessions to the consumer group.
    func commitWithUpgrade(_ draft: consuming ConsumerGroupDraft, _ now: ClockReading) {
        guard case .classic(let classic) = groups[draft.groupID], !classic.isEmpty else {
            commit(draft)
            return
        }
        for member in classic.sortedMembers {
            respondToJoin(member, error: .rebalanceInProgress)
            respondToSync(member, error: .rebalanceInProgress)
            cancelSession(member.memberID, of: classic)
        }
        for kind in [GroupTimer.Kind.classicJoin, .classicSync] {
            timers.cancel(GroupTimer(kind: kind, group: classic.groupID))
        }
        let members = commit(draft)?.state.members.valuesSortedByKey() ?? []
        for member in members {
            guard let timeoutMs = member.details.classic?.sessionTimeoutMs else { continue }
            restartSession(of: member.id, in: classic.groupID, timeoutMs: timeoutMs, now)
        }
    }
}

extension ClassicGroup {
    fileprivate func upgradeError(_ reason: String) -> GroupError {
        GroupError(
            .groupIDNotFound,
            "Cannot upgrade classic group \(groupID) to consumer group because \(reason).")
    }
}

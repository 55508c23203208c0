import KafkaProtocol
import KafkaText
import KafkaWire

/// Downgrades a consumer group to a classic group when its last consumer protocol member leaves.
///
/// The group epoch becomes the generation, and the target assignment becomes the members'
/// assignment. The group then rebalances unless nothing has changed.
extension GroupMachine {
    /// Returns whether removing the members `ids` downgrades the group.
    func shouldDowngrade(_ state: ConsumerGroupState, without ids: UTF8Set) -> Bool {
        let rest = state.members.values.filter { !ids.contains($0.id) }
        return !rest.isEmpty && rest.allSatisfy(\.usesClassicProtocol)
            && migrationPolicy.allowsDowngrade && rest.count <= Int(settings.maxSize)
    }

    /// Replaces `former` with a classic group.
    ///
    /// - Parameter next: The state to convert, whose remaining members all use the classic
    ///   protocol.
    func downgrade(
        _ former: ConsumerGroupState, to next: ConsumerGroupState, without ids: UTF8Set,
        isRebalancing: Bool, now: ClockReading
    ) {
        let classic = ClassicGroup(former.groupID, stateSinceMs: now.wallMs)
        for member in next.members.valuesSortedByKey()
        where !ids.contains(member.id) {
            guard let metadata = member.details.classic else { continue }
            classic.add(
                ClassicMember(member, metadata, assignment: assignment(of: member, in: next)),
                type: "consumer")
        }
        classic.resumeAfterDowngrade(generation: next.groupEpoch, now)
        let tombstones = former.tombstones()
        // Keep the in-memory classic group instead of rebuilding it from its record, which stores
        // only the selected protocol of each member.
        writeWithoutReplay(tombstones + [classic.record])
        for tombstone in tombstones { replay(tombstone, of: ConsumerGroupDetails.self) }
        groups[former.groupID] = .classic(classic)
        for id in former.members.keys { cancelTimers(of: id, in: former.groupID) }
        for member in classic.sortedMembers { scheduleSession(member, of: classic, now) }
        if isRebalancing { prepareRebalance(classic, now) }
    }

    /// Returns the member's target assignment, encoded in the version of its subscription.
    private func assignment(
        of member: ConsumerGroupMember, in state: ConsumerGroupState
    ) -> [UInt8] {
        ClassicProtocolCoding.written(
            state.target(of: member.id).classicAssignment(environment.metadata),
            for: member.classicSubscription)
    }
}

extension ClassicMember {
    fileprivate convenience init(
        _ member: ConsumerGroupMember,
        _ metadata: ConsumerGroupMemberMetadataValue.ClassicMemberMetadata, assignment: [UInt8]
    ) {
        self.init(
            memberID: member.id, instanceID: member.instanceID, clientID: member.clientID,
            clientHost: member.clientHost, rebalanceTimeoutMs: member.rebalanceTimeoutMs,
            sessionTimeoutMs: metadata.sessionTimeoutMs,
            protocols: metadata.supportedProtocols.map {
                .init(name: $0.name, metadata: $0.metadata)
            },
            assignment: assignment)
    }
}

extension ConsumerGroupMember {
    /// The raw subscription of a classic protocol member.
    var classicSubscription: [UInt8] { details.classic?.supportedProtocols.first?.metadata ?? [] }
}

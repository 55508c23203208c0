import KafkaProtocol
import KafkaText
import KafkaWire

/// A consumer's state for the current generation of its classic group.
struct ClassicGenerationState {
    var assignor: Assignor?
    /// The subscriptions of all members, if this member is the leader.
    var members: [MemberSubscription] = []
    /// Whether the leader must skip assignment and keep the current one (KIP-814).
    var keepsAssignment = false
    /// The partition counts that the assignment was computed from; 0 for a missing or denied topic.
    var counts: UTF8Dictionary<Int>?
    /// The topics in the last JoinGroup request.
    var topics: [String] = []
    /// The partitions owned in the last generation, for sticky assignors.
    var lastOwned: [TopicPartition] = []
    var lastGeneration: Int32 = -1
}

extension GroupSettings {
    /// Whether all configured assignors are cooperative, so that a rebalance revokes only the
    /// partitions that move (KIP-429).
    var isCooperative: Bool { assignors.allSatisfy(\.isCooperative) }
}

/// The consumer protocol of classic groups: subscriptions and assignments.
extension ConsumerCore {
    mutating func advanceClassic(_ now: ClientInstant) {
        retryDeniedTopics(now)
        let isRevoking = group?.revocation != nil
        do throws(ClientError) {
            try group?.member.sendHeartbeat(&network, now, isRevoking: isRevoking)
            guard let group, group.revocation == nil, group.member.isDue(now) else { return }
            switch group.member.state {
            case .out: if !hasCommitsOfRevoked { try join(now) }
            case .assigning: try assignMembers(now)
            case .stable:
                if group.member.mustRejoin || hasSubscriptionChanged(group) { rejoin() }
            case .joining, .syncing, .leaving, .left, .failed: break
            }
        } catch { failGroup(error, now) }
    }

    /// Refreshes the metadata of denied topics, of which no partition is assigned and fetched. The
    /// reader gets the error if no other topic is subscribed.
    private mutating func retryDeniedTopics(_ now: ClientInstant) {
        guard case .topics(let names)? = group?.subscription,
            group?.nextDenialCheck.map({ $0 <= now }) ?? true
        else { return }
        let denied = names.filter {
            network.metadata.topics[$0]?.error == .topicAuthorizationFailed
        }
        group?.nextDenialCheck = denied.isEmpty ? nil : now + Self.denialPause
        guard let first = denied.first else { return }
        network.refresh.request()
        if denied.count == names.count, order.isEmpty {
            emit(.metadataError(.topicAuthorizationFailed, topic: first))
        }
    }

    /// Returns whether a rebalance is needed: for the leader, if partition counts have changed; for
    /// any member, if its pattern matches different topics.
    private func hasSubscriptionChanged(_ group: ConsumerGroup) -> Bool {
        guard let counts = group.shares.counts else { return false }
        if case .pattern = group.subscription,
            !group.topics(network.metadata).hasSameBytes(as: group.shares.topics)
        {
            return true
        }
        return counts.contains { topic, count in
            let now = network.metadata.topics[topic]
            return now?.error == nil && (now?.partitions.count ?? count) != count
        }
    }

    /// Rejoins the group. Unless the member is cooperative, it revokes all partitions first.
    private mutating func rejoin() {
        group?.member.rejoin()
        if group?.settings.isCooperative == false, !order.isEmpty { revoke(order) }
    }

    private mutating func join(_ now: ClientInstant) throws(ClientError) {
        guard let node = group?.member.readyCoordinator(&network, now),
            network.metadata.version > 0, let group
        else { return }
        let topics = group.topics(network.metadata)
        let offers = try offers(group, topics)
        try self.group?.member.join(offers, at: node, &network, now)
        self.group?.rebalancing = group.rebalancing ?? now
        self.group?.shares.topics = topics
    }

    private func offers(
        _ group: ConsumerGroup, _ topics: [String]
    ) throws(ClientError) -> [Member.Offer] {
        let isCooperative = group.settings.isCooperative
        var subscription = MemberSubscription(
            memberID: group.member.memberID, instanceID: group.settings.instanceID, topics: topics)
        subscription.owned = isCooperative ? order : group.shares.lastOwned
        subscription.generation = group.shares.lastGeneration
        do throws(WireError) {
            return try group.settings.assignors.map { assignor throws(WireError) in
                var reported = subscription
                if assignor != .sticky, !isCooperative { reported.owned = [] }
                return .init(name: assignor.rawValue, metadata: try reported.encoded(for: assignor))
            }
        } catch {
            throw .invalidState("cannot encode the subscription: \(error)")
        }
    }

    /// Starts a new group generation after JoinGroup. If this member is the leader, it decodes all
    /// members' subscriptions in order to compute the assignment.
    mutating func begin(_ generation: Member.Generation, _ now: ClientInstant) {
        guard let assignor = Assignor(rawValue: generation.protocolName) else { return }
        group?.shares.assignor = assignor
        group?.shares.keepsAssignment = generation.keepsAssignment
        group?.shares.counts = nil
        do throws(WireError) {
            group?.shares.members = try generation.peers.map { peer throws(WireError) in
                try MemberSubscription(
                    memberID: peer.memberID, instanceID: peer.instanceID, peer.metadata,
                    for: assignor)
            }
        } catch {
            failGroup(
                .malformedResponse("cannot decode a group member's subscription: \(error)"), now)
        }
    }

    /// Sends SyncGroup. The leader first waits for the metadata of all topics and computes the
    /// assignment.
    private mutating func assignMembers(_ now: ClientInstant) throws(ClientError) {
        var assignments: [(memberID: String, assignment: [UInt8])] = []
        if let shares = group?.shares, let assignor = shares.assignor, !shares.members.isEmpty {
            guard let counts = countPartitions(of: shares.members) else { return }
            group?.shares.counts = counts
            let existing = counts.filter { $0.value > 0 }
            let parts =
                shares.keepsAssignment ? [:] : assignor.assign(shares.members, counts: existing)
            do throws(WireError) {
                for (member, part) in parts.sortedByKey() {
                    assignments.append((member, try MemberAssignment.encoded(part)))
                }
            } catch {
                throw .invalidState("cannot encode the assignment: \(error)")
            }
        }
        guard let node = group?.member.readyCoordinator(&network, now) else { return }
        try group?.member.assign(assignments, at: node, &network, now)
    }

    /// Returns the partition counts of all subscribed topics; `nil` until their metadata is
    /// available.
    private mutating func countPartitions(of members: [MemberSubscription]) -> UTF8Dictionary<Int>?
    {
        var counts: UTF8Dictionary<Int> = [:]
        for topic in UTF8Set(members.flatMap(\.topics)).sortedByBytes() {
            network.refresh.add(topic)
            let known = network.metadata.topics[topic]
            guard known != nil || network.refresh.wantsAll else { return nil }
            counts[topic] = known?.error == nil ? known?.partitions.count ?? 0 : 0
        }
        return counts
    }

    /// Applies the assignment from the group's leader.
    mutating func follow(_ assignment: [UInt8], _ now: ClientInstant) {
        let assigned: Set<TopicPartition>
        do throws(WireError) { assigned = Set(try MemberAssignment.decoded(assignment)) } catch {
            return failGroup(.malformedResponse("cannot decode the assignment: \(error)"), now)
        }
        if let began = group?.rebalancing.take() { network.statistics.recordRebalance(now - began) }
        let generation = group?.member.epoch ?? -1
        group?.shares.lastOwned = assigned.sorted()
        group?.shares.lastGeneration = generation
        let owned = Set(order)
        let gone = owned.subtracting(assigned)
        add(assigned.subtracting(owned).sorted(), now)
        if !gone.isEmpty {
            // Rejoin, so that the group can assign the revoked partitions to the members waiting
            // for them.
            revoke(gone.sorted())
            group?.member.mustRejoin = true
        }
    }
}

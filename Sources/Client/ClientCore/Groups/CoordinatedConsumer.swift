import KafkaProtocol
import KafkaWire

/// A member's assignment state with the `consumer` protocol.
struct ConsumerTarget {
    /// The target assignment from the coordinator.
    var wanted: [ConsumerGroupHeartbeatResponse.TopicPartitions]?
    /// The owned partitions last reported to the coordinator.
    var reported: [TopicPartition]?
}

/// The `consumer` group protocol (KIP-848). Heartbeats carry the subscription and the owned
/// partitions, and responses carry the target assignment. Partitions are revoked before new ones
/// are added.
extension ConsumerCore {
    mutating func advanceConsumerProtocol(_ now: ClientInstant) {
        reconcile(now)
        guard let group, group.member.isHeartbeatDue(now, hasChanged: hasOwnershipChange(group)),
            let node = self.group?.member.readyCoordinator(&network, now)
        else { return }
        do throws(ClientError) {
            let version = try network.servedVersion(of: .consumerGroupHeartbeat, node)
            let request = try heartbeat(group, version)
            if reportsOwnedPartitions(group) { self.group?.target.reported = order }
            self.group?.member.sendHeartbeat(request, version: version, at: node, &network, now)
        } catch { failGroup(error, now) }
    }

    /// Returns whether a heartbeat is needed immediately to report changed partition ownership,
    /// because other members may be waiting for the released partitions.
    private func hasOwnershipChange(_ group: ConsumerGroup) -> Bool {
        group.revocation == nil && reportsOwnedPartitions(group)
    }

    /// Returns whether the next heartbeat includes the owned partitions, which lets the coordinator
    /// reassign the revoked ones.
    private func reportsOwnedPartitions(_ group: ConsumerGroup) -> Bool {
        group.member.sendsEverything || (group.target.reported != order && !hasCommitsOfRevoked)
    }

    private func heartbeat(
        _ group: ConsumerGroup, _ version: Int16
    ) throws(ClientError) -> ConsumerGroupHeartbeatRequest {
        var request = ConsumerGroupHeartbeatRequest()
        if group.member.sendsEverything {
            request.serverAssignor = group.settings.remoteAssignor
            if !settings.rack.isEmpty { request.rackID = settings.rack }
            if case .pattern(let text, _) = group.subscription {
                guard version >= 1 else {
                    throw .invalidState(
                        "the group coordinator does not support pattern subscriptions; subscribe "
                            + "to topic names")
                }
                request.subscribedTopicRegex = text
                // An omitted field keeps its earlier value.
                if group.hasChangedKind { request.subscribedTopicNames = [] }
            } else {
                request.subscribedTopicNames = group.topics(network.metadata)
                if group.hasChangedKind, version >= 1 { request.subscribedTopicRegex = "" }
            }
        }
        if reportsOwnedPartitions(group) {
            let owned = group.member.epoch < 0 ? [] : order
            request.topicPartitions = owned.byTopic.map { topic, partitions in
                .init(
                    topicID: network.metadata.topics[topic]?.id ?? .zero, partitions: partitions)
            }
        }
        return request
    }

    mutating func takeTarget(
        _ completion: Completion<Tag>, _ now: ClientInstant
    ) throws(Member.Failure) {
        do throws(Member.Failure) {
            let response = try group?.member.takeHeartbeat(
                of: ConsumerGroupHeartbeatRequest.self, completion, &network, now)
            guard let assignment = response?.assignment else { return }
            // The coordinator waits for the revocation even of a partition that was never added.
            if group?.target.wanted != assignment.topicPartitions { group?.target.reported = nil }
            group?.target.wanted = assignment.topicPartitions
            if group?.rebalancing == nil { group?.rebalancing = now }
        } catch {
            group?.target.reported = nil
            throw error
        }
    }

    /// Reconciles the assignment with the coordinator's target.
    private mutating func reconcile(_ now: ClientInstant) {
        guard let group, group.revocation == nil, group.member.isMember,
            let wanted = group.target.wanted
        else { return }
        var target: Set<TopicPartition> = []
        var knowsAll = true
        for topic in wanted {
            guard let name = network.metadata.name(of: topic.topicID) else {
                network.refresh.request()
                knowsAll = false
                continue
            }
            for number in topic.partitions {
                target.insert(TopicPartition(topic: name, partition: number))
            }
        }
        let owned = Set(order)
        let gone = owned.subtracting(target)
        guard gone.isEmpty else { return revoke(gone.sorted()) }
        add(target.subtracting(owned).sorted(), now)
        guard knowsAll, let began = group.rebalancing else { return }
        network.statistics.recordRebalance(now - began)
        self.group?.rebalancing = nil
    }
}

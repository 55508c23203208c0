import KafkaProtocol
import KafkaWire

extension Controller {
    /// Handles AlterPartition, in which a leader proposes a new ISR (KIP-497, KIP-841, KIP-903) or
    /// reports that it has recovered from an unclean election.
    ///
    /// Errors: STALE_BROKER_EPOCH for the request; per partition UNKNOWN_TOPIC_ID,
    /// UNKNOWN_TOPIC_OR_PARTITION, NOT_CONTROLLER (the leader has newer metadata than this
    /// controller), FENCED_LEADER_EPOCH, INVALID_UPDATE_VERSION, INVALID_REQUEST,
    /// INELIGIBLE_REPLICA, and NEW_LEADER_ELECTED if the change itself moved leadership.
    public func alterPartition(
        _ request: AlterPartitionRequest, context: DecisionContext
    ) -> Decision<AlterPartitionResponse> {
        var decision = Decision(AlterPartitionResponse(), isAtomic: false)
        guard let broker = image.brokers[request.brokerID], broker.epoch == request.brokerEpoch
        else {
            decision.response.errorCode = KafkaError.staleBrokerEpoch.rawValue
            return decision
        }
        let rules = ElectionRules(self)
        for topic in request.topics {
            var results = AlterPartitionResponse.TopicData()
            results.topicID = topic.topicID
            for requested in topic.partitions {
                var result = AlterPartitionResponse.PartitionData()
                result.partitionIndex = requested.partitionIndex
                do throws(DecisionFailure) {
                    let (changed, record) = try alter(
                        topic.topicID, requested, leader: broker.id, rules)
                    if let record { decision.records.append(.partitionChangeRecord(record)) }
                    if changed.leader == broker.id {
                        result.leaderID = changed.leader
                        result.leaderEpoch = changed.leaderEpoch
                        result.isr = changed.isr
                        result.leaderRecoveryState = changed.isRecovering ? 1 : 0
                        result.partitionEpoch = changed.partitionEpoch
                    } else {
                        sometimes(.isrEndsLeadership)
                        result.errorCode = KafkaError.newLeaderElected.rawValue
                    }
                } catch {
                    result.errorCode = error.error.rawValue
                }
                results.partitions.append(result)
            }
            decision.response.topics.append(results)
        }
        return decision
    }

    private func alter(
        _ topicID: KafkaUUID, _ requested: AlterPartitionRequest.PartitionData, leader: Int32,
        _ rules: ElectionRules
    ) throws(DecisionFailure) -> (PartitionImage, PartitionChangeRecord?) {
        guard let topic = image.topics[topicID] else { throw .init(.unknownTopicID) }
        guard let partition = topic[requested.partitionIndex] else {
            throw .init(.unknownTopicOrPartition)
        }
        // AlterPartition version 2 has no broker epochs, so use -1, which skips the epoch check.
        let isr =
            requested.newIsrWithEpochs.isEmpty
            ? requested.newIsr.map { (id: $0, epoch: Int64(-1)) }
            : requested.newIsrWithEpochs.map { (id: $0.brokerID, epoch: $0.brokerEpoch) }
        try validate(requested, isr: isr.map(\.id), of: partition, leader: leader)
        guard isr.allSatisfy({ isEligible($0.id, epoch: $0.epoch) }),
            isr.allSatisfy({ partition.lists.isr.contains($0.id) || !partition.isWithdrawn($0.id) })
        else {
            sometimes(.isrWithAbsentBroker)
            throw .init(.ineligibleReplica)
        }
        var change = rules.changes(in: topic)(partition)
        change.isr = isr.map(\.id)
        change.isRecovering = requested.leaderRecoveryState == 1
        guard let record = change.record() else { return (partition, nil) }
        return (partition.applying(record), record)
    }

    private func isEligible(_ broker: Int32, epoch: Int64) -> Bool {
        if PlantedBug.fencedJoiner.isPlanted { return true }
        guard let registration = image.brokers[broker], registration.isActive else { return false }
        return epoch == -1 || epoch == registration.epoch
    }

    private func validate(
        _ requested: AlterPartitionRequest.PartitionData, isr: [Int32],
        of partition: PartitionImage, leader: Int32
    ) throws(DecisionFailure) {
        if requested.leaderEpoch > partition.leaderEpoch
            || requested.partitionEpoch > partition.partitionEpoch
        {
            throw .init(.notController)
        }
        if requested.leaderEpoch < partition.leaderEpoch {
            sometimes(.isrOfOldLeader)
            throw .init(.fencedLeaderEpoch)
        }
        if leader != partition.leader { throw .init(.invalidRequest) }
        if requested.partitionEpoch < partition.partitionEpoch, !PlantedBug.staleIsr.isPlanted {
            sometimes(.isrOfOldMetadata)
            throw .init(.invalidUpdateVersion)
        }
        let isRecovering = requested.leaderRecoveryState == 1
        guard !isr.isEmpty, Set(isr).count == isr.count, isr.contains(leader),
            isr.allSatisfy(partition.hasReplica(on:)),
            0...1 ~= requested.leaderRecoveryState, !isRecovering || isr.count == 1,
            !isRecovering || partition.isRecovering
        else { throw .init(.invalidRequest) }
    }
}

extension PartitionImage {
    /// Returns the partition after a change that the controller has generated for it.
    func applying(_ record: PartitionChangeRecord) -> PartitionImage {
        var changed = self
        do throws(ReplayError) {
            try changed.apply(record)
        } catch {
            preconditionFailure(
                "cannot apply a partition change that the controller generated: \(error)")
        }
        return changed
    }
}

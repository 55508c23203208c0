import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire

/// The ISR changes that this node's leaders propose to the controller. They are batched into
/// AlterPartition requests, with one request in flight at a time.
final class IsrProposals {
    private let context: NodeContext
    private let table: PartitionTable
    private let channel: ControllerChannel
    private var waiting: [ReplicaKey: IsrProposal] = [:]
    /// Whether an AlterPartition request is in flight.
    private var isInFlight = false
    /// When to retry after a failed request, in monotonic ms.
    private var nextAttempt = Int64.min
    /// The number of consecutive failed requests.
    private var failures = 0
    /// The number of proposals that the controller has rejected.
    private(set) var rejections = 0

    init(_ context: NodeContext, table: PartitionTable, channel: ControllerChannel) {
        self.context = context
        self.table = table
        self.channel = channel
    }

    /// When to retry a failed AlterPartition request, in monotonic ms; `.max` if no retry is
    /// pending.
    var nextAction: Int64 {
        waiting.isEmpty || isInFlight || nextAttempt == .min ? .max : nextAttempt
    }

    /// Adds a proposal, replacing any earlier one for the partition. A leader has one proposal at a
    /// time unless its epoch changes.
    func add(_ proposal: IsrProposal) {
        waiting[ReplicaKey(topicID: proposal.topicID, partition: proposal.partition)] = proposal
    }

    /// Sends the queued proposals. Returns whether a request was sent.
    func step(brokerEpoch: Int64, now: Int64) -> Bool {
        guard !waiting.isEmpty, !isInFlight, channel.knowsController,
            now >= nextAttempt
        else { return false }
        let proposals = removeBatch()
        isInFlight = true
        var request = AlterPartitionRequest(
            brokerID: context.nodeID, brokerEpoch: brokerEpoch)
        for proposal in proposals {
            if request.topics.last?.topicID != proposal.topicID {
                request.topics.append(.init(topicID: proposal.topicID))
            }
            request.topics[request.topics.count - 1].partitions.append(.init(proposal))
        }
        channel.send(request, checking: \.errorCode) { [unowned self] response in
            isInFlight = false
            guard let response else {
                // The partitions are waiting for a result, so retry. Proposals that are stale by
                // then are rejected individually.
                sometimes(.proposalsPutBack)
                requeue(proposals)
                failures += 1
                nextAttempt = context.nextUpdateAttempt(after: failures)
                return
            }
            nextAttempt = .min
            failures = 0
            for (proposal, result) in zip(proposals, response.results(for: proposals)) {
                report(result, of: proposal)
            }
        }
        return true
    }

    /// Removes and returns the proposals for the next request, ordered by topic and partition.
    private func removeBatch() -> [IsrProposal] {
        let ordered = waiting.keys.sorted {
            ($0.topicID, $0.partition) < ($1.topicID, $1.partition)
        }
        let keys = ordered.prefix(ControllerUpdates.maxPartitionsPerRequest)
        return keys.compactMap { waiting.removeValue(forKey: $0) }
    }

    /// Requeues the proposals of a failed request, except where a newer proposal exists.
    private func requeue(_ proposals: [IsrProposal]) {
        for proposal in proposals {
            let key = ReplicaKey(topicID: proposal.topicID, partition: proposal.partition)
            if waiting[key] == nil { waiting[key] = proposal }
        }
    }

    private func report(_ response: IsrProposalResult, of proposal: IsrProposal) {
        guard let cell = table.topics[proposal.topicID]?[proposal.partition] else { return }
        if case .refused = response { rejections += 1 }
        let wakes = cell.locked {
            $0.isrProposalCompleted(proposal, response, durability: context.options.durability)
        }
        context.wake(wakes)
    }
}

extension AlterPartitionRequest.PartitionData {
    init(_ proposal: IsrProposal) {
        self.init(
            partitionIndex: proposal.partition, leaderEpoch: proposal.leaderEpoch.rawValue,
            newIsrWithEpochs: proposal.isr.map {
                .init(brokerID: $0.broker.rawValue, brokerEpoch: $0.brokerEpoch)
            },
            leaderRecoveryState: 0, partitionEpoch: proposal.partitionEpoch)
    }
}

extension AlterPartitionResponse {
    /// Returns the result of each proposal, in the same order.
    func results(for proposals: [IsrProposal]) -> [IsrProposalResult] {
        guard errorCode == KafkaError.none.rawValue else {
            return proposals.map { _ in .refused(errorCode) }
        }
        var results: [ReplicaKey: IsrProposalResult] = [:]
        for topic in topics {
            for found in topic.partitions {
                let key = ReplicaKey(topicID: topic.topicID, partition: found.partitionIndex)
                guard found.errorCode == KafkaError.none.rawValue else {
                    results[key] = .refused(found.errorCode)
                    continue
                }
                results[key] = .accepted(
                    leaderEpoch: LeaderEpoch(found.leaderEpoch),
                    partitionEpoch: found.partitionEpoch, isr: found.isr.map { BrokerID($0) })
            }
        }
        return proposals.map {
            results[ReplicaKey(topicID: $0.topicID, partition: $0.partition)]
                ?? .refused(KafkaError.unknownServerError.rawValue)
        }
    }
}

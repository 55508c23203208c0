import ClusterController
import KafkaProtocol
import KafkaWire
import Replication

/// The ISR changes that this node's leaders propose to the controller. They are batched into
/// AlterPartition requests, with one request in flight at a time.
struct IsrProposals {
    fileprivate private(set) var waiting: [Place: IsrProposal] = [:]
    /// Whether an AlterPartition request is in flight.
    fileprivate var isAsking = false
    /// When to retry after a failed request, in monotonic ms.
    fileprivate var nextAttempt = Int64.min
    /// The number of consecutive failed requests.
    fileprivate var failures = 0

    fileprivate struct Place: Hashable, Comparable {
        let topicID: KafkaUUID
        let partition: Int32
        static func < (a: Place, b: Place) -> Bool {
            (a.topicID, a.partition) < (b.topicID, b.partition)
        }
    }

    /// Adds a proposal, replacing any earlier one for the partition. A leader has one proposal at a
    /// time unless its epoch changes.
    fileprivate mutating func add(_ proposal: IsrProposal) {
        waiting[Place(topicID: proposal.topicID, partition: proposal.partition)] = proposal
    }

    /// Removes and returns the proposals for the next request, ordered by topic and partition.
    fileprivate mutating func take() -> [IsrProposal] {
        let places = waiting.keys.sorted().prefix(ControllerUpdates.maxPartitionsPerRequest)
        return places.compactMap { waiting.removeValue(forKey: $0) }
    }

    /// Requeues the proposals of a failed request, except where a newer proposal exists.
    fileprivate mutating func putBack(_ proposals: [IsrProposal]) {
        for proposal in proposals {
            let place = Place(topicID: proposal.topicID, partition: proposal.partition)
            if waiting[place] == nil { waiting[place] = proposal }
        }
    }

    /// When to retry a failed AlterPartition request, in monotonic ms; `.max` if no retry is
    /// pending.
    var nextAction: Int64 {
        waiting.isEmpty || isAsking || nextAttempt == .min ? .max : nextAttempt
    }
}

extension NodeController {
    /// Submits ISR changes to the controller. The results are passed to the partitions' leaders.
    public func propose(_ proposals: [IsrProposal]) {
        for proposal in proposals { isrProposals.add(proposal) }
        settle()
    }

    /// Sends the queued proposals. Returns whether a request was sent.
    func sendIsrProposals(now: Int64) -> Bool {
        guard !isrProposals.waiting.isEmpty, !isrProposals.isAsking, knowsController,
            now >= isrProposals.nextAttempt
        else { return false }
        let proposals = isrProposals.take()
        isrProposals.isAsking = true
        var request = AlterPartitionRequest(
            brokerID: options.nodeID.rawValue, brokerEpoch: brokerEpoch)
        for proposal in proposals {
            if request.topics.last?.topicID != proposal.topicID {
                request.topics.append(.init(topicID: proposal.topicID))
            }
            request.topics[request.topics.count - 1].partitions.append(.init(proposal))
        }
        sendRequest(request) { [unowned self] result in
            isrProposals.isAsking = false
            guard case .success(let response) = result, response.errorCode == 0 else {
                // The partitions are waiting for a result, so retry. Proposals that are stale by
                // then are rejected individually.
                sometimes(.proposalsPutBack)
                isrProposals.putBack(proposals)
                isrProposals.failures += 1
                isrProposals.nextAttempt = nextUpdateAttempt(after: isrProposals.failures)
                return
            }
            isrProposals.nextAttempt = .min
            isrProposals.failures = 0
            for (proposal, result) in zip(proposals, response.results(for: proposals)) {
                report(result, of: proposal)
            }
        }
        return true
    }

    private func report(_ response: IsrProposalResult, of proposal: IsrProposal) {
        guard let cell = table.topics[proposal.topicID]?[proposal.partition] else { return }
        if case .refused = response { counts.failedISRUpdates += 1 }
        effects.wakes += cell.locked {
            $0.isrProposalCompleted(proposal, response, durability: options.durability)
        }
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

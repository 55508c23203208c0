import BrokerMetrics
import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaWire
import PartitionCells

/// Sends a broker's withdrawals and impaired directories to the active controller, from an event
/// loop. The requests are idempotent, and are repeated until the metadata shows their result.
///
/// While the controller thread is blocked, the view may name a former controller. So a request that
/// follows an unsuccessful one goes to all voters. If the loop cannot connect, as without file
/// descriptors, the controller thread sends the request on the connection of its heartbeats.
final class WithdrawalRequests {
    private static let timeoutMs: Int64 = 4000
    /// The longest pause before rejected withdrawals are requested again, in ms.
    static let maxPauseMs: Int64 = 5000

    private var inFlight: Set<BrokerID> = []
    /// Whether no controller has accepted the last request.
    private var isUnanswered = false
    /// Whether a connection to the active controller has failed since the last request.
    private var cannotConnect = false
    /// When a request may next list replicas (monotonic ms).
    private var nextListing = Int64.min
    private var blocked = BlockedMetadata()

    /// Sends a request if there is anything to report.
    func send(
        _ reasons: Withdrawals.Reasons, impaired: Set<String>, on loop: BrokerLoop,
        now: ClockReading
    ) {
        let view = loop.view
        let node = loop.view.settings.nodeID
        guard !reasons.isEmpty || !impaired.isEmpty, view.image.brokers.count > 1,
            view.image.metadataVersion.supportsDirectories
        else { return }
        var request = AssignReplicasToDirsRequest(
            brokerID: node.rawValue, brokerEpoch: view.settings.replication.brokerEpoch)
        request.directories = impaired.sorted().compactMap { view.directoryIDs[$0] }.map {
            .init(id: $0)
        }
        let isBlocked = blocked.check(on: loop, now: now)
        if now.monotonicMs >= nextListing {
            // A broker without metadata cannot serve its healthy directories either.
            let replicas =
                isBlocked ? view.allCells.map { ($0, .diskStalled) } : view.replicas(with: reasons)
            request.directories += Self.entries(replicas, view)
        }
        guard !request.directories.isEmpty else { return }
        let isForAll = exchange(&isUnanswered, with: true)
        if view.activeController == .here || exchange(&cannotConnect, with: false),
            inFlight.insert(node).inserted
        {
            sendLocally(request, on: loop, now: now)
        }
        var voters = isForAll ? view.otherVoters : []
        if case .at(let active, let endpoint) = view.activeController {
            voters.append((active, endpoint))
        }
        for (voter, endpoint) in voters {
            guard view.image.supportsWithdrawals(controller: voter.rawValue),
                inFlight.insert(voter).inserted
            else { continue }
            loop.sendRequest(
                voter, at: endpoint, lane: .heartbeat, request, timeoutMs: Self.timeoutMs
            ) {
                [self, unowned loop, offset = loop.view.imageOffset] outcome, now in
                inFlight.remove(voter)
                if case .failed(.unreachable) = outcome,
                    voter.rawValue == loop.view.activeControllerID
                {
                    cannotConnect = true
                }
                // Heartbeats report an unreachable controller, and the next check retries.
                guard
                    case .success(let response) = outcome.decoded(AssignReplicasToDirsResponse.self)
                else { return }
                handle(response, offset, on: loop, now: now)
            }
        }
    }

    private func sendLocally(
        _ request: AssignReplicasToDirsRequest, on loop: BrokerLoop, now: ClockReading
    ) {
        let callback: Callback<AssignReplicasToDirsResponse> = loop.delayed.callback {
            [self, unowned loop, offset = loop.view.imageOffset] response, now in
            inFlight.remove(loop.view.settings.nodeID)
            handle(response, offset, on: loop, now: now)
        }
        let work = ControllerWork.withdraw(request) { callback.result($0) }
        loop.emit(.controller(ControllerJob(ticket: callback.ticket, work: work)))
    }

    /// Lists the replicas that are not withdrawn yet, unless they are alone in the ISR.
    static func entries(
        _ candidates: [(PartitionCell, WithdrawalReason)], _ view: BrokerView
    )
        -> [AssignReplicasToDirsRequest.DirectoryData]
    {
        let node = view.settings.nodeID.rawValue
        let replicas = candidates.compactMap { cell, reason -> (PartitionCell, WithdrawalReason)? in
            let key = ReplicaKey(cell)
            guard let partition = view.partition(key), !partition.isWithdrawn(node),
                partition.isr.contains(where: { $0 != node })
            else { return nil }
            // As for an unreachable leader, `min.insync.replicas` protects no write then.
            return (cell, view.withdrawals[blocksFollowers: key] ? .unreachable : reason)
        }
        return WithdrawalReason.allCases.compactMap { reason in
            var topics: [AssignReplicasToDirsRequest.TopicData] = []
            for (cell, own) in replicas where own == reason {
                if topics.last?.topicID != cell.topicID {
                    topics.append(.init(topicID: cell.topicID))
                }
                topics[topics.count - 1].partitions.append(
                    .init(partitionIndex: cell.topicPartition.partition))
            }
            return topics.isEmpty ? nil : .init(id: reason.directoryID, topics: topics)
        }
    }

    /// Handles the response to a request that was built from the view at `offset`.
    private func handle(
        _ response: AssignReplicasToDirsResponse, _ offset: Offset, on loop: BrokerLoop,
        now: ClockReading
    ) {
        guard response.errorCode == KafkaError.none.rawValue else { return }
        isUnanswered = false
        let listed = response.directories.flatMap(\.topics).flatMap(\.partitions)
        if listed.contains(where: { $0.errorCode == KafkaError.none.rawValue }) {
            blocked.confirmed(after: offset, now: now.monotonicMs)
        }
        // A long list costs the controller more, so it is repeated less often.
        nextListing = max(
            nextListing, now.monotonicMs + min(Int64(listed.count / 4), Self.maxPauseMs))
    }
}

import ClusterController
import ClusterPeers
import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire

/// Withdraws all replicas of a broker while one of its event loops is blocked (ADR 58). It needs no
/// event loop, takes no partition's lock, and lasts for one incident.
package struct BlockedBroker {
    /// The work for the caller.
    package struct Effects {
        package var wakes: [WaitTicket] = []
        /// Requests to the voters, whose node ids are the request ids.
        package var requests: [PeerRequest] = []
        package var job: ControllerJob?
    }

    private static let timeoutMs: Int64 = 4000

    /// Whether a replica is known to be withdrawn, so that clients are better off elsewhere.
    package private(set) var hasHandedOver = false
    /// The directories that count as stalled. It is unknown which one the loop is waiting for.
    package private(set) var directories: [String] = []
    private var syncs: [SyncMonitor.Token] = []
    private var replicas: [ReplicaKey] = []
    private var inFlight: Set<BrokerID> = []
    /// When a request may next list replicas (monotonic ms).
    private var nextListing = Int64.min

    package init() {}

    /// Reports all directories as impaired from half of the stall limit, and withdraws from all of
    /// it. `local` receives the response of this node's controller, on its thread.
    package mutating func step(
        blockedMs: Int64, _ view: BrokerView, now: ClockReading,
        local: @escaping @Sendable (AssignReplicasToDirsResponse) -> Void
    ) -> Effects {
        var effects = Effects()
        guard blockedMs > view.stallMs / 2 else { return effects }
        if blockedMs >= view.stallMs, directories.isEmpty {
            effects.wakes = stall(view, since: now.monotonicNs - blockedMs * 1_000_000)
        }
        guard view.image.metadataVersion.supportsDirectories else { return effects }
        let node = view.settings.nodeID
        var request = AssignReplicasToDirsRequest(
            brokerID: node.rawValue, brokerEpoch: view.settings.replication.brokerEpoch)
        request.directories = view.directoryIDs.sorted { $0.key < $1.key }.map { .init(id: $1) }
        if !directories.isEmpty, now.monotonicMs >= nextListing {
            let cells = view.allCells
            if cells.contains(where: view.isWithdrawn) { hasHandedOver = true }
            request.directories += WithdrawalRequests.entries(
                cells.map { ($0, .diskStalled) }, view)
        }
        if view.activeController == .here, inFlight.insert(node).inserted {
            let work = ControllerWork.withdraw(request) {
                local($0)
                return .response($0)
            }
            // No request has this ticket, so the first loop ignores the result.
            effects.job = ControllerJob(ticket: WaitTicket.withdrawals, work: work)
        }
        var voters = view.otherVoters
        if case .at(let id, let endpoint) = view.activeController { voters.append((id, endpoint)) }
        for (voter, endpoint) in voters {
            guard view.image.supportsWithdrawals(controller: voter.rawValue),
                inFlight.insert(voter).inserted
            else { continue }
            effects.requests.append(
                PeerRequest(
                    id: UInt64(voter.rawValue), to: endpoint, node: voter, lane: .heartbeat,
                    message: request, timeoutMs: Self.timeoutMs))
        }
        return effects
    }

    private mutating func stall(_ view: BrokerView, since: Int64) -> [WaitTicket] {
        directories = view.directoryIDs.keys.sorted()
        replicas = view.allCells.map { ReplicaKey($0) }
        let begun = directories.map { view.syncs.begin(in: $0, now: since) }
        syncs = begun.map(\.token)
        return begun.flatMap(\.wakes) + setReasons(true, view)
    }

    private func setReasons(_ isOn: Bool, _ view: BrokerView) -> [WaitTicket] {
        Array(Set(replicas.flatMap { view.withdrawals.set(.diskStalled, isOn: isOn, for: $0) }))
    }

    /// Handles a voter's response, which is `nil` if the request has failed. `step` retries.
    package mutating func responded(
        _ voter: BrokerID, _ response: AssignReplicasToDirsResponse?, now: ClockReading
    ) {
        inFlight.remove(voter)
        guard let response, !directories.isEmpty else { return }
        let listed = response.directories.flatMap(\.topics).flatMap(\.partitions)
        if listed.contains(where: { $0.errorCode == 0 }) { hasHandedOver = true }
        let pauseMs = min(Int64(listed.count / 4), WithdrawalRequests.maxPauseMs)
        nextListing = max(nextListing, now.monotonicMs + pauseMs)
    }

    /// Ends the incident, and returns the tickets to wake.
    package mutating func end(_ view: BrokerView) -> [WaitTicket] {
        defer {
            hasHandedOver = false
            directories = []
            syncs = []
            replicas = []
        }
        for token in syncs { view.syncs.cancel(token) }
        return setReasons(false, view)
    }
}

extension BrokerView {
    /// How long a blocked event loop may go unnoticed, in ms. It exceeds the default interval of
    /// heartbeats. `nil` if no other broker could take over, or stalls are ignored.
    package var watchdogMs: Int64? {
        guard stallMs != .max, image.brokers.count > 1,
            image.brokers[settings.nodeID.rawValue] != nil
        else { return nil }
        return 3000
    }
}

import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import PartitionCells

/// Verifies the replicas for which reassignments wait, one at a time, and reports the intact ones
/// to the controller until the metadata shows the result (ADR 71). Used only on the event loop of
/// `ReplicaRepairs`.
final class ReductionChecks {
    /// The pause before a check that waits, or a report, is repeated, in ms.
    private static let retryMs: Int64 = 500
    private static let timeoutMs: Int64 = 10_000

    /// Each of these checks is running, being reported, or in one of the lists.
    private var checks: [TopicPartition: ReductionCheck] = [:]
    /// The last one is next, so that one log is finished before another is started.
    private var ready: [ReductionCheck] = []
    private var paused: [ReductionCheck] = []
    private var intact: [ReductionCheck] = []
    private var isRunning = false
    private var isReporting = false

    /// Starts and drops checks according to a new view.
    func viewChanged(on loop: BrokerLoop) {
        let view = loop.view
        guard !checks.isEmpty || !view.reducing.isEmpty else { return }
        let wanted = view.reducing.filter { _, cell in
            view.partition(ReplicaKey(cell)).flatMap(view.image.verifier)
                == view.settings.nodeID.rawValue
        }
        checks = checks.filter { wanted[$0.key] === $0.value.cell }
        let new = wanted.filter { checks[$0.key] == nil }.sorted { $1.key < $0.key }
            .map { ReductionCheck($0.value) }
        for check in new { checks[check.cell.topicPartition] = check }
        ready = new + ready
        runNext(on: loop)
    }

    private func isWanted(_ check: ReductionCheck) -> Bool {
        checks[check.cell.topicPartition] === check
    }

    private func runNext(on loop: BrokerLoop) {
        while let last = ready.last, !isWanted(last) { ready.removeLast() }
        guard !isRunning, let check = ready.popLast() else { return }
        isRunning = true
        let view = loop.view
        loop.inBackground({ check.step(view, &$0) }) { [self, unowned loop] outcome, now in
            isRunning = false
            switch outcome {
            case .again: ready.append(check)
            case .waiting: pause([check], on: loop, now: now)
            case .intact: intact.append(check)
            }
            report(on: loop, now: now)
            runNext(on: loop)
        }
    }

    private func pause(_ some: [ReductionCheck], on loop: BrokerLoop, now: ClockReading) {
        let hasTimer = !paused.isEmpty
        paused += some
        guard !hasTimer else { return }
        loop.after(Self.retryMs, now: now) { [self] loop, _ in
            ready += exchange(&paused, with: [])
            runNext(on: loop)
        }
    }

    private func report(on loop: BrokerLoop, now: ClockReading) {
        guard !isReporting else { return }
        intact.removeAll { !isWanted($0) }
        let batch = Array(intact.suffix(ControllerUpdates.maxPartitionsPerRequest))
        guard !batch.isEmpty else { return }
        intact.removeLast(batch.count)
        isReporting = true
        send(Self.request(for: batch.map(\.cell), loop.view), on: loop, now: now) {
            [self, unowned loop] now in
            isReporting = false
            // Only the metadata shows success, so the response does not matter.
            pause(batch, on: loop, now: now)
            report(on: loop, now: now)
        }
    }

    private static func request(for cells: [PartitionCell], _ view: BrokerView)
        -> AssignReplicasToDirsRequest
    {
        var request = AssignReplicasToDirsRequest(
            brokerID: view.settings.nodeID.rawValue,
            brokerEpoch: view.settings.replication.brokerEpoch)
        request.directories = [AssignReplicasToDirsRequest.verifiedMarker]
        for cell in cells {
            guard let id = view.directoryIDs[cell.logDirectory] else { continue }
            let topic = AssignReplicasToDirsRequest.TopicData(
                topicID: cell.topicID,
                partitions: [.init(partitionIndex: cell.topicPartition.partition)])
            request.directories.append(.init(id: id, topics: [topic]))
        }
        return request
    }

    private func send(
        _ request: AssignReplicasToDirsRequest, on loop: BrokerLoop, now: ClockReading,
        then: @escaping (ClockReading) -> Void
    ) {
        switch loop.view.activeController {
        case .unknown: then(now)
        case .here:
            let callback: Callback<AssignReplicasToDirsResponse> = loop.delayed.callback {
                then($1)
            }
            let work = ControllerWork.withdraw(request) { callback.result($0) }
            loop.emit(.controller(ControllerJob(ticket: callback.ticket, work: work)))
        case .at(let node, let endpoint):
            loop.sendRequest(node, at: endpoint, lane: .control, request, timeoutMs: Self.timeoutMs)
            {
                then($1)
            }
        }
    }
}

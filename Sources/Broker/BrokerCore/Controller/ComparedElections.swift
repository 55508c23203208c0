import BrokerMetrics
import ClusterController
import KafkaProtocol
import KafkaWire

/// The active controller's elections that compare logs (ADR 57): their reports, schedule and log
/// events. All times are monotonic ms.
struct ComparedElections {
    /// The minimum pause between two passes, each of which visits all leaderless partitions.
    private static let pauseMs: Int64 = 50

    private(set) var logs = ReportedLogs()
    /// When the next pass is due.
    private(set) var nextPass = Int64.max
    private var earliestPass = Int64.min
    /// The waiting partitions of the last pass, by the replicas that they need.
    private var waiting: [[Int32]: [String]] = [:]

    /// The numbers of partitions that wait for replicas, and for an operator.
    var waitingCounts: (replicas: Int, unproven: Int) {
        let unproven = waiting[[]]?.count ?? 0
        return (waiting.values.reduce(0) { $0 + $1.count } - unproven, unproven)
    }

    /// Schedules a pass if the metadata may need one.
    mutating func schedule(_ controller: Controller, now: Int64) {
        guard
            !logs.isEmpty || controller.hasRestartFlags
                || (controller.image.topics.leaders.leaderless > 0
                    && controller.image.brokers.count > 1)
        else { return }
        nextPass = min(nextPass, max(now, earliestPass))
    }

    /// Stores a broker's reports.
    mutating func receive(
        _ request: AlterPartitionRequest, _ controller: Controller, now: Int64
    ) -> Decision<AlterPartitionResponse> {
        defer { schedule(controller, now: now) }
        return logs.receive(request, controller, now: now)
    }

    /// Runs a pass. Returns its records, and the events to report once they are appended.
    fileprivate mutating func run(
        _ controller: Controller, _ sessions: BrokerSessions, clock: () -> Int64
    ) -> (records: [MetadataRecord], events: [ControllerEvent]) {
        let start = clock()
        let pass = logs.compare(controller, now: start) { id in
            guard let broker = controller.image.brokers[id] else { return false }
            return broker.isFenced && sessions.contains(id, epoch: broker.epoch)
        }
        let records = pass.records.isEmpty ? controller.expiredRestartFlags() : pass.records
        var events = pass.elected.sorted { $0.key < $1.key }.map {
            ControllerEvent.logsCompared(partitions: $0.value, leader: $0.key)
        }
        let groups = pass.waiting.sorted { $0.key.lexicographicallyPrecedes($1.key) }
        for (replicas, names) in groups where !Set(waiting[replicas] ?? []).isSuperset(of: names) {
            events.append(.electionWaiting(partitions: names, replicas: replicas))
        }
        waiting = pass.waiting
        let end = clock()
        // With many partitions, leave most of the thread's time to requests.
        earliestPass = end + min(max(Self.pauseMs, 4 * (end - start)), 2000)
        nextPass = max(pass.next, earliestPass)
        return (records, events)
    }
}

extension ActiveController {
    /// Elects the leaders that the reported logs allow, and logs why other partitions wait.
    func compareLogs() {
        let (records, events) = elections.run(decider, sessions) { clock().monotonicMs }
        guard write(records, isAtomic: false) == .none else { return }
        for event in events { report(.controller(event)) }
    }
}

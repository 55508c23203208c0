import BrokerMetrics
import CommandLineSupport
import Foundation
import KafkaConfig
import KafkaTLS
import Logging
import MartletServer
import NodeStatus
import Supervision
import Synchronization

/// The node's side of its table writer: it passes on the assignment, and keeps the writer's reports
/// for the metrics. The supervisor's thread starts when the cluster has its first table.
final class NodeTables: TableObserver, ChildDialogue {
    /// Starts supervising the writer's process.
    typealias Launch = @Sendable (NodeTables) throws -> Supervisor

    private struct State {
        /// The configs of the assigned tables, by topic.
        var configs: [String: [String: String]] = [:]
        var suspects = CrashSuspects(seed: .random(in: 0 ... .max))
        /// The current orders; nil if they are outdated.
        var orders: (value: TableOrders, encoded: [UInt8])?
        var statuses: [String: TableStatus] = [:]
        /// The monotonic time in ms of the writer's last message, or of the first assignment.
        var heardMs: Int64 = 0
    }

    private let server: Server
    private let nodeID: Int32
    private let state = Mutex(State())
    private let isOutdated = Atomic(true)
    /// Separate from `state`, for which the controller's thread must not wait.
    private let supervision: Mutex<(launch: Launch?, supervisor: Supervisor?)>

    init(_ server: Server, nodeID: Int32, launch: @escaping Launch) {
        self.server = server
        self.nodeID = nodeID
        supervision = Mutex((launch, nil))
    }

    /// Returns the supervisor for the caller to stop, and prevents the start of another.
    func detach() -> Supervisor? { supervision.withLock { exchange(&$0, with: (nil, nil)) }.1 }

    func tablesMayHaveChanged() {
        isOutdated.store(true, ordering: .releasing)
        supervision.withLock {
            $0.supervisor?.refresh()
            do { $0.supervisor = try $0.supervisor ?? $0.launch?(self) } catch {
                Logger(label: TableAddOn.label)
                    .error("cannot start \(TableAddOn.name): \(error.reason)")
            }
        }
    }

    // MARK: The dialogue

    var hasWork: Bool {
        if isOutdated.exchange(false, ordering: .acquiring) {
            let configs = Dictionary(server.tables.map { ($0.topic, $0.configs) }) { $1 }
            state.withLock { state in
                guard configs != state.configs else { return }
                if state.configs.isEmpty { state.heardMs = Clocks.monotonic }
                state.configs = configs
                state.orders = nil
                state.statuses = state.statuses.filter { configs[$0.key] != nil }
            }
        }
        return state.withLock { !$0.configs.isEmpty }
    }

    func currentMessage() throws -> [UInt8] {
        try state.withLock { state in
            let now = Clocks.monotonic
            if let orders = state.orders, state.suspects.nextChange ?? .max > now {
                return orders.encoded
            }
            let orders = state.suspects.orders(for: state.configs, now: now)
            let encoded = Array(try JSONEncoder().encode(orders))
            state.orders = (orders, encoded)
            return encoded
        }
    }

    func receive(_ message: [UInt8]) throws {
        let report = try JSONDecoder().decode(TableReport.self, from: Data(message))
        let statuses = report.statuses.compactMapValues(TableStatus.init(json:))
        state.withLock { state in
            state.heardMs = Clocks.monotonic
            if let active = report.active { state.suspects.active = active }
            for (topic, status) in statuses where state.configs[topic] != nil {
                state.statuses[topic] = status
                if status.commits > 0 { state.suspects.committed(topic) }
            }
        }
    }

    func childEnded(crash: String?) {
        state.withLock { state in
            if let crash, let orders = state.orders?.value {
                state.suspects.crashed(crash, orders, now: Clocks.monotonic)
            }
            state.suspects.active = []
            state.orders = nil
        }
    }

    // MARK: Metrics

    func metrics() -> [MetricFamily] {
        let (configs, reported, heardMs) = state.withLock { ($0.configs, $0.statuses, $0.heardMs) }
        guard !configs.isEmpty else { return [] }
        let isSilent = Clocks.monotonic - heardMs > TableStatus.silenceMs
        var tables = LabelTable()
        var states = LabelTable()
        var statuses: [TableStatus] = []
        var intervals: [Int64] = []
        var flags: [Int] = []
        var opened = LabelTable()
        var badRecords: [Int] = []
        for (topic, configs) in configs.sorted(by: { $0.key < $1.key }) {
            // The writer reports an invalid config.
            let settings = try? TableSettings(topic: topic, configs: configs)
            let status = reported[topic] ?? .init(table: settings?.fullName ?? topic, node: nodeID)
            tables.add([("topic", topic), ("table", status.table)])
            statuses.append(status)
            // A zero from before the error table is read would look like a reset of the counter.
            if status.state == .running || status.state == .rebuilding || status.badRecords > 0 {
                opened.add([("topic", topic), ("table", status.table)])
                badRecords.append(Int(status.badRecords))
            }
            intervals.append(settings?.commitIntervalMs ?? 0)
            for state in TableStatus.State.allCases {
                states.add([("topic", topic), ("table", status.table), ("state", state.rawValue)])
                flags.append(state == (isSilent ? .silent : status.state) ? 1 : 0)
            }
        }
        let name = MetricName("martlet_table_state")
        let badName = MetricName("martlet_table_bad_records_total")
        let doubtName = MetricName("martlet_table_doubt")
        let doubts = statuses.map { $0.doubt == nil ? 0 : 1 }
        return [MetricFamily(name, .gauge, "1 for the table's current state.", states, flags)]
            + Self.families(tables, statuses, intervalsMs: intervals)
            + [MetricFamily(badName, .counter, "Records in the error table.", opened, badRecords)]
            + [MetricFamily(doubtName, .gauge, "1 if the rows are in doubt.", tables, doubts)]
    }

    private static func families(
        _ labels: LabelTable, _ statuses: [TableStatus], intervalsMs: [Int64]
    ) -> [MetricFamily] {
        func time(_ name: String, _ help: String, _ ms: [Int64]) -> MetricFamily {
            let name = MetricName("martlet_table_\(name)_seconds")
            return MetricFamily(name, .gauge, help, labels, ms.map { Double($0) / 1000 })
        }
        func count(_ name: String, _ help: String, _ value: (TableStatus) -> Int64) -> MetricFamily
        {
            MetricFamily(
                MetricName("martlet_table_" + name), name.hasSuffix("_total") ? .counter : .gauge,
                help, labels, statuses.map { Int(value($0)) })
        }
        let now = Clocks.wall
        return [
            count("lag_records", "Offsets of the topic that are not in the table.", \.lagRecords),
            time(
                "lag", "Time since the writer noticed the oldest of these offsets.",
                statuses.map { max(0, now - ($0.behindSinceMs ?? now)) }),
            time(
                "last_commit_timestamp", "Time of the last commit; 0 if there is none.",
                statuses.map { $0.lastCommitMs ?? 0 }),
            time("commit_interval", "The topic's martlet.table.commit.interval.ms.", intervalsMs),
            count("records_total", "Records committed to the table.", \.records),
            count("commits_total", "Commits to the table.", \.commits),
            count("errors_total", "Errors of the table; a repeated one counts once.", \.errors),
        ]
    }
}

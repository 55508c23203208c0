import CoreMetrics
import StreamsCore

/// Reports an instance's metrics to swift-metrics, using Kafka Streams' names where they exist and
/// `application-id` as a dimension.
struct StreamsMetrics: Sendable {
    let processed: Counter
    let restored: Counter
    let commits: Counter
    private let dimensions: [(String, String)]
    private let factory: any MetricsFactory

    init(_ application: String, _ factory: any MetricsFactory) {
        let dimensions = [("application-id", application)]
        func counter(_ name: String) -> Counter {
            Counter(label: "kafka.stream.\(name)", dimensions: dimensions, factory: factory)
        }
        processed = counter("process.total")
        restored = counter("restore.total")
        commits = counter("commit.total")
        self.dimensions = dimensions
        self.factory = factory
    }

    func skipped(_ count: Int, _ cause: SkipCause) {
        Counter(
            label: "kafka.stream.dropped.records.total",
            dimensions: dimensions + [("cause", "\(cause)")], factory: factory
        ).increment(by: count)
    }

    /// Sets the gauges for task counts, restoration progress and state store memory.
    func report(_ tasks: [TaskStatus]) {
        var restoring = 0
        var remaining = 0
        for case .restoring(let count) in tasks.map(\.role) {
            restoring += 1
            remaining += count ?? 0
        }
        let standbys = tasks.count { $0.role == .standby }
        set("active.tasks", tasks.count - standbys - restoring)
        set("active.restoring.tasks", restoring)
        set("standby.tasks", standbys)
        set("restore.remaining.records.total", remaining)
        set("state.memory.bytes", tasks.reduce(0) { $0 + $1.memory })
    }

    private func set(_ name: String, _ value: Int) {
        Gauge(label: "kafka.stream.\(name)", dimensions: dimensions, factory: factory).record(value)
    }
}

import BrokerMetrics
import NIOConcurrencyHelpers

/// The longest recent steps of one thread, and the number of its long steps. A scrape reads them
/// without the thread's cooperation. Times are monotonic, in ns.
final class StepHistory: @unchecked Sendable {
    // Sendable: `longest` and `longCounts` are guarded by `lock`.
    private struct Entry {
        var intervalEnd: Int64
        var cpuNs: Int64
        var request: String
        var client: ClientName?
    }

    /// The CPU time above which a step is counted and logged.
    static let longNs: Int64 = 50_000_000
    /// The CPU time above which a step is a fault (`thread-stalled`).
    static let stallNs: Int64 = 500_000_000
    /// The longest step of each interval is kept for `windowNs` after the interval's end.
    private static let intervalNs: Int64 = 5_000_000_000
    private static let windowNs: Int64 = 60_000_000_000

    private let thread: String
    private let report: @Sendable (NodeEvent) -> Void
    private let lock = NIOLock()
    /// The longest step of each recent interval, oldest first.
    private var longest: [Entry] = []
    private var longCounts: [String: Int] = [:]

    /// - Parameter thread: the value of the label `thread`.
    init(thread: String, report: @escaping @Sendable (NodeEvent) -> Void) {
        self.thread = thread
        self.report = report
    }

    /// Returns the end of the interval that contains `now`.
    static func intervalEnd(_ now: Int64) -> Int64 { (now / intervalNs + 1) * intervalNs }

    /// Records a step that has just ended, and logs it if it was long.
    func add(_ step: StepMeter.Step, client: ClientName?, now: Int64) {
        let entry = Entry(
            intervalEnd: Self.intervalEnd(now), cpuNs: step.cpuNs, request: step.work.name,
            client: client)
        let isLong = step.cpuNs > Self.longNs
        lock.withLock {
            if isLong { longCounts[entry.request, default: 0] += 1 }
            longest.removeAll { $0.intervalEnd + Self.windowNs <= now }
            if let last = longest.last, last.intervalEnd == entry.intervalEnd {
                if entry.cpuNs > last.cpuNs { longest[longest.count - 1] = entry }
            } else {
                longest.append(entry)
            }
        }
        guard isLong else { return }
        report(
            .limit(
                .longStep(
                    thread: thread, request: entry.request, client: client,
                    ms: step.cpuNs / 1_000_000, isStall: step.cpuNs > Self.stallNs)))
    }

    /// Returns the metrics of the steps of `threads`.
    static func families(of threads: [StepHistory], now: Int64) -> [MetricFamily] {
        var longest = (labels: LabelTable(), values: [Double]())
        var stalls = longest
        var counts = (labels: LabelTable(), values: [Int]())
        for history in threads {
            let (entries, longCounts) = history.lock.withLock {
                (history.longest, history.longCounts)
            }
            let thread: (name: StaticString, value: String) = ("thread", history.thread)
            for (request, count) in longCounts.sorted(by: { $0.key < $1.key }) {
                counts.labels.add([thread, ("request", request)])
                counts.values.append(count)
            }
            let step = entries.filter { $0.intervalEnd + windowNs > now }
                .max { $0.cpuNs < $1.cpuNs }
            let seconds = Double(step?.cpuNs ?? 0) / 1e9
            longest.labels.add([thread])
            longest.values.append(seconds)
            guard let step, step.cpuNs > stallNs else { continue }
            stalls.labels.add([
                thread, ("request", step.request), ("principal", step.client?.principal ?? ""),
                ("client_id", step.client?.clientID ?? ""),
            ])
            stalls.values.append(seconds)
        }
        return [
            MetricFamily(
                MetricName("martlet_longest_step_cpu_seconds"), .gauge,
                "CPU time of the thread's longest step in the last minute.", longest.labels,
                longest.values),
            MetricFamily(
                MetricName("martlet_long_steps_total"), .counter,
                "Steps of more than 50 ms of CPU time, by API or kind of internal work.",
                counts.labels, counts.values),
            MetricFamily(
                MetricName("martlet_stall_cpu_seconds"), .gauge,
                "The thread's longest step in the last minute, with its cause, if it took more "
                    + "than 500 ms of CPU time.", stalls.labels, stalls.values),
        ]
    }
}

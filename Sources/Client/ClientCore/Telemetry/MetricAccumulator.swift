import KafkaProtocol
import KafkaWire

/// Accumulates a client's metrics for pushes: totals since the client started, and averages and
/// maxima since the last push. Names are those of Kafka's clients (KIP-714).
struct MetricAccumulator: Sendable {
    /// The count, sum and maximum of samples, in their metric's unit.
    struct Samples: Sendable, Equatable {
        private(set) var count = 0
        private(set) var sum = 0.0
        private(set) var maximum = 0.0

        var average: Double { sum / Double(count) }

        mutating func add(_ sample: Double) {
            maximum = count == 0 ? sample : max(maximum, sample)
            count += 1
            sum += sample
        }
    }

    /// Identifies a metric whose average and maximum are tracked and, for a per-broker metric, the
    /// broker.
    struct SampleKey: Hashable, Comparable, Sendable {
        var name: String
        var node: String?

        static func < (a: SampleKey, b: SampleKey) -> Bool {
            (a.name, a.node ?? "") < (b.name, b.node ?? "")
        }
    }

    private let kind: ClientKind
    /// Whether averages and maxima are needed in addition to totals.
    var keepsSamples = false
    private var totals: [String: Int] = [:]
    /// Totals for which Kafka's clients report no rate.
    private static let withoutRate: Set = ["coordinator.rebalance.latency"]
    /// Sampled metrics for which Kafka's clients report no maximum.
    private static let withoutMaximum: Set = ["poll.idle.ratio"]
    private var gauges: [String: Int] = [:]
    private var samples: [SampleKey: Samples] = [:]
    /// The counter totals and the time of the last telemetry push that the broker accepted; `nil`
    /// before the first.
    private var before: (totals: [String: Int], time: ClientInstant)?
    /// The counter totals and the time of the telemetry push in flight.
    private var inPush: (totals: [String: Int], time: ClientInstant)?
    /// When counting began; `epochOffset` converts a monotonic instant to wall-clock time.
    private var began = ClientInstant(nanoseconds: 0)
    private var epochOffset: Int64 = 0
    private var hasStarted = false

    /// The metric data points for the next telemetry push.
    private(set) var series: [MetricSeries] = []

    init(_ kind: ClientKind) { self.kind = kind }

    /// Records a client's statistics: counters are added, and gauges are replaced.
    ///
    /// - Parameter timestamp: the wall-clock time, in ms since the epoch.
    mutating func track(_ statistics: ClientStatistics, timestamp: Int64, _ now: ClientInstant) {
        epochOffset = timestamp.saturatingProduct(1_000_000) &- now.nanoseconds
        if !hasStarted { began = now }
        hasStarted = true
        count(statistics)
        gauge(statistics)
        if keepsSamples { sample(statistics) }
    }

    /// Starts a new telemetry interval: deltas and rates are measured from the current totals, and
    /// averages and maxima are reset.
    mutating func startInterval(_ now: ClientInstant) {
        before = (totals, now)
        inPush = nil
        samples = [:]
    }

    /// Computes the data points for a telemetry push. They include `statistics`, the client's
    /// latest activity, which has not been added to the totals yet.
    mutating func preparePush(of statistics: ClientStatistics, _ now: ClientInstant) {
        var all = self
        all.count(statistics)
        all.sample(statistics)
        series = all.collect(now)
        inPush = (all.totals, now)
    }

    /// Returns the current metrics. Averages and maxima cover the time since they were first
    /// requested or since the last push, whichever is later.
    mutating func metrics(
        with statistics: ClientStatistics, clientID: String, _ now: ClientInstant
    ) -> [ClientMetric] {
        var all = self
        all.count(statistics)
        all.sample(statistics)
        keepsSamples = true
        return all.collect(now).map { ClientMetric($0, prefix: prefix, kind, clientID: clientID) }
    }

    /// Records that the broker accepted the push.
    mutating func pushed() {
        before = inPush
        inPush = nil
        samples = [:]
    }

    // MARK: Recording

    private mutating func count(_ statistics: ClientStatistics) {
        func add(_ name: String, _ amount: Int) { totals[name, default: 0] += amount }
        add("connection.creation", statistics.connectionsCreated)
        add("connection.close", statistics.connectionsLost)
        add("request", statistics.requests)
        add("outgoing.byte", statistics.sentBytes)
        add("incoming.byte", statistics.receivedBytes)
        add("failed.authentication", statistics.securityFailures)
        switch kind {
        case .producer:
            add("record.send", statistics.recordsSent)
            add("record.error", statistics.recordsFailed)
            add("record.retry", statistics.recordsRetried)
        case .consumer:
            add("fetch.manager.records.consumed", statistics.recordsConsumed)
            add("fetch.manager.bytes.consumed", statistics.consumedBytes)
            let rebalancing = statistics.rebalances.reduce(Duration.zero, +)
            add("coordinator.rebalance.latency", Int(rebalancing.inMilliseconds))
        case .admin: break
        }
    }

    private mutating func gauge(_ statistics: ClientStatistics) {
        gauges = [
            "connection.count": statistics.connections,
            "requests.in.flight": statistics.requestsInFlight,
        ]
        switch kind {
        case .producer:
            gauges["buffer.total.bytes"] = statistics.bufferBytes
            gauges["buffer.available.bytes"] = statistics.bufferBytes - statistics.bufferedBytes
        case .consumer:
            gauges["coordinator.assigned.partitions"] = statistics.assignedPartitions
            gauges["fetch.manager.records.lag.max"] = statistics.greatestLag.map { Int($0) }
        case .admin: break
        }
    }

    private mutating func sample(_ statistics: ClientStatistics) {
        for latency in statistics.latencies {
            let time = latency.duration.inMilliseconds
            sample("request.latency", time)
            if let node = latency.node { sample("node.request.latency", time, node: node) }
            switch latency.api {
            case .fetch: sample("fetch.manager.fetch.latency", time)
            case .offsetCommit: sample("coordinator.commit.latency", time)
            default: break
            }
        }
        for throttle in statistics.throttles {
            switch throttle.api {
            case .produce: sample("produce.throttle.time", throttle.duration.inMilliseconds)
            case .fetch:
                sample("fetch.manager.fetch.throttle.time", throttle.duration.inMilliseconds)
            default: break
            }
        }
        for batch in statistics.batches {
            sample("batch.size", Double(batch.bytes))
            sample("record.queue.time", batch.waited.inMilliseconds)
        }
        for bytes in statistics.fetches { sample("fetch.manager.fetch.size", Double(bytes)) }
        if let ratio = statistics.idleRatio { sample("poll.idle.ratio", ratio) }
        for time in statistics.rebalances {
            sample("coordinator.rebalance.latency", time.inMilliseconds)
        }
    }

    private mutating func sample(_ name: String, _ value: Double, node: BrokerID? = nil) {
        let key = SampleKey(name: name, node: node.map { "node-\($0.rawValue)" })
        samples[key, default: Samples()].add(value)
    }

    // MARK: Collection

    private var prefix: String { "org.apache.kafka.\(kind.rawValue)." }

    private func collect(_ now: ClientInstant) -> [MetricSeries] {
        let time = now.nanoseconds &+ epochOffset
        let start = before?.time ?? began
        let seconds = Double(max(1, (now - start).wholeNanoseconds)) / 1e9
        func gauge(_ name: String, _ value: Double, node: String? = nil) -> MetricSeries {
            MetricSeries(
                name: prefix + name, labels: node.map { ["node_id": $0] } ?? [:],
                time: time, kind: .gauge(value))
        }
        var all: [MetricSeries] = []
        for (name, total) in totals.sorted(by: { $0.key < $1.key }) {
            let fresh = total - (before?.totals[name] ?? 0)
            all.append(
                MetricSeries(
                    name: "\(prefix)\(name).total", labels: [:], time: time,
                    kind: .sum(
                        total: Double(total), since: began.nanoseconds &+ epochOffset,
                        delta: Double(fresh), sinceLast: start.nanoseconds &+ epochOffset)))
            guard !Self.withoutRate.contains(name) else { continue }
            all.append(gauge("\(name).rate", Double(fresh) / seconds))
        }
        for (name, value) in gauges.sorted(by: { $0.key < $1.key }) {
            all.append(gauge(name, Double(value)))
        }
        for (key, samples) in samples.sorted(by: { $0.key < $1.key }) {
            all.append(gauge("\(key.name).avg", samples.average, node: key.node))
            guard !Self.withoutMaximum.contains(key.name) else { continue }
            all.append(gauge("\(key.name).max", samples.maximum, node: key.node))
        }
        return all
    }
}

extension Duration {
    fileprivate var inMilliseconds: Double { Double(wholeNanoseconds) / 1e6 }
}

package import ClientCore
package import CoreMetrics
import KafkaProtocol

/// Reports a client's metrics to swift-metrics under Kafka's client metric names (KIP-714), with
/// `client-id` as a dimension.
///
/// It must be used on a single event loop.
package final class ClientMetrics {
    /// The minimum time between two reports.
    static let interval = Duration.seconds(1)

    private let prefix: String
    private let dimensions: [(String, String)]
    private let factory: any MetricsFactory
    private let kind: ClientKind
    private var counters: [String: Counter] = [:]
    private var gauges: [String: Gauge] = [:]
    private var recorders: [String: Recorder] = [:]
    private var timers: [String: Timer] = [:]

    package init(_ kind: ClientKind, clientID: String, factory: any MetricsFactory) {
        self.kind = kind
        prefix = "kafka.\(kind.rawValue)."
        dimensions = [("client-id", clientID)]
        self.factory = factory
    }

    func report(_ statistics: ClientStatistics) {
        count("request.total", statistics.requests)
        count("outgoing.byte.total", statistics.sentBytes)
        count("incoming.byte.total", statistics.receivedBytes)
        count("connection.creation.total", statistics.connectionsCreated)
        count("connection.close.total", statistics.connectionsLost)
        count("failed.authentication.total", statistics.securityFailures)
        set("connection.count", statistics.connections)
        set("requests.in.flight", statistics.requestsInFlight)
        for latency in statistics.latencies {
            time("request.latency", latency.duration, request: latency.api.name)
        }
        switch kind {
        case .producer: reportProducing(statistics)
        case .consumer: reportConsuming(statistics)
        case .admin: break
        }
    }

    private func reportProducing(_ statistics: ClientStatistics) {
        count("record.send.total", statistics.recordsSent)
        count("record.error.total", statistics.recordsFailed)
        count("record.retry.total", statistics.recordsRetried)
        set("buffer.total.bytes", statistics.bufferBytes)
        set("buffer.available.bytes", statistics.bufferBytes - statistics.bufferedBytes)
        for batch in statistics.batches {
            record("batch.size", batch.bytes)
            time("record.queue.time", batch.waited)
        }
    }

    private func reportConsuming(_ statistics: ClientStatistics) {
        count("fetch.manager.records.consumed.total", statistics.recordsConsumed)
        count("fetch.manager.bytes.consumed.total", statistics.consumedBytes)
        for bytes in statistics.fetches { record("fetch.manager.fetch.size", bytes) }
        if let lag = statistics.greatestLag { set("fetch.manager.records.lag.max", Int(lag)) }
        set("fetch.manager.buffered.bytes", statistics.bufferedBytes)
        set("coordinator.assigned.partitions", statistics.assignedPartitions)
    }

    // MARK: Metric types

    private func count(_ name: String, _ amount: Int) {
        let counter = made(name, &counters) {
            Counter(label: $0, dimensions: dimensions, factory: factory)
        }
        if amount > 0 { counter.increment(by: amount) }
    }

    private func set(_ name: String, _ value: Int) {
        made(name, &gauges) { Gauge(label: $0, dimensions: dimensions, factory: factory) }
            .record(value)
    }

    private func record(_ name: String, _ value: Int) {
        made(name, &recorders) { Recorder(label: $0, dimensions: dimensions, factory: factory) }
            .record(value)
    }

    private func time(_ name: String, _ duration: Duration, request: String? = nil) {
        let key = request.map { "\(name) \($0)" } ?? name
        let more = request.map { [("request", $0)] } ?? []
        let timer =
            timers[key]
            ?? Timer(label: prefix + name, dimensions: dimensions + more, factory: factory)
        timers[key] = timer
        timer.recordNanoseconds(duration.wholeNanoseconds)
    }

    private func made<Metric>(
        _ name: String, _ known: inout [String: Metric], _ make: (String) -> Metric
    ) -> Metric {
        if let metric = known[name] { return metric }
        let metric = make(prefix + name)
        known[name] = metric
        return metric
    }
}

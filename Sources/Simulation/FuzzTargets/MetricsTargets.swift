import BrokerMetrics
import KafkaWire

/// Fuzz target for the metrics that clients push.
let metricsTargets = [FuzzTarget("client-metrics", fuzzClientMetrics)]

/// Checks that any parsed metrics can be exported, with exactly one line per data point.
private func fuzzClientMetrics(_ bytes: RawSpan) {
    guard let metrics = try? ClientMetrics(bytes.toArray(), labels: [("client_id", "a")]) else {
        return
    }
    var store = ClientMetricsStore()
    store.take(metrics, of: "client", now: 0, keptMs: 1)
    let text = Array(MetricsText(store.families(now: 0), .text, .strimzi).joined())
    let lines = text.split(separator: UInt8(ascii: "\n"))
    let samples = lines.count { $0.first != UInt8(ascii: "#") }
    require(
        samples == metrics.pointCount,
        "\(metrics.pointCount) data points were exposed as \(samples) samples")
}

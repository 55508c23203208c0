import BrokerMetrics

/// TLS and SASL authentications, by listener and event loop: `socket-server-metrics`.
extension NodeMetrics {
    /// Returns the counters. Each listener's exist from the start, so that an alert on their
    /// increase includes the first failure.
    func authenticationFamilies() -> [MetricFamily] {
        var labels = LabelTable()
        var rows: [[AuthenticationOutcome: Int]] = []
        for loop in loops {
            let counts = loop.metrics.authentications
            for listener in Set(listeners).union(counts.keys).sorted() {
                labels.add([
                    ("listener", listener),
                    (label("networkProcessor", "network_processor"), "\(loop.index)"),
                ])
                rows.append(counts[listener] ?? [:])
            }
        }
        return AuthenticationOutcome.allCases.map { outcome in
            let (name, help) = outcome.metric
            return MetricFamily(
                MetricName(
                    strimzi: "kafka_server_socket_server_metrics_\(name)",
                    confluent: "kafka_server_socketservermetrics_\(name)"),
                outcome == .sessionExpired ? .gauge : .counter, help, labels,
                rows.map { $0[outcome] ?? 0 })
        }
    }
}

extension AuthenticationOutcome {
    /// Kafka's name for the outcome's count, and its description.
    fileprivate var metric: (name: String, help: String) {
        switch self {
        case .succeeded:
            ("successful_authentication_total", "Connections that authenticated with TLS or SASL.")
        case .failed:
            ("failed_authentication_total", "Connections whose TLS handshake or SASL failed.")
        case .reauthenticated:
            ("successful_reauthentication_total", "SASL sessions that were renewed.")
        case .reauthenticationFailed:
            ("failed_reauthentication_total", "SASL sessions whose renewal failed.")
        case .sessionExpired:
            (
                "expired_connections_killed_count",
                "Connections closed because they sent a request after their SASL session expired."
            )
        }
    }
}

import BrokerMetrics

/// The network faults that the controller thread currently observes.
struct NetworkFaults: Sendable {
    var deferredBrokers = 0
    var stalledBrokers = 0
    var isIsolated = false

    /// Returns the gauges.
    func families() -> [MetricFamily] {
        [
            MetricFamily(
                MetricName("martlet_fencing_deferred_brokers"), .gauge,
                "Number of unresponsive brokers whose fencing the active controller has deferred.",
                deferredBrokers),
            MetricFamily(
                MetricName("martlet_metadata_stalled_brokers"), .gauge,
                "Number of brokers that the active controller keeps fenced until their metadata "
                    + "catches up.",
                stalledBrokers),
            MetricFamily(
                MetricName("martlet_broker_isolated"), .gauge,
                "1 if this broker closes client connections because it is fenced and receives no "
                    + "metadata.",
                isIsolated ? 1 : 0),
        ]
    }
}

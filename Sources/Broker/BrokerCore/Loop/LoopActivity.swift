import BrokerMetrics

extension BrokerLoop {
    /// A number that changes whenever this loop appends to a log, so that the shell can request
    /// maintenance without a call on the produce path.
    public var appendMark: Int { traffic.appendMark }

    /// Ages the latency percentiles, and logs reached limits. Call it before an event if the last
    /// call was over a second ago.
    ///
    /// - Parameter now: monotonic, in ns.
    public func ageMetrics(now: Int64) {
        meter.turn(now: now)
        reportSilentLimits()
    }
}

extension BrokerView {
    /// Whether this node has or had a replicated partition, in which case an event loop must react
    /// to the view even if it has no connections.
    public var hasReplication: Bool { !fetchers.plans.isEmpty || !links.links.isEmpty }
}

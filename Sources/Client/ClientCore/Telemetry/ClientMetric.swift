/// A client metric, named as in Kafka's clients.
public struct ClientMetric: Sendable, Equatable {
    /// The metric group, such as `producer-metrics` or `consumer-fetch-manager-metrics`.
    public var group: String
    /// The metric name, such as `record-send-rate`.
    public var name: String
    /// `client-id`, plus `node-id` for a per-broker metric.
    public var tags: [String: String]
    public var value: Double
}

extension ClientMetric {
    /// The metric name prefixes that select a metric group of their own, such as
    /// `consumer-fetch-manager-metrics`.
    private static let subgroups = ["node", "fetch.manager", "coordinator"]

    /// - Parameter prefix: the leading part of the series' name, which identifies the kind of
    ///   client.
    init(_ series: MetricSeries, prefix: String, _ kind: ClientKind, clientID: String) {
        let name = series.name.dropFirst(prefix.count)
        let subgroup = Self.subgroups.first { name.hasPrefix("\($0).") }
        let groupName = subgroup.map { "\(kind.rawValue).\($0)" } ?? kind.rawValue
        group = "\(groupName).metrics".dashed
        self.name = String(name.dropFirst(subgroup.map { $0.count + 1 } ?? 0)).dashed
        tags = ["client-id": clientID]
        tags["node-id"] = series.labels["node_id"]
        switch series.kind {
        case .gauge(let value): self.value = value
        case .sum(let total, _, _, _): value = total
        }
    }
}

extension String {
    fileprivate var dashed: String { String(map { $0 == "." ? "-" : $0 }) }
}

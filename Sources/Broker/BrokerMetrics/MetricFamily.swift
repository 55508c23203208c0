/// One metric with all its samples.
public struct MetricFamily: Sendable {
    /// The metric's name in the Strimzi and Confluent naming schemes.
    public let name: MetricName
    public let kind: MetricKind
    /// A one-line description.
    public let help: String
    let labels: LabelTable
    let values: Values

    enum Values: Sendable {
        case whole([Int])
        case real([Double])
        case summaries([Summary])
    }

    /// Quantiles over a recent window, with the all-time count and sum.
    public struct Summary: Sendable {
        /// One value for each of `quantiles`.
        var recent: [Double]
        var count: Int
        var sum: Double

        /// The quantiles of Kafka's histograms, and how its exporters write them.
        public static let quantiles = [0.5, 0.75, 0.95, 0.98, 0.99, 0.999]
        static let quantileTexts: [StaticString] = [
            "0.50", "0.75", "0.95", "0.98", "0.99", "0.999",
        ]

        /// - Parameter recent: one value for each of `quantiles`.
        public init(recent: [Double], count: Int, sum: Double) {
            self.recent = recent
            self.count = count
            self.sum = sum
        }
    }

    private init(
        _ name: MetricName, _ kind: MetricKind, _ help: String, _ labels: LabelTable,
        _ values: Values
    ) {
        self.name = name
        self.kind = kind
        self.help = help
        self.labels = labels
        self.values = values
    }

    /// A metric without labels.
    public init(_ name: MetricName, _ kind: MetricKind, _ help: String, _ value: Int) {
        self.init(name, kind, help, .one, .whole([value]))
    }

    /// A metric without labels.
    public init(_ name: MetricName, _ kind: MetricKind, _ help: String, _ value: Double) {
        self.init(name, kind, help, .one, .real([value]))
    }

    /// A metric with a value for each row of `labels`.
    public init(
        _ name: MetricName, _ kind: MetricKind, _ help: String, _ labels: LabelTable,
        _ values: [Int]
    ) {
        precondition(
            values.count == labels.count, "a metric family needs one value for each row of labels")
        self.init(name, kind, help, labels, .whole(values))
    }

    /// A metric with a value for each row of `labels`.
    public init(
        _ name: MetricName, _ kind: MetricKind, _ help: String, _ labels: LabelTable,
        _ values: [Double]
    ) {
        precondition(
            values.count == labels.count, "a metric family needs one value for each row of labels")
        self.init(name, kind, help, labels, .real(values))
    }

    /// A metric with a summary for each row of `labels`.
    public init(
        _ name: MetricName, _ help: String, _ labels: LabelTable, _ summaries: [Summary]
    ) {
        precondition(
            summaries.count == labels.count,
            "a metric family needs one summary for each row of labels")
        self.init(name, .summary, help, labels, .summaries(summaries))
    }
}

extension MetricFamily {
    /// A gauge without labels, of `kafka.DOMAIN:type=TYPE,name=NAME`.
    package static func gauge(
        _ domain: String, _ type: String, _ name: String, _ help: String, _ value: Int
    ) -> MetricFamily {
        MetricFamily(MetricName(domain, type, name), .gauge, help, value)
    }

    /// A counter without labels, for the Kafka meter `kafka.DOMAIN:type=TYPE,name=NAME`.
    package static func counter(
        _ domain: String, _ type: String, _ name: String, _ help: String, _ value: Int
    ) -> MetricFamily {
        MetricFamily(MetricName(domain, type, name), .counter, help, value)
    }
}

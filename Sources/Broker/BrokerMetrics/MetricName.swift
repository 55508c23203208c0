/// The naming convention for metrics. Both derive from Kafka's MBean names, using rules published
/// for the Prometheus JMX exporter.
public enum NamingScheme: String, CaseIterable, Sendable {
    /// `kafka_server_brokertopicmetrics_messagesin_total`
    case strimzi
    /// `kafka_server_brokertopicmetrics_messagesinpersec`
    case confluent
}

/// The type of a metric.
public enum MetricKind: Sendable {
    /// Only increases until the node restarts.
    case counter
    case gauge
    /// Quantiles over a recent window, with the count and sum since startup.
    case summary
}

/// A metric's Prometheus name in the Strimzi and Confluent naming schemes.
public struct MetricName: Sendable {
    private let strimzi: String
    private let confluent: String

    /// A name that both schemes share.
    public init(_ name: String) { self.init(strimzi: name, confluent: name) }

    /// A name that is spelled out for each scheme, because no rule derives it.
    public init(strimzi: String, confluent: String) {
        self.strimzi = strimzi
        self.confluent = confluent
    }

    /// The name of `kafka.DOMAIN:type=TYPE,name=NAME`.
    ///
    /// Strimzi's rules call a meter's count `…_total` instead of `…PerSec`, and a ratio
    /// `…_percent`; Confluent's keep the name as it is. Both write it in lower case.
    public init(_ domain: String, _ type: String, _ name: String) {
        let stem = "kafka_\(domain)_\(type)_"
        var short = name
        if let end = name.range(ofWord: "PerSec") {
            short = "\(name[..<end])_total"
        } else if let end = name.range(ofWord: "Percent") {
            short = "\(name[..<end])_percent"
        }
        self.init(
            strimzi: Self.sanitized((stem + short).lowercased()),
            confluent: Self.sanitized((stem + name).lowercased()))
    }

    /// Returns the metric's Prometheus name in the given naming scheme.
    public func text(_ scheme: NamingScheme) -> String {
        switch scheme {
        case .strimzi: strimzi
        case .confluent: confluent
        }
    }

}

extension String {
    /// Returns the index at which the suffix `word` starts, or `nil` if the string does not end
    /// with it.
    fileprivate func range(ofWord word: String) -> String.Index? {
        hasSuffix(word) ? index(endIndex, offsetBy: -word.count) : nil
    }
}

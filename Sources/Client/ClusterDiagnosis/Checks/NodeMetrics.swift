/// Values from a node's `/metrics` that the Kafka protocol does not expose.
struct NodeMetrics: Equatable {
    /// The broker that reported the metrics: its ID and inter-broker `host:port`.
    var brokerID: Int32?
    var address: String?
    /// The lower and upper bound of how far the node's clock is ahead of the local clock, in
    /// milliseconds.
    var clock: ClosedRange<Int64>?
    var openFiles: Int64?
    var maxFiles: Int64?
    /// The device of each log directory.
    var devices: [String: Int64] = [:]
    /// The number of logs marked uncleanable.
    var uncleanableLogs: Int64?
    /// Milliseconds since the start of the last completed cleaning pass; `nil` if none has
    /// completed.
    var cleanerAge: Int64?
    /// Whether the node is the active controller or in contact with it.
    var hasController: Bool?
    /// The leaders from which the broker cannot replicate, with the reason.
    var fetchFailures: [Int32: String] = [:]
    /// The certificates in the key stores and trust stores of all listeners.
    var certificates: [StoredCertificate] = []
    /// The failed reads from the remote store since the start, for the topics that have any.
    var remoteReadErrors: [String: Int64] = [:]
    /// The series of `GaugeCheck.metrics` and `capacityMetrics` that are above zero.
    var conditions: [MetricSample] = []

    /// A certificate in one of a listener's stores.
    struct StoredCertificate: Equatable {
        var listener: String
        /// `keystore` or `truststore`.
        var store: String
        var subject: String
        /// When it expires, in milliseconds since 1970.
        var end: Int64
    }
}

extension NodeMetrics {
    /// Parses metrics in the Prometheus text format, using the names of `names=strimzi`.
    ///
    /// - Parameter queried: the times of the request and the response, in ms since 1970.
    init(_ text: String, queried: ClosedRange<Int64>) {
        let names = Self.names.union(GaugeCheck.metrics).union(ClusterSnapshot.capacityMetrics)
        for sample in MetricSample.all(in: text, named: names) {
            let whole = Int64(exactly: sample.value.rounded())
            switch sample.name {
            case "kafka_broker_info":
                brokerID = sample.labels["id"].flatMap { Int32($0) }
                address = sample.labels["address"]
            case "martlet_time_seconds":
                let time = Int64(exactly: (sample.value * 1000).rounded()) ?? 0
                clock = (time - queried.upperBound)...(time - queried.lowerBound)
            case "process_open_fds": openFiles = whole
            case "process_max_fds": maxFiles = whole
            case "martlet_log_directory_device":
                if let path = sample.labels["logDirectory"] { devices[path] = whole }
            case "kafka_log_logcleanermanager_uncleanable_partitions_count":
                uncleanableLogs = (uncleanableLogs ?? 0) + (whole ?? 0)
            case "martlet_controller_reachable": hasController = whole == 1
            case "martlet_replica_fetch_failing":
                if let leader = sample.labels["leader"].flatMap({ Int32($0) }) {
                    fetchFailures[leader] = sample.labels["reason"]
                }
            case "kafka_server_brokertopicmetrics_remotefetcherrors_total":
                if let topic = sample.labels["topic"], let whole, whole > 0 {
                    remoteReadErrors[topic] = whole
                }
            case "martlet_certificate_expiry_timestamp_seconds":
                guard let end = Int64(exactly: (sample.value * 1000).rounded()), end > 0 else {
                    continue
                }
                certificates.append(
                    StoredCertificate(
                        listener: sample.labels["listener"] ?? "",
                        store: sample.labels["store"] ?? "",
                        subject: sample.labels["subject"] ?? "", end: end))
            case "kafka_log_logcleanermanager_time_since_last_run_ms":
                cleanerAge = whole.flatMap { $0 < 0 ? nil : $0 }
            default: if sample.value > 0 { conditions.append(sample) }
            }
        }
    }

    private static let names: Set<String> = [
        "kafka_broker_info", "martlet_time_seconds", "process_open_fds", "process_max_fds",
        "martlet_log_directory_device", "martlet_controller_reachable",
        "martlet_replica_fetch_failing", "martlet_certificate_expiry_timestamp_seconds",
        "kafka_log_logcleanermanager_uncleanable_partitions_count",
        "kafka_log_logcleanermanager_time_since_last_run_ms",
        "kafka_server_brokertopicmetrics_remotefetcherrors_total",
    ]
}

/// A line of Prometheus' text format: `name{label="value"} 1.5`.
struct MetricSample: Equatable {
    var name: String
    var labels: [String: String] = [:]
    var value: Double

    /// Returns the samples of the named metrics, skipping all other lines.
    static func all(in text: String, named names: Set<String>) -> [MetricSample] {
        text.utf8.split(separator: UInt8(ascii: "\n")).compactMap { line in
            let name = line.prefix { $0 != UInt8(ascii: "{") && $0 != UInt8(ascii: " ") }
            guard let name = String(name), names.contains(name) else { return nil }
            return MetricSample(name, rest: Substring(line).dropFirst(name.count))
        }
    }

    private init?(_ name: String, rest: Substring) {
        self.name = name
        var rest = rest
        if rest.first == "{" {
            rest.removeFirst()
            while let (label, value) = Self.label(&rest) { labels[label] = value }
            guard rest.first == "}" else { return nil }
            rest.removeFirst()
        }
        guard let value = Double(rest.drop { $0 == " " }.prefix { $0 != " " }) else { return nil }
        self.value = value
    }

    /// Consumes `name="value"` and the comma after it.
    private static func label(_ rest: inout Substring) -> (String, String)? {
        let name = rest.prefix { $0 != "=" && $0 != "}" }
        guard !name.isEmpty, rest.dropFirst(name.count).hasPrefix("=\"") else { return nil }
        rest = rest.dropFirst(name.count + 2)
        var value = ""
        while let character = rest.popFirst(), character != "\"" {
            guard character == "\\" else {
                value.append(character)
                continue
            }
            guard let escaped = rest.popFirst() else { return nil }
            value.append(escaped == "n" ? "\n" : escaped)
        }
        if rest.first == "," { rest.removeFirst() }
        return (String(name), value)
    }
}

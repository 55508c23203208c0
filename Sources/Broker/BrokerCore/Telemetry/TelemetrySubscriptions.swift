import ClusterController
import Coordinators
import KafkaRecords
import KafkaText
import KafkaWire

/// The metrics that a client should push, and the push interval (KIP-714).
struct TelemetrySubscription: Equatable {
    /// Sorted metric name prefixes. A single `*` selects all metrics; an empty list selects none.
    @ComparedByBytes var metrics: [String] = []
    var intervalMs: Int32 = 300_000

    /// Returns an id that distinguishes this subscription from the client's other subscriptions.
    func id(for client: KafkaUUID) -> Int32 {
        let text = Array("\(metrics) \(intervalMs) \(client)".utf8)
        // Bytes have no padding.
        return unsafe Int32(bitPattern: CRC32C.checksum(text.span.bytes))
    }
}

/// The client attributes that subscriptions match on.
struct TelemetryClientTraits {
    var instanceID: KafkaUUID
    var clientID: String
    var softwareName: String
    var softwareVersion: String
    var address: String

    fileprivate func value(of selector: String) -> String? {
        switch selector {
        case "client_instance_id": instanceID.description
        case "client_id": clientID
        case "client_software_name": softwareName
        case "client_software_version": softwareVersion
        case "client_source_address": address
        default: nil
        }
    }
}

/// The subscriptions in the cluster's `client-metrics` configs, as of one image.
struct TelemetrySubscriptions {
    fileprivate struct Entry {
        var subscription: TelemetrySubscription
        /// All selectors must match. An invalid pattern is `nil` and matches no client.
        var selectors: [(name: String, pattern: TopicPattern?)]
    }
    let imageOffset: Offset
    private let entries: [Entry]

    init(_ view: BrokerView) {
        imageOffset = view.imageOffset
        let configs = view.image.configs
        entries = configs.resources.filter { $0.type == .clientMetrics }.map { resource in
            func list(_ key: String) -> [String] {
                (configs[resource][key] ?? "").splitScalars(separator: ",")
                    .map { String($0.filter { $0 != " " }) }
            }
            var subscription = TelemetrySubscription(metrics: list("metrics"))
            if let interval = configs[resource]["interval.ms"].flatMap({ Int32($0) }) {
                subscription.intervalMs = interval
            }
            return Entry(
                subscription: subscription,
                selectors: list("match").map { text in
                    let parts = text.splitScalars(separator: "=", maxSplits: 1)
                    guard parts.count == 2 else { return (text, nil) }
                    return (String(parts[0]), try? TopicPattern(String(parts[1])))
                })
        }
    }

    /// Returns the combination of all subscriptions that match a client.
    func subscription(for client: TelemetryClientTraits) -> TelemetrySubscription {
        var wanted = UTF8Set()
        var result = TelemetrySubscription()
        for entry in entries where entry.selects(client) {
            wanted.formUnion(entry.subscription.metrics)
            result.intervalMs = min(result.intervalMs, entry.subscription.intervalMs)
        }
        result.metrics = wanted.contains("*") ? ["*"] : wanted.sortedByBytes()
        return result
    }
}

extension TelemetrySubscriptions.Entry {
    fileprivate func selects(_ client: TelemetryClientTraits) -> Bool {
        selectors.allSatisfy { selector in
            guard let pattern = selector.pattern, let value = client.value(of: selector.name) else {
                return false
            }
            var matcher = pattern.matcher()
            return matcher.matches(value)
        }
    }
}

import ClusterController
import Coordinators
import KafkaRecords
import KafkaText
import KafkaWire

/// What a client is asked to push, and how often (KIP-714).
struct TelemetrySubscription: Equatable {
    /// Prefixes of names, sorted; `*` alone for all; none for nothing.
    @ComparedByBytes var metrics: [String] = []
    var intervalMs: Int32 = 300_000

    /// Tells this subscription of a client from any other of it.
    func id(for client: KafkaUUID) -> Int32 {
        let text = Array("\(metrics) \(intervalMs) \(client)".utf8)
        // Bytes have no padding.
        return unsafe Int32(bitPattern: CRC32C.checksum(text.span.bytes))
    }
}

/// What subscriptions select clients by.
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

/// The subscriptions that the cluster's configs have (`client-metrics`), as of one image.
struct TelemetrySubscriptions {
    fileprivate struct Entry {
        var subscription: TelemetrySubscription
        /// Each must match; `nil` for a pattern that is none, which matches nobody.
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

    /// All that subscriptions want of a client, together.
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

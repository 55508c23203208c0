import ClusterController
import KafkaConfig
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
        var selectors: [ClientMatchPattern?]
    }
    let imageOffset: Offset
    private let entries: [Entry]

    init(_ view: BrokerView) {
        imageOffset = view.imageOffset
        let configs = view.image.configs
        entries = configs.resources(of: .clientMetrics).map { resource in
            func list(_ key: ConfigKey<[String]>) -> [String] {
                (configs[resource][key] ?? "").commaSeparated.filter { !$0.isEmpty }
            }
            var subscription = TelemetrySubscription(metrics: list(.metrics))
            // A stored interval that is out of range has no parsed value, so the default applies.
            if let interval = configs[resource].numberIfSet(.intervalMs) {
                subscription.intervalMs = Int32(clamping: interval)
            }
            return Entry(
                subscription: subscription, selectors: list(.match).map(ClientMatchPattern.init))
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
        selectors.allSatisfy { match in
            guard let match, let value = client.value(of: match.selector) else { return false }
            return match.pattern.matches(value)
        }
    }
}

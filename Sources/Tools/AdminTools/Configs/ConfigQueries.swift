import BlockingAdmin
import KafkaText
import MartletClient
import ToolSupport

extension ConfigEntry {
    /// Whether the config has its default value.
    var isDefault: Bool { source == .default }

    /// The config's line in the output of `configs --describe`: name, value, sensitivity and
    /// synonyms.
    var line: String {
        let places = synonyms.map { "\($0.source.title):\($0.name)=\($0.value ?? "null")" }
        return "  \(name)=\(value ?? "null") sensitive=\(isSensitive)"
            + " synonyms={\(places.joined(separator: ", "))}"
    }

    var json: JSONValue {
        [
            "name": .string(name), "value": .stringOrNull(value), "source": .string(source.title),
            "sensitive": .boolean(isSensitive),
        ]
    }
}

extension ConfigEntry.Source {
    /// Kafka's name for the config source, as `configs --describe` prints it.
    var title: String {
        switch self {
        case .unknown: "UNKNOWN"
        case .topic: "DYNAMIC_TOPIC_CONFIG"
        case .dynamicBroker: "DYNAMIC_BROKER_CONFIG"
        case .dynamicDefaultBroker: "DYNAMIC_DEFAULT_BROKER_CONFIG"
        case .staticBroker: "STATIC_BROKER_CONFIG"
        case .default: "DEFAULT_CONFIG"
        case .dynamicBrokerLogger: "DYNAMIC_BROKER_LOGGER_CONFIG"
        case .clientMetrics: "DYNAMIC_CLIENT_METRICS_CONFIG"
        case .group: "DYNAMIC_GROUP_CONFIG"
        }
    }
}

extension AdminSession {
    /// Returns the configs of each resource, with synonyms.
    ///
    /// - Parameter isKept: selects the configs. The others are held for only one batch at a time.
    func configs(
        of resources: [ConfigResource],
        keeping isKept: (ConfigResource, ConfigEntry) -> Bool = { _, _ in true }
    ) throws -> [ConfigResource: [ConfigEntry]] {
        var kept: [ConfigResource: [ConfigEntry]] = [:]
        for batch in resources.batches(of: BulkLimits.topics) {
            let found = try call { try await $0.describeConfigs(batch, includingSynonyms: true) }
            for (resource, entries) in try found.unwrapped(\.name) {
                kept[resource] = entries.filter { isKept(resource, $0) }
            }
        }
        return kept
    }

    /// Sets configs of one resource. A `nil` value deletes the config.
    func alterConfigs(
        of resource: ConfigResource, _ changes: [(name: String, value: String?)]
    ) throws {
        try alterConfigs([(resource, changes)])
    }

    /// Sets configs of many brokers or many topics, in batches. A `nil` value deletes the config.
    ///
    /// - Throws: the error of the first resource that fails. Others may have been altered.
    func alterConfigs(
        _ changes: [(resource: ConfigResource, configs: [(name: String, value: String?)])]
    ) throws {
        // Each broker receives a request of its own, whereas topics share one.
        let size = changes.first?.resource.kind == .topic ? BulkLimits.topics : BulkLimits.brokers
        for batch in changes.batches(of: size) {
            var wanted: [ConfigResource: [String: ConfigChange]] = [:]
            for (resource, configs) in batch {
                var entries: [String: ConfigChange] = [:]
                for (name, value) in configs { entries[name] = value.map { .set($0) } ?? .delete }
                wanted[resource] = entries
            }
            let results = try call { [wanted] in try await $0.alterConfigs(wanted) }
            for (resource, _) in batch { try results[resource]?.get() }
        }
    }

    /// Returns the names of all resources of a kind that have configs (KIP-1142).
    func names(of kind: ConfigResource.Kind) throws -> [String] {
        try call { try await $0.listConfigResources([kind]) }.map(\.name)
    }
}

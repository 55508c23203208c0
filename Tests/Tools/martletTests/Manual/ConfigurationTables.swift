import KafkaProtocol
import MartletServer

@testable import BrokerCore
@testable import KafkaConfig

/// The tables of docs/reference/configuration.md, made from the definitions that the node reads.
enum ConfigurationTables {
    /// All tables, keyed by their name in the page.
    static var all: [String: String] {
        var tables: [String: String] = [
            "topic": table(TopicConfigs.all, serves: servesTopicKey),
            "group": table(GroupConfigs.all, serves: servesGroupKey),
            "client-metrics": table(ClientMetricsConfigs.all) { _ in
                serves(.getTelemetrySubscriptions)
            },
        ]
        for (name, definitions) in brokerTables {
            tables[name] = table(definitions) { ImplementedKeys.all.contains($0.name) }
        }
        return tables
    }

    private static let brokerTables = [
        ("martlet", BrokerConfigs.martlet), ("node", BrokerConfigs.node),
        ("network", BrokerConfigs.network), ("log", BrokerConfigs.log),
        ("replication", BrokerConfigs.replication), ("groups", BrokerConfigs.groups),
        ("transactions", BrokerConfigs.transactions), ("quotas", BrokerConfigs.quotas),
        ("security", BrokerConfigs.security), ("sasl", BrokerConfigs.sasl),
        ("share-groups", BrokerConfigs.shareGroups),
        ("tiered-storage", BrokerConfigs.tieredStorage),
    ]

    private static func table(
        _ definitions: [ConfigDefinition], serves: (ConfigDefinition) -> Bool
    ) -> String {
        var text = "| key | type | default | served | at run time | meaning |\n"
        text += "|---|---|---|---|---|---|\n"
        for definition in definitions where !definition.isInternal {
            let cells = [
                "`\(definition.name)`", type(of: definition), defaultValue(of: definition),
                serves(definition) ? "yes" : "no", change(of: definition),
                definition.documentation,
            ]
            text += "| " + cells.map(escape).joined(separator: " | ") + " |\n"
        }
        return text
    }

    private static func type(of definition: ConfigDefinition) -> String {
        let range = definition.validValues.description
        return definition.type.name.lowercased() + (range.isEmpty ? "" : " `\(range)`")
    }

    private static func defaultValue(of definition: ConfigDefinition) -> String {
        switch definition.defaultValue {
        case nil: "none"
        case "": "empty"
        case String(Int64.max): "2^63-1"
        case .some(let value): "`\(value)`"
        }
    }

    /// Describes whether a key can change on a running broker, cluster-wide or per broker.
    private static func change(of definition: ConfigDefinition) -> String {
        switch definition.scope {
        case .readOnly: return "no"
        case .resource: return "yes"
        case .perBroker, .clusterWide:
            if BrokerConfigs.dynamicOnlyWithListenerPrefix.contains(definition.name) {
                return "one listener"
            }
            guard BrokerConfigs.changeEffect(definition.name) == .atOnce else { return "no" }
            return definition.scope == .perBroker ? "one broker" : "yes"
        }
    }

    /// A topic key is served if the broker key for its default is. Some topic keys have no such
    /// broker key.
    private static func servesTopicKey(_ definition: ConfigDefinition) -> Bool {
        let synonyms = TopicConfigs.synonyms(definition.name)
        guard synonyms.isEmpty else {
            return synonyms.contains { ImplementedKeys.all.contains($0.name) }
        }
        return definition.name.hasSuffix(".replication.throttled.replicas")
    }

    /// A group key is served if its group type is.
    private static func servesGroupKey(_ definition: ConfigDefinition) -> Bool {
        switch definition.name.prefix(while: { $0 != "." }) {
        case "consumer": serves(.consumerGroupHeartbeat)
        case "streams": serves(.streamsGroupHeartbeat)
        default: serves(.shareGroupHeartbeat)
        }
    }

    private static func serves(_ key: APIKey) -> Bool {
        API.served(on: .broker).contains { $0.key == key }
    }

    private static func escape(_ cell: String) -> String {
        cell.replacing("|", with: "\\|")
    }
}

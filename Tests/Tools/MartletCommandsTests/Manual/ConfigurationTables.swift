@testable import KafkaConfig

/// The tables of docs/reference/configuration.md, made from the definitions that the node reads.
enum ConfigurationTables {
    /// All tables, keyed by their name in the page.
    static var all: [String: String] {
        var tables: [String: String] = [:]
        for (name, definitions) in serverTables { tables[name] = table(definitions) }
        let security = ClientKeys.security.filter {
            $0.keyClass != BrokerConfigs.definition($0.name)?.keyClass
        }
        let others = [("client-security", security), ("link", LinkConfigs.copying)]
        for (name, definitions) in clientTables + others {
            tables[name] = table(definitions, showsChanges: false)
        }
        return tables
    }

    private static let clientTables = [
        ("clients", ClientKeys.common),
        ("producer", ClientKeys.recordClients + ClientKeys.producerOnly),
        ("consumer", ClientKeys.recordClients + ClientKeys.consumerOnly),
        ("admin", ClientKeys.adminOnly),
    ].map { name, definitions in (name, definitions.sorted { $0.name < $1.name }) }

    private static let serverTables = [
        ("topic", TopicConfigs.all), ("group", GroupConfigs.all),
        ("client-metrics", ClientMetricsConfigs.all),
        (
            "martlet",
            (BrokerConfigs.martlet + BrokerConfigs.healing + BrokerConfigs.limits
                + BrokerConfigs.balancer + TableConfigs.node)
                .sorted { $0.name < $1.name }
        ),
        ("node", BrokerConfigs.node),
        ("network", BrokerConfigs.network), ("log", BrokerConfigs.log),
        ("replication", BrokerConfigs.replication), ("groups", BrokerConfigs.groups),
        ("transactions", BrokerConfigs.transactions), ("quotas", BrokerConfigs.quotas),
        ("security", BrokerConfigs.security), ("sasl", BrokerConfigs.sasl),
        ("share-groups", BrokerConfigs.shareGroups),
        ("tiered-storage", BrokerConfigs.tieredStorage),
        ("remote-store", BrokerConfigs.remoteStore),
    ]

    private static func table(
        _ definitions: [ConfigDefinition], showsChanges: Bool = true
    ) -> String {
        var text =
            "| key | type | default | class |\(showsChanges ? " at run time |" : "") meaning |\n"
        text += "|---|---|---|---|\(showsChanges ? "---|" : "")---|\n"
        for definition in definitions {
            let (name, note) = keyClass(of: definition)
            let cells = [
                "`\(definition.name)`" + (definition.isInternal ? " (internal)" : ""),
                type(of: definition), defaultValue(of: definition), name,
                showsChanges ? change(of: definition) : nil, definition.documentation + note,
            ]
            text += "| " + cells.compactMap(\.self).map(escape).joined(separator: " | ") + " |\n"
        }
        return text
    }

    private static func keyClass(of definition: ConfigDefinition) -> (name: String, note: String) {
        switch definition.keyClass {
        case .implemented: ("implemented", "")
        case .irrelevant: ("irrelevant", "")
        case .unsupported(let instead, _): ("unsupported", " \(instead).")
        }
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

    private static func escape(_ cell: String) -> String {
        cell.replacing("|", with: "\\|")
    }
}

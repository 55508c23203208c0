import ConnectCore
import KafkaConfig

/// The worker's keys that configure its plugins and its Kafka clients.
extension WorkerSettings {
    /// The keys of converters, config providers and Java's plugin loading.
    static let pluginKeys: [PluginKey] =
        [
            .init(
                "header.converter", .class,
                default: "org.apache.kafka.connect.storage.SimpleHeaderConverter",
                "The default converter for headers. A connector can override it."),
            .init(
                "config.providers", .list, default: "file,env",
                "The aliases of the providers that resolve variables such as ${env:NAME}."),
            .init(
                "config.providers.*", .string, default: nil,
                "The class and the parameters of a config provider."),
        ]
        + ["key", "value", "header"].flatMap { part -> [PluginKey] in
            [
                .irrelevant("\(part).converter.plugin.version", PluginKey.oneVersion),
                .init(
                    "\(part).converter.*", .string, default: nil,
                    "The keys of the default \(part) converter."),
            ]
        }
        + javaKeys

    /// The client keys that apply, without a prefix, to the clients of the worker's group and
    /// internal topics.
    package static let connectionKeys: [String] = connectionDefinitions.map(\.name)

    private static let connectionDefinitions = ClientKeys.admin.filter { definition in
        let others = [
            "bootstrap.", "client.id", "config.providers", "default.api.timeout.ms", "retries",
            "enable.metrics.push", "security.", "ssl.", "sasl.",
        ]
        return !others.contains(where: definition.name.hasPrefix)
    }

    /// The keys of the Kafka clients, with the classes that `ClientKeys` gives them.
    static let clientKeys: [PluginKey] = {
        let security = ["security.*", "ssl.*", "sasl.*"].map { name in
            PluginKey.clients(
                name, ClientKeys.admin, isPrefixed: false,
                "The security settings of all Kafka clients.")
        }
        let ofTasks: [PluginKey] = [
            .clients("producer.*", ClientKeys.producer, "The producer settings of all connectors."),
            .clients("consumer.*", ClientKeys.consumer, "The consumer settings of all connectors."),
            .clients("admin.*", ClientKeys.admin, "The admin client settings of all connectors."),
        ]
        let own = connectionDefinitions.map { definition -> PluginKey in
            guard definition.keyClass == .implemented else {
                return .irrelevant(definition.name, definition.documentation)
            }
            return PluginKey(
                definition.name, definition.type, default: nil, allowed: definition.validValues,
                importance: .low, definition.documentation)
        }
        let id = PluginKey.irrelevant("client.id", "The worker derives client ids from group.id.")
        return ofTasks + security + own + [id]
    }()
}

extension PluginKey {
    /// The reason that the keys that select a plugin's version have no effect.
    static let oneVersion = "Only one version of each plugin is available."
}

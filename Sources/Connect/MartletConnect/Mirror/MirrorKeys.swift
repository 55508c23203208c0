import ConnectCore
import KafkaConfig

extension MirrorSettings {
    /// The keys of both clusters' clients, and Kafka's irrelevant and unsupported keys.
    static let otherKeys: [PluginKey] = ignoredKeys + classKeys + clientKeys

    private static let ignoredKeys: [PluginKey] =
        [
            .irrelevant("admin.timeout.ms", "Admin requests use admin.default.api.timeout.ms."),
            .irrelevant("consumer.poll.timeout.ms", "Records are forwarded as they arrive."),
            .irrelevant("task.index", "It only names a task's metrics."),
            .irrelevant("metric.reporters", "Java metrics reporters are not loaded."),
            .irrelevant("metric.names.formats", "It only names metrics."),
            .irrelevant("config.providers", "The worker's config providers resolve variables."),
        ]
        + ["bootstrap.servers", "security.protocol", "ssl.*", "sasl.*"].map {
            .irrelevant($0, "A connector reads it only under source.cluster. and target.cluster.")
        }

    private static let classKeys: [PluginKey] = {
        let mirror = "org.apache.kafka.connect.mirror."
        return [
            .unsupported(
                "topic.filter.class", accepts: [mirror + "DefaultTopicFilter"],
                instead: "Use topics and topics.exclude"),
            .unsupported(
                "group.filter.class", accepts: [mirror + "DefaultGroupFilter"],
                instead: "Use groups and groups.exclude"),
            .unsupported(
                "config.property.filter.class", accepts: [mirror + "DefaultConfigPropertyFilter"],
                instead: "Use config.properties.exclude"),
            .unsupported(
                "forwarding.admin.class",
                accepts: ["org.apache.kafka.clients.admin.ForwardingAdmin"],
                instead: "Topics, configs and ACLs are changed with admin requests"),
            .unsupported(
                "use.defaults.from", accepts: ["target"],
                instead: "Set the configs on the source topics, or as the target's defaults"),
        ]
    }()

    private static let clientKeys: [PluginKey] = {
        let clients = [
            ("producer", ClientKeys.producer), ("consumer", ClientKeys.consumer),
            ("admin", ClientKeys.admin),
        ]
        var keys: [PluginKey] = []
        for side in ["source", "target"] {
            keys.append(
                .clients(
                    "\(side).cluster.*", ClientKeys.admin,
                    "The client settings for the \(side) cluster, such as bootstrap.servers."))
            for (kind, definitions) in clients {
                keys.append(
                    .clients(
                        "\(side).\(kind).*", definitions,
                        "The \(kind) settings for the \(side) cluster."))
            }
        }
        return keys
            + clients.map { .clients("\($0.0).*", $0.1, "The \($0.0) settings for both clusters.") }
    }()
}

/// The source of a config value. The raw values are those of DescribeConfigs (KIP-226).
public enum ConfigSource: Int8, Sendable {
    /// A dynamic config of the topic.
    case dynamicTopic = 1
    /// A dynamic config of this broker.
    case dynamicBroker = 2
    /// A cluster-wide dynamic default for all brokers.
    case dynamicDefaultBroker = 3
    /// A static broker config from `server.properties`.
    case staticBroker = 4
    /// The built-in default.
    case defaultValue = 5
    /// A log level of a node.
    case dynamicBrokerLogger = 6
    /// A dynamic config of a client metrics subscription.
    case clientMetrics = 7
    /// A dynamic config of a group.
    case group = 8
}

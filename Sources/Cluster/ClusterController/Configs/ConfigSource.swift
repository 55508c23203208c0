/// The source of a config value. The raw values are those of DescribeConfigs (KIP-226).
public enum ConfigSource: Int8, Sendable {
    /// Set for the topic.
    case dynamicTopic = 1
    /// Set for this broker.
    case dynamicBroker = 2
    /// Set for all brokers.
    case dynamicDefaultBroker = 3
    /// From `server.properties`.
    case staticBroker = 4
    /// The built-in default.
    case defaultValue = 5
    /// A log level of a node.
    case dynamicBrokerLogger = 6
    /// Set for a client metrics subscription.
    case clientMetrics = 7
    /// Set for a group.
    case group = 8
}

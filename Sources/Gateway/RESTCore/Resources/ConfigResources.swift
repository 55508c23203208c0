public import KafkaText

/// The kind of resource that a config belongs to.
public enum ConfigScope: Sendable, Hashable {
    /// The defaults of all brokers.
    case cluster
    case broker
    case topic
}

/// A config entry as the REST API v3 returns it.
public struct ConfigItem: Sendable {
    /// One possible source of a config's value.
    public struct Synonym: Sendable {
        let name: String
        let value: String?
        let source: String

        /// - Parameter source: the config source's ID in the Kafka protocol.
        public init(_ name: String, _ value: String?, source: Int8) {
            self.name = name
            self.value = value
            self.source = ConfigItem.source(source)
        }
    }
    let name: String
    let value: String?
    let isReadOnly: Bool
    let isSensitive: Bool
    let source: String
    let synonyms: [Synonym]

    /// - Parameter source: the config source's ID in the Kafka protocol.
    public init(
        _ name: String, _ value: String?, isReadOnly: Bool = false, isSensitive: Bool = false,
        source: Int8, synonyms: [Synonym] = []
    ) {
        self.name = name
        self.value = value
        self.isReadOnly = isReadOnly
        self.isSensitive = isSensitive
        self.source = Self.source(source)
        self.synonyms = synonyms
    }

    private static func source(_ number: Int8) -> String {
        let names = [
            "UNKNOWN", "DYNAMIC_TOPIC_CONFIG", "DYNAMIC_BROKER_CONFIG",
            "DYNAMIC_DEFAULT_BROKER_CONFIG", "STATIC_BROKER_CONFIG", "DEFAULT_CONFIG",
            "DYNAMIC_BROKER_LOGGER_CONFIG", "CLIENT_METRICS_CONFIG", "GROUP_CONFIG",
        ]
        return names.indices.contains(Int(number)) ? names[Int(number)] : "UNKNOWN"
    }
}

extension Resources {
    /// Returns the resource for a config.
    ///
    /// - Parameter owner: the topic name or broker ID; nil for the cluster-wide defaults.
    public func config(_ item: ConfigItem, _ scope: ConfigScope, of owner: String?) -> JSONValue {
        var fields = JSONObject()
        let owner = owner ?? ""
        var names = ["config=\(item.name)"]
        switch scope {
        case .cluster:
            names = ["broker-config=\(item.name)"]
            fields["config_type"] = "BROKER"
        case .broker:
            names.insert("broker=\(owner)", at: 0)
            fields["broker_id"] = .integer(Int64(owner) ?? 0)
        case .topic:
            names.insert("topic=\(owner)", at: 0)
            fields["topic_name"] = .string(owner)
        }
        fields["name"] = .string(item.name)
        fields["value"] = .stringOrNull(item.value)
        fields["is_default"] = .boolean(item.source == "DEFAULT_CONFIG")
        fields["is_read_only"] = .boolean(item.isReadOnly)
        fields["is_sensitive"] = .boolean(item.isSensitive)
        fields["source"] = .string(item.source)
        fields["synonyms"] = .array(
            item.synonyms.map {
                .object([
                    "name": .string($0.name), "value": .stringOrNull($0.value),
                    "source": .string($0.source),
                ])
            })
        let path = Self.path(of: scope, owner) + [item.name]
        return self.item(Self.kind(of: scope), path, names, fields)
    }

    /// Returns the list of one owner's configs, or of all owners' if `owner` is nil.
    public func configs(
        _ items: [JSONValue], _ scope: ConfigScope, of owner: String?
    ) -> JSONValue { list(Self.kind(of: scope), Self.path(of: scope, owner ?? "-"), items) }

    private static func kind(of scope: ConfigScope) -> String {
        switch scope {
        case .cluster: "KafkaClusterConfig"
        case .broker: "KafkaBrokerConfig"
        case .topic: "KafkaTopicConfig"
        }
    }

    private static func path(of scope: ConfigScope, _ owner: String) -> [String] {
        switch scope {
        case .cluster: ["broker-configs"]
        case .broker: ["brokers", owner, "configs"]
        case .topic: ["topics", owner, "configs"]
        }
    }
}

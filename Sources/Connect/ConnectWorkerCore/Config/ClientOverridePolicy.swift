import ConnectCore
public import KafkaConfig
import KafkaText

/// The client settings that a connector may override: `connector.client.config.override.policy`
/// (KIP-458, KIP-1188).
public struct ClientOverridePolicy: Sendable {
    private static let prefixes = ["producer.override.", "consumer.override.", "admin.override."]

    private static let policyKey = TypedKey(
        "connector.client.config.override.policy", .string, default: "All",
        "The policy that determines which client settings connectors can override: All, None, "
            + "Principal or Allowlist."
    )
    private static let allowlistKey = TypedKey(
        "connector.client.config.override.allowlist", .list, default: [],
        "The client settings that connectors can override under the Allowlist policy.")

    /// The worker config keys that select the policy and its allowlist.
    static let keys: [PluginKey] = [policyKey.untyped, allowlistKey.untyped]

    private let name: String
    /// Nil if all settings may be overridden.
    private let allowed: [String]?

    /// Reads the policy from a worker's properties.
    ///
    /// - Throws: `ConfigError` for a custom policy class.
    public init(worker: [String: String]) throws(ConfigError) {
        let values = try PluginConfig(worker, Self.keys)
        let given = values[Self.policyKey]
        let suffix = "ConnectorClientConfigOverridePolicy"
        let simple = given.trimmingPrefix("org.apache.kafka.connect.connector.policy.")
        name = simple.hasSuffix(suffix) ? String(simple.dropLast(suffix.count)) : given
        switch name {
        case "All": allowed = nil
        case "None": allowed = []
        case "Principal": allowed = ["security.protocol", "sasl.mechanism", "sasl.jaas.config"]
        case "Allowlist": allowed = values[Self.allowlistKey]
        default:
            throw .invalidValue(
                name: Self.policyKey.name, value: given,
                reason: "Custom policies are not supported: use All, None, Principal or Allowlist")
        }
    }

    /// Returns the overrides in a connector's config that the policy forbids, in key order.
    public func violations(in config: [String: String]) -> [(key: String, error: String)] {
        guard let allowed else { return [] }
        return config.keys.sortedByBytes().compactMap { key in
            guard let prefix = Self.prefixes.first(where: { key.hasBytePrefix($0) }) else {
                return nil
            }
            let setting = String(decoding: key.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
            guard !allowed.containsBytes(of: setting) else { return nil }
            let error =
                "The '\(name)' policy does not allow '\(setting)' to be overridden: remove \(key), "
                + "or change the worker's \(Self.policyKey)"
            return (key, error)
        }
    }

    /// Checks a connector's client overrides against the policy. A stored config needs this too,
    /// since the policy may have changed after it was validated.
    ///
    /// - Throws: `ConfigError` for the first forbidden override.
    public func enforce(on config: [String: String]) throws(ConfigError) {
        guard let violation = violations(in: config).first else { return }
        throw .notAllowed(name: violation.key, reason: violation.error)
    }
}

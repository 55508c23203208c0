import BrokerCore
import KafkaConfig

@_exported public import enum KafkaConfig.ImplementedKeys

extension ImplementedKeys {
    /// Configs that restrict what users may do. Ignoring them would allow what they forbid.
    private static let restrictions = [
        "create.topic.policy.class.name",
        "alter.config.policy.class.name", "client.quota.callback.class",
    ]

    /// - Throws: `NodeError` if a Java policy or quota callback class is configured, because
    ///   Martlet cannot run it and would allow what it forbids.
    static func checkRestrictions(_ config: BrokerConfig) throws(NodeError) {
        for key in restrictions {
            guard let name = config.text(key), !name.isEmpty else { continue }
            throw NodeError(
                "\(key) is set to \(name), but Java plug-in classes are not supported, so its "
                    + "rules would not be enforced. Remove \(key) from the configuration to "
                    + "start without it"
            )
        }
    }
}

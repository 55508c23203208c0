import BrokerCore
import KafkaConfig

/// The validated TLS and SASL settings of a configuration, before any key store or trust store has
/// been read.
struct SecuritySettings {
    /// The configuration that they were read from, with only the listeners of the file.
    let source: BrokerConfig
    /// The listeners that the dynamic configs add.
    let addedListeners: [ListenerEndpoint]
    let tls: [TLSOptions]
    let logins: SaslOptions

    /// Reads the settings of `file` with the dynamic configs overriding it.
    ///
    /// - Parameter isAlone: whether the node connects to no other node.
    /// - Throws: `NodeError` naming the key that cannot be applied.
    init(
        _ file: BrokerConfig, overriddenBy dynamic: DynamicSecurityConfigs, isAlone: Bool
    ) throws(NodeError) {
        func overridden(by configs: DynamicSecurityConfigs) throws(NodeError) -> BrokerConfig {
            do throws(ConfigError) { return try file.overridden(by: configs) } catch {
                throw NodeError(error.description)
            }
        }
        if let key = DynamicSecurityConfigs.listenerKeys.first(where: {
            dynamic.values[$0]?.contains("${") == true
        }) {
            throw NodeError(
                "\(key) contains a variable, but every client sees its value. Write it out"
            )
        }
        let config = try overridden(by: dynamic)
        try Self.checkListeners(of: file, remainIn: config)
        try Self.checkStoreSources(dynamic, config)
        try SecurityPlugIns.check(config)
        source = try overridden(by: dynamic.withoutListeners)
        addedListeners = config.brokerListeners.filter { !file.listeners.contains($0) }
        tls = try TLSOptions.all(config)
        logins = try SaslOptions(config, isAlone: isAlone)
    }

    /// Throws if the dynamic configs remove or change a listener of the configuration file. The
    /// node binds those before it reads its metadata, and other nodes and its add-ons rely on them.
    private static func checkListeners(
        of file: BrokerConfig, remainIn config: BrokerConfig
    ) throws(NodeError) {
        let changed =
            file.listeners.filter { !config.listeners.contains($0) }.map(\.name)
            + file.controllerListenerNames.filter {
                file.securityProtocols[$0] != config.securityProtocols[$0]
            }
        guard let name = changed.first else { return }
        let keys = DynamicSecurityConfigs.listenerKeys.compactMap { key in
            config.staticConfigs[key].map { "\(key)=\($0)" }
        }
        throw NodeError(
            "the listener \(name) of the configuration file is absent or different in "
                + "\(keys.joined(separator: " and ")). Dynamic configs can only add listeners, "
                + "so they must repeat those of the file")
    }

    /// Throws if a dynamic config sets a key store or trust store location while the same store is
    /// also set as inline PEM, which takes precedence and would silently override the file.
    private static func checkStoreSources(
        _ dynamic: DynamicSecurityConfigs, _ config: BrokerConfig
    ) throws(NodeError) {
        for (location, inline) in [TLSOptions.keyStoreKeys, TLSOptions.trustStoreKeys] {
            for name in dynamic.names where name.hasSuffix("." + location.name) {
                let other = name.dropLast(location.name.count) + inline.name
                guard config.value(named: name)?.text?.isEmpty == false,
                    config.value(named: String(other))?.text?.isEmpty == false
                else { continue }
                throw NodeError("\(name) and \(other) are both set: remove one of them")
            }
        }
    }
}

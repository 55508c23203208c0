import KafkaText

/// The broker configs that decide how connections are encrypted and authenticated (KIP-226).
extension BrokerConfigs {
    /// Whether `name` is a key of a listener's key store or trust store.
    public static func isListenerStoreKey(_ name: String) -> Bool {
        listenerBaseName(name).map(dynamicOnlyWithListenerPrefix.contains) ?? false
    }

    /// Whether `name` is a TLS or SASL key whose per-broker dynamic value overrides the file.
    ///
    /// As in Apache Kafka, key store and trust store keys, and keys that are otherwise read-only,
    /// qualify only with a listener prefix.
    public static func isDynamicSecurityKey(_ name: String) -> Bool {
        guard scope(name) == .perBroker, !dynamicOnlyWithListenerPrefix.contains(name) else {
            return false
        }
        let key = listenerBaseName(name) ?? name
        return key.hasPrefix("ssl.") || key.hasPrefix("sasl.")
            || ["principal.builder.class", "connections.max.reauth.ms"].contains(key)
    }

    /// Returns the names in `listeners` that `key` is a TLS or SASL key of.
    public static func listeners(among listeners: [String], securedBy key: String) -> [String] {
        guard isDynamicSecurityKey(key) else { return [] }
        return listeners.compactMap(ListenerEndpoint.name).filter {
            key.hasPrefix("listener.name.\($0.lowercased()).")
        }
    }
}

/// The dynamic configs of one node that affect its listeners, TLS and SASL.
public struct DynamicSecurityConfigs: Sendable, Equatable {
    /// The stored values, with config provider variables unresolved.
    public private(set) var values = ConfigSet()

    /// The keys that define listeners.
    public static let listenerKeys = ["listeners", "listener.security.protocol.map"]

    /// Returns whether `name` is `config.providers` or one of a provider's keys.
    public static func isProviderKey(_ name: String) -> Bool {
        name.hasPrefix(ConfigKey.configProviders.name)
    }

    /// Creates an empty set of dynamic configs.
    public init() {}

    /// Selects the listener, TLS and SASL keys from a node's stored dynamic configs.
    ///
    /// - Parameters:
    ///   - own: the configs stored for this node.
    ///   - defaults: the configs stored for all brokers. Apache Kafka ignores listener, TLS and
    ///     SASL keys at this level, so only config providers are taken from it.
    ///   - file: the static configs, which may list keys to ignore.
    public init(own: ConfigSet, defaults: ConfigSet, file: ConfigSet) {
        let ignored = file.listIfSet(.martletDynamicConfigsIgnored) ?? []
        for name in own.names where !ignored.contains(name) && own.value(named: name) != nil {
            if BrokerConfigs.isDynamicSecurityKey(name) || Self.listenerKeys.contains(name) {
                values[name] = own[name]
            }
        }
        let providers = ConfigKey.configProviders.name
        guard hasVariables, !ignored.contains(providers) else { return }
        for layer in [defaults, own] where layer[providers] != nil {
            for name in layer.names where Self.isProviderKey(name) { values[name] = layer[name] }
        }
    }

    /// The same configs without the keys that define listeners.
    public var withoutListeners: DynamicSecurityConfigs {
        var configs = self
        for key in Self.listenerKeys { configs.values[key] = nil }
        return configs
    }

    /// The keys that are set, sorted.
    public var names: [String] { values.names.sortedByBytes() }

    /// Whether a value may refer to a config provider.
    public var hasVariables: Bool { values.texts.values.contains { $0.contains("${") } }
}

/// The values of one SASL mechanism on one listener.
///
/// `listener.name.NAME.MECHANISM.KEY` overrides `listener.name.NAME.KEY`, which overrides `KEY`.
public struct MechanismValues: ConfigValues {
    private let listener: ListenerValues
    private let mechanism: String

    /// - Parameter mechanism: the SASL name, such as `SCRAM-SHA-256`.
    public init(_ listener: ListenerValues, mechanism: String) {
        self.listener = listener
        self.mechanism = mechanism.lowercased() + "."
    }

    /// The prefix of keys that apply to this mechanism on this listener only.
    public var prefix: String { listener.prefix + mechanism }

    public func value(named name: String) -> ConfigValue? {
        listener.config.staticConfigs.value(named: source(of: name))
            ?? BrokerConfigs.defaultValues[name]
    }

    /// Returns the full name of the key that provides the value of `name`.
    public func source(of name: String) -> String {
        // A JAAS entry names the login module of one mechanism, so it needs the mechanism prefix.
        var names = [prefix + name]
        if name != "sasl.jaas.config" { names += [listener.prefix + name, name] }
        // Fall back to `MECHANISM.KEY` without a listener prefix, but only for string values: Kafka
        // does not define that form, so its value is never parsed as another type.
        if let type = BrokerConfigs.definition(name)?.type,
            [.string, .password, .class].contains(type)
        {
            names.append(mechanism + name)
        }
        return names.first { listener.config.staticConfigs.value(named: $0) != nil } ?? prefix
            + name
    }
}

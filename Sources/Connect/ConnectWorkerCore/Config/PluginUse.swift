import ConnectCore
import KafkaConfig

/// A plugin that a connector's config selects, and the keys that configure it.
package struct PluginUse: Sendable, Hashable {
    private enum Role { case connector, converter, headerConverter, transform, predicate }

    private let role: Role
    /// The key that names the class.
    let classKey: String
    /// The prefix of the plugin's keys, which is empty for the connector.
    let prefix: String
    /// The class name or alias.
    package let className: String

    /// Returns the connector, and the other plugins that have keys in a config. These include a
    /// transform or predicate that is configured but not listed.
    ///
    /// - Parameter worker: the worker's config, which has the default converters.
    package static func all(in config: [String: String], worker: [String: String]) -> [PluginUse] {
        func use(_ role: Role, _ key: String, _ prefix: String) -> PluginUse? {
            (config[key] ?? worker[key]).map {
                PluginUse(role: role, classKey: key, prefix: prefix, className: $0.javaTrimmed)
            }
        }
        var others = [("key", Role.converter), ("value", .converter), ("header", .headerConverter)]
            .compactMap { use($1, "\($0).converter", "\($0).converter.") }
        for (list, role) in [("transforms", Role.transform), ("predicates", .predicate)] {
            let configured = config.under("\(list).").keys.map { String($0.prefix { $0 != "." }) }
            others += Set((config[list] ?? "").commaSeparated + configured).sorted()
                .compactMap { use(role, "\(list).\($0).type", "\(list).\($0).") }
        }
        return [use(.connector, "connector.class", "")].compactMap { $0 }
            + others.filter { use in
                config.keys.contains { $0.hasPrefix(use.prefix) && $0 != use.classKey }
            }
    }

    /// Returns the keys of the built-in plugin with this class, or nil if there is none.
    ///
    /// - Parameter connector: those of the built-in connector.
    func builtInKeys(_ catalog: RecordPlugins, connector: [PluginKey]?) -> [PluginKey]? {
        switch role {
        case .connector: connector
        case .converter: catalog.converters[className]?.keys
        case .headerConverter: catalog.headerConverters[className]?.keys
        case .transform: catalog.transformations[className]?.keys
        case .predicate: catalog.predicates[className]?.keys
        }
    }
}

extension RecordPlugins {
    /// The full class name of each built-in plugin, by every name that selects it.
    package var classNames: [String: String] {
        [
            converters.classNames, headerConverters.classNames, transformations.classNames,
            predicates.classNames,
        ].reduce([:]) { $0.merging($1) { first, _ in first } }
    }
}

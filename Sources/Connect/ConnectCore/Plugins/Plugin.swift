public import KafkaConfig

/// A native implementation of a Java plugin class that configs refer to.
public struct Plugin<Instance>: Sendable {
    /// Creates an instance from properties with their prefix removed. Throws `ConfigError` naming
    /// the invalid key.
    public typealias Factory = @Sendable ([String: String]) throws(ConfigError) -> Instance

    /// The fully qualified Java class name, with `$` before a nested class.
    public let className: String
    /// The plugin's config keys, in display order.
    public let keys: [PluginKey]
    public let make: Factory

    public init(_ className: String, keys: [PluginKey] = [], make: @escaping Factory) {
        self.className = className
        self.keys = keys
        self.make = make
    }

    /// The class name without its package and outer class.
    public var simpleName: String {
        String(className.split { $0 == "." || $0 == "$" }.last ?? "")
    }
}

/// The plugins of one kind, indexed by every name that Connect accepts: the full name and, if
/// unambiguous, the simple name with or without the kind's suffix.
public struct PluginTable<Instance>: Sendable {
    /// The plugins, in the order given.
    public let plugins: [Plugin<Instance>]
    private let indexes: [String: Int]

    /// - Parameter suffix: the class name suffix of this kind: `Connector`, `Converter`,
    ///   `HeaderConverter`, `Transformation` or `Predicate`.
    public init(_ plugins: [Plugin<Instance>], suffix: String) {
        self.plugins = plugins
        var indexes: [String: Int] = [:]
        var ambiguous: Set<String> = []
        for (index, plugin) in plugins.enumerated() {
            let simple = plugin.simpleName
            let isLonger = simple.hasSuffix(suffix) && simple != suffix
            for alias in Set([simple, isLonger ? String(simple.dropLast(suffix.count)) : simple]) {
                if indexes.updateValue(index, forKey: alias) != nil { ambiguous.insert(alias) }
            }
        }
        for alias in ambiguous { indexes[alias] = nil }
        for (index, plugin) in plugins.enumerated() { indexes[plugin.className] = index }
        self.indexes = indexes
    }

    /// The plugin with this class name or alias.
    public subscript(name: String) -> Plugin<Instance>? { indexes[name].map { plugins[$0] } }
}

extension PluginTable {
    /// The full class name of each plugin, by every name that selects it.
    package var classNames: [String: String] { indexes.mapValues { plugins[$0].className } }

    /// The reason in the error for an unknown class. It lists the shortest name of each class.
    package var unknownClassReason: String {
        let names = plugins.map { self[$0.simpleName] == nil ? $0.className : $0.simpleName }
        return
            "Unknown class; the available classes are \(names.sorted().joined(separator: ", ")). "
            + "To load a Java plugin from plugin.path, set martlet.connect.java.libs; see "
            + "docs/guides/java-connectors.md"
    }

    /// Creates the plugin of a class from the properties under `prefix`.
    ///
    /// - Parameters:
    ///   - key: the config key that names the class.
    ///   - fixed: properties that override the configured ones.
    /// - Throws: `ConfigError` that names the invalid key, including its prefix.
    package func make(
        _ name: String, namedBy key: String, _ properties: [String: String], under prefix: String,
        fixed: [String: String] = [:]
    ) throws(ConfigError) -> (className: String, instance: Instance) {
        guard let plugin = self[name] else {
            throw .invalidValue(name: key, value: name, reason: unknownClassReason)
        }
        if let first = plugin.keys.rejections(in: properties, prefix: prefix).first {
            throw first.error
        }
        let own = properties.under(prefix).merging(fixed) { $1 }
        do throws(ConfigError) { return (plugin.className, try plugin.make(own)) } catch {
            throw error.under(prefix)
        }
    }
}

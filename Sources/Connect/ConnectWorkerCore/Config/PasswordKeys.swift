import ConnectCore
import KafkaText

/// The keys of one connector or task config whose whole value is a secret.
public struct PasswordKeys: Sendable {
    /// What a JVM has reported about a class.
    package enum JavaClass: Sendable, Equatable {
        /// The keys of type `PASSWORD`, in any installed version.
        case passwords(Set<String>)
        case absent
    }

    /// The endings of names that clients and connectors commonly use for secrets, whatever type
    /// they declare.
    private static let endings = [
        "password", "secret", "passphrase", "sasl.jaas.config", "ssl.keystore.key", "token",
        "access.key", "api.key", "user.info",
    ]
    /// The keys that the worker itself reads, for every connector.
    private static let commonKeys =
        ConfigCheck.declaredKeys(.source) + ConfigCheck.declaredKeys(.sink)
        + ["task.class", "martlet.task.*"].map { PluginKey($0, .string, default: nil, "") }

    /// The keys that a plugin declares as passwords.
    private var declared: Set<String> = []
    /// The keys of plugins whose declarations are not available. Any of them may be a password.
    private var undetermined: Set<String> = []

    /// Creates a set that judges keys only by their names.
    public init() {}

    /// - Parameters:
    ///   - config: the config, with the variables in its class names resolved if possible.
    ///   - connector: the keys of its connector, if that is built in.
    ///   - java: the known Java classes, or nil if the connector runs natively.
    package init(
        _ config: [String: String], worker: [String: String], connector: [PluginKey]?,
        catalog: RecordPlugins, java: [String: JavaClass]? = nil
    ) {
        let uses = PluginUse.all(in: config, worker: worker)
        for name in config.keys {
            if Self.commonKeys.declaresPassword(name) { declared.insert(name) }
            let owners = uses.filter { name.hasPrefix($0.prefix) }
            for (index, use) in owners.enumerated() {
                let own = String(name.dropFirst(use.prefix.count))
                let builtIn = use.builtInKeys(catalog, connector: connector)
                if builtIn?.declaresPassword(own) == true { declared.insert(name) }
                let found = java == nil ? .absent : java?[use.className]
                if case .passwords(let keys) = found {
                    if keys.contains(own) { declared.insert(name) }
                } else if found == nil || builtIn == nil, index == owners.count - 1,
                    name != use.classKey, !Self.isCommon(name)
                {
                    undetermined.insert(name)
                }
            }
        }
    }

    /// Returns whether the worker itself reads a key, so that no plugin decides on its type.
    static func isCommon(_ name: String) -> Bool {
        let isOfChain =
            ["transforms.", "predicates."].contains(where: name.hasPrefix)
            && [".type", ".predicate", ".negate"].contains(where: name.hasSuffix)
            && name.count { $0 == "." } == 2
        return isOfChain || commonKeys.key(for: name) != nil
    }

    /// Returns whether a key is known to hold a password.
    func contains(_ name: String) -> Bool {
        declared.contains(name) || Self.endings.contains(where: name.lowercased().hasSuffix)
    }

    /// Returns a value as it may be displayed. Config provider variables are not secrets.
    package func shown(_ value: String, of name: String) -> String {
        guard
            contains(name) || undetermined.contains(name)
                || !URLPassword.inBareURLs(value, of: name).isEmpty
        else {
            return URLPassword.replacing(in: value) { _ in Array(Secrets.placeholder.utf8) }
        }
        return Array(value.utf8).isOnlyVariables ? value : Secrets.placeholder
    }

    /// Returns a config as it may be displayed.
    package func shown(_ config: [String: String]) -> [String: String] {
        Dictionary(uniqueKeysWithValues: config.map { ($0, shown($1, of: $0)) })
    }

    /// Returns a task's config as it may be displayed. A connector may pass a secret to its tasks
    /// under another key, or as part of a value.
    ///
    /// - Parameter connector: the config from which the task's was generated.
    package func shown(task: [String: String], of connector: [String: String]) -> [String: String] {
        let secrets = Secrets(connector, resolved: connector, passwords: self)
        var result = shown(task)
        for (name, value) in task
        where value != connector[name] && !Self.isCommon(name)
            && result[name] != Secrets.placeholder
        {
            result[name] = shown(secrets.hide(value), of: name)
        }
        return result
    }

    /// Returns the keys that have the placeholder where a password belongs, sorted.
    package func withPlaceholder(in config: [String: String]) -> [String] {
        config.filter { name, value in
            (contains(name) || URLPassword.isURLKey(name)) && value == Secrets.placeholder
                || URLPassword.inBareURLs(value, of: name).contains(Secrets.placeholder)
                || URLPassword.all(in: value).contains { $0.text(in: value) == Secrets.placeholder }
        }.keys.sorted()
    }
}

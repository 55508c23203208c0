import ConnectCore
import KafkaConfig

/// The values of a connector's `otherKeys`, with an error for each one that is invalid.
package struct KeyValues: PluginValues {
    /// The config as it was submitted.
    package let config: [String: String]
    package private(set) var errors: [(key: String, error: String)] = []
    private let keys: [PluginKey]
    private var values: [String: ConfigValue] = [:]

    /// Parses the config. A key with an invalid value has its default.
    package init(_ config: [String: String], _ keys: [PluginKey]) {
        self.config = config
        self.keys = keys
        for key in keys where key.isOffered {
            let definition = key.definition
            do throws(ConfigError) { values[definition.name] = try key.parse(config) } catch {
                errors.append((definition.name, error.description))
                values[definition.name] = definition.defaultValue.flatMap {
                    try? definition.parse($0)
                }
            }
        }
    }

    package func value(_ name: String) -> ConfigValue? { values[name] }

    /// Returns the value of a string key; nil if it is missing or empty.
    package func nonEmptyText(_ name: String) -> String? {
        text(name).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns the value of a key that `PluginKey.choice` declared.
    package func choice<Choice: RawRepresentable<String>>(_ name: String) -> Choice {
        guard let choice = text(name).flatMap({ Choice(rawValue: $0.lowercased()) }) else {
            preconditionFailure("\(name) is not declared as a choice of \(Choice.self)")
        }
        return choice
    }

    /// Records an error for a key.
    package mutating func reject(_ key: String, _ reason: String) {
        errors.append((key, "\(key): \(reason)"))
    }

    /// Returns the regular expressions in a key's list, and records an error for each invalid one.
    package mutating func patterns(_ name: String) -> [NamePattern] {
        // Split the submitted text, because a parsed list is also split at escaped commas.
        let names = [name] + (keys.key(for: name)?.olderNames ?? [])
        return patterns(in: names.compactMap { config[$0] }.first ?? "", of: name)
    }

    /// Returns the regular expressions in a list that is part of a key's value.
    package mutating func patterns(in list: String, of key: String) -> [NamePattern] {
        NamePattern.split(list).compactMap { pattern($0, of: key) }
    }

    /// Compiles a regular expression. Returns nil and records an error if it is invalid.
    package mutating func pattern(_ text: String, of key: String) -> NamePattern? {
        do throws(DataError) { return try NamePattern(text) } catch {
            reject(key, error.description)
            return nil
        }
    }

    /// Returns the filter of the keys `PREFIX.include.list` and `PREFIX.exclude.list`.
    package mutating func filter(_ prefix: String) -> NameFilter {
        NameFilter(
            included: patterns(prefix + ".include.list"),
            excluded: patterns(prefix + ".exclude.list"))
    }
}

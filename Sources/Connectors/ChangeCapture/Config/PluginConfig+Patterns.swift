import ConnectCore
import KafkaConfig

/// The pair of keys that select names with regular expressions.
package typealias FilterKeys = (include: TypedKey<[String]>, exclude: TypedKey<[String]>)

/// Reads Debezium's lists of regular expressions, and adds an error for each invalid one.
extension PluginConfig {
    /// Returns the regular expressions in a key's list.
    package mutating func patterns(_ key: TypedKey<[String]>) -> [NamePattern] {
        // Split the submitted text, because a parsed list is also split at escaped commas.
        patterns(in: key.verbatim(in: properties), of: key.name)
    }

    /// Returns the regular expressions in the list of a member of a key family.
    package mutating func patterns(ofMember name: String) -> [NamePattern] {
        patterns(in: properties[name] ?? "", of: name)
    }

    /// Returns the regular expressions in a list that is part of the value of the key `name`.
    package mutating func patterns(in list: String, of name: String) -> [NamePattern] {
        NamePattern.split(list).compactMap { pattern($0, of: name) }
    }

    /// Compiles a regular expression of the key `name`. Returns nil if it is invalid.
    package mutating func pattern(_ text: String, of name: String) -> NamePattern? {
        do throws(DataError) { return try NamePattern(text) } catch {
            reject(name: name, error.description)
            return nil
        }
    }

    /// Returns the filter of an include list and an exclude list.
    package mutating func filter(_ keys: FilterKeys) -> NameFilter {
        NameFilter(included: patterns(keys.include), excluded: patterns(keys.exclude))
    }
}

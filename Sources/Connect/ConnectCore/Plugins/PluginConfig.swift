public import KafkaConfig

/// The parsed and validated values of a plugin's keys, which are read through their `TypedKey`.
public struct PluginConfig: Sendable {
    /// The config as it was submitted, from which a plugin reads the members of a key family.
    public let properties: [String: String]
    /// The collected errors. A plugin with errors must not start.
    package private(set) var errors: [(key: String, error: String)] = []
    /// The value of each offered key; nil if it has no valid one.
    private var values: [String: ConfigValue?] = [:]

    /// - Throws: `ConfigError` for the first key with an invalid or unsupported value. Unknown keys
    ///   are ignored.
    public init(_ properties: [String: String], _ keys: [PluginKey]) throws(ConfigError) {
        if let rejection = keys.rejections(in: properties).first { throw rejection.error }
        self.properties = properties
        for key in keys where key.isOffered {
            values.updateValue(try key.parse(properties), forKey: key.definition.name)
        }
    }

    /// Parses a config for a validation that reports all errors at once. A key with an invalid
    /// value is added to `errors`, and reads as its default. Unsupported keys are not checked.
    package init(collectingErrors properties: [String: String], _ keys: [PluginKey]) {
        self.properties = properties
        for key in keys where key.isOffered {
            var value: ConfigValue?
            do throws(ConfigError) { value = try key.parse(properties) } catch {
                errors.append((key.definition.name, error.description))
            }
            values.updateValue(value, forKey: key.definition.name)
        }
    }

    /// The value of a key. It is a programming error if the plugin does not offer the key.
    public subscript<Value>(key: TypedKey<Value>) -> Value {
        guard let value = values[key.name] else {
            preconditionFailure("\(key) is read, but is not among the plugin's keys")
        }
        return key.read(value)
    }

    /// Returns the value of a key that only some users of shared code offer; nil for the others.
    package func ifOffered<Value>(_ key: TypedKey<Value>) -> Value? {
        values[key.name].map(key.read)
    }

    /// Returns the value of an optional string key; nil if it is missing or empty.
    package func nonEmpty(_ key: TypedKey<String?>) -> String? {
        self[key].flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Returns a value by name, for the properties of `ConnectorSettings`, whose keys are derived
    /// at run time. Returns nil if the key has no value.
    package func value(named name: String) -> ConfigValue? { values[name] ?? nil }

    /// Adds an error for a key.
    package mutating func reject(_ key: TypedKey<some Sendable>, _ reason: String) {
        reject(name: key.name, reason)
    }

    /// Adds an error for a name, such as that of a member of a key family.
    package mutating func reject(name: String, _ reason: String) {
        errors.append((name, "\(name): \(reason)"))
    }
}

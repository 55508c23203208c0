public import KafkaConfig

/// A config key of a connector, converter, transform or predicate, with its display metadata. A key
/// whose value is read is declared as a `TypedKey`, which contains this form.
public struct PluginKey: Sendable {
    /// An additional validator. Returns a message describing the allowed values, or nil if the
    /// value is valid.
    public typealias Check = @Sendable (ConfigValue) -> String?

    /// Name, type, default and allowed values.
    public let definition: ConfigDefinition
    /// Whether the key must be set because it has no default, not even null.
    public let isRequired: Bool
    /// The heading under which tools display the key.
    public let group: String?
    /// The name that tools display. Defaults to the key.
    public let displayName: String
    /// The key's names in older versions of the original plugin. They apply if the current name is
    /// not set.
    public internal(set) var olderNames: [String]
    /// Whether the key takes effect, is ignored, or is restricted to some values.
    public internal(set) var keyClass = ConfigClass.implemented
    /// Whether tools display the key although it is irrelevant or unsupported.
    var isListed = false
    /// For a family of Kafka client keys: the client's keys, and the prefix before their names.
    var clientKeys: (prefix: String, definitions: [ConfigDefinition])?
    let check: Check?

    /// Creates an optional key.
    ///
    /// - Parameter defaultValue: the default in config syntax, or nil for none.
    public init(
        _ name: String, _ type: ConfigType, default defaultValue: String?,
        allowed: ValidValues = .any, importance: ConfigImportance = .medium,
        group: String? = nil, displayName: String? = nil, olderNames: [String] = [],
        check: Check? = nil, _ documentation: String
    ) {
        self.olderNames = olderNames
        definition = ConfigDefinition(
            name, type, defaultValue, allowed, importance, documentation)
        isRequired = false
        self.group = group
        self.displayName = displayName ?? name
        self.check = check
    }

    /// Creates a required key.
    public init(
        required name: String, _ type: ConfigType, allowed: ValidValues = .any,
        importance: ConfigImportance = .high, group: String? = nil, displayName: String? = nil,
        olderNames: [String] = [], check: Check? = nil, _ documentation: String
    ) {
        self.olderNames = olderNames
        definition = ConfigDefinition(name, type, nil, allowed, importance, documentation)
        isRequired = true
        self.group = group
        self.displayName = displayName ?? name
        self.check = check
    }

    /// Returns the text that `properties` has for the key's name, or else for an older name.
    func given(in properties: [String: String]) -> String? {
        properties[definition.name] ?? olderNames.lazy.compactMap { properties[$0] }.first
    }

    /// Parses the key's value from properties. Returns nil if it has none.
    ///
    /// - Throws: `ConfigError` for a missing required key, or naming the key, its invalid value and
    ///   the allowed values.
    public func parse(_ properties: [String: String]) throws(ConfigError) -> ConfigValue? {
        guard let text = given(in: properties) ?? definition.defaultValue else {
            if isRequired { throw .missing(name: definition.name) }
            return nil
        }
        let value = try definition.parse(text)
        if let reason = check?(value) {
            throw .invalidValue(name: definition.name, value: text, reason: reason)
        }
        return value
    }
}

extension [String: String] {
    /// Returns the properties under `prefix`, with the prefix removed.
    package func under(_ prefix: String) -> [String: String] {
        var found: [String: String] = [:]
        for (name, value) in self where name.hasPrefix(prefix) {
            found[String(name.dropFirst(prefix.count))] = value
        }
        return found
    }
}

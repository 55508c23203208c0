/// The type of a config value. The raw values are the type codes of DescribeConfigs (KIP-569).
public enum ConfigType: Int8, Sendable, Equatable {
    /// `true` or `false`, in any case.
    case boolean = 1
    /// A string, with surrounding whitespace trimmed.
    case string = 2
    /// 32-bit signed number.
    case int = 3
    /// 16-bit signed number.
    case short = 4
    /// 64-bit signed number.
    case long = 5
    /// 64-bit floating point.
    case double = 6
    /// Comma-separated entries, with whitespace around the commas ignored (KIP-1161).
    case list = 7
    /// Name of a plug-in class.
    case `class` = 8
    /// A string that is never displayed.
    case password = 9

    /// Name in messages, as Apache Kafka spells it (`INT`).
    public var name: String {
        switch self {
        case .boolean: "BOOLEAN"
        case .string: "STRING"
        case .int: "INT"
        case .short: "SHORT"
        case .long: "LONG"
        case .double: "DOUBLE"
        case .list: "LIST"
        case .class: "CLASS"
        case .password: "PASSWORD"
        }
    }
}

/// How much a key matters to an operator.
public enum ConfigImportance: String, Sendable, Equatable {
    case high, medium, low
}

/// The scope in which a key can be updated dynamically (KIP-226).
public enum ConfigScope: String, Sendable, Equatable {
    /// A broker config that is read only at startup and cannot be updated dynamically.
    case readOnly = "read-only"
    /// A broker key that may change for one broker, not for all at once.
    case perBroker = "per-broker"
    /// A broker key that may change for one broker or for all.
    case clusterWide = "cluster-wide"
    /// A key of a topic, group or client metrics subscription; may always change.
    case resource
}

/// The definition of a config key: its name, type, constraints and documentation.
public struct ConfigDefinition: Sendable, Equatable {
    /// Name, as Apache Kafka spells it.
    public let name: String
    public let type: ConfigType
    /// The default value, or `nil` if there is none.
    public let defaultValue: String?
    /// The constraint on values, in addition to the type.
    public let validValues: ValidValues
    public let importance: ConfigImportance
    /// The scope in which the key can be updated dynamically.
    public let scope: ConfigScope
    /// Whether the key takes effect, is ignored, or is restricted to its default.
    public let keyClass: ConfigClass
    /// A one-sentence description, including units.
    public let documentation: String
    /// Whether DescribeConfigs omits the key unless it is set.
    public private(set) var isInternal = false
}

extension ConfigDefinition {
    /// Creates the definition of a plug-in's key. The plug-in decides when it can change.
    public init(
        _ name: String, _ type: ConfigType, _ defaultValue: String?, _ validValues: ValidValues,
        _ importance: ConfigImportance, _ documentation: String
    ) {
        self.init(
            name: name, type: type, defaultValue: defaultValue, validValues: validValues,
            importance: importance, scope: .resource, keyClass: .implemented,
            documentation: documentation)
    }

    /// The same definition as an internal key.
    var hidden: ConfigDefinition {
        var definition = self
        definition.isInternal = true
        return definition
    }

    /// Whether the key can only be set in the file, on the command line or in the environment.
    public var isReadOnly: Bool { scope == .readOnly }

    /// Whether the value must not be displayed.
    public var isSensitive: Bool { type == .password }
}

/// Defines a key that takes effect as in Apache Kafka. The arguments are unlabeled to keep the
/// tables readable.
func implemented(
    _ name: String, _ type: ConfigType, _ defaultValue: String?, _ validValues: ValidValues,
    _ importance: ConfigImportance, _ scope: ConfigScope, _ documentation: String
) -> ConfigDefinition {
    ConfigDefinition(
        name: name, type: type, defaultValue: defaultValue, validValues: validValues,
        importance: importance, scope: scope, keyClass: .implemented,
        documentation: documentation)
}

/// Defines a key that is accepted and has no effect.
func irrelevant(
    _ name: String, _ type: ConfigType, _ defaultValue: String?, _ validValues: ValidValues,
    _ importance: ConfigImportance, _ scope: ConfigScope, _ documentation: String
) -> ConfigDefinition {
    ConfigDefinition(
        name: name, type: type, defaultValue: defaultValue, validValues: validValues,
        importance: importance, scope: scope, keyClass: .irrelevant,
        documentation: documentation)
}

/// Defines a key for which only the default and the values in `accepts` are allowed.
///
/// - Parameter instead: the alternative, as a sentence without its period.
func unsupported(
    _ name: String, _ type: ConfigType, _ defaultValue: String?, _ validValues: ValidValues,
    _ importance: ConfigImportance, _ scope: ConfigScope, _ documentation: String,
    instead: String, accepts: [String] = []
) -> ConfigDefinition {
    ConfigDefinition(
        name: name, type: type, defaultValue: defaultValue, validValues: validValues,
        importance: importance, scope: scope,
        keyClass: .unsupported(instead: instead, accepts: accepts),
        documentation: documentation)
}

public import ConnectCore
public import KafkaConfig

/// A connector's settings as Swift values. The config keys, their types, which are required, their
/// validation and their documentation are all derived from the type:
///
///     struct Settings: ConnectorSettings {
///         var address: String          // required
///         var room: String?            // optional
///         var interval: Int
///
///         static let documentation: [SettingText] = [
///             .init("address", "Address of the thermometer."),
///             .init("room", "Name of the room, which becomes the records' key."),
///             .init("interval", default: "1000", allowed: .atLeast(1), "Milliseconds to wait."),
///         ]
///     }
///
/// Properties may be `String`, `Bool`, integers, `Double`, `[String]`, `HiddenText` for secrets,
/// or enums with `String` raw values, which must be `CaseIterable` and `Codable`. Use `CodingKeys`
/// to give a key a different name from its property.
public protocol ConnectorSettings: Codable, Sendable {
    /// The documentation of the keys. Keys not listed here have no description.
    static var documentation: [SettingText] { get }
    /// The keys that have no property: those that `take` reads, and the irrelevant and unsupported
    /// keys of the connector whose configs this one accepts.
    static var otherKeys: [PluginKey] { get }
    /// The prefixes of additional keys that `take` reads, such as client settings.
    static var prefixes: [String] { get }
    /// Receives the complete config, for reading keys that have no property.
    mutating func take(_ config: [String: String])
}

extension ConnectorSettings {
    public static var documentation: [SettingText] { [] }
    public static var otherKeys: [PluginKey] { [] }
    public static var prefixes: [String] { [] }
    public mutating func take(_ config: [String: String]) {}
}

/// The documentation, default and constraints of a config key.
public struct SettingText: Sendable {
    let name: String
    let defaultValue: String?
    let allowed: ValidValues
    let importance: ConfigImportance
    let olderNames: [String]
    let text: String

    /// - Parameters:
    ///   - name: the config key.
    ///   - defaultValue: the default in config syntax. Without one, a non-optional property is
    ///     required.
    ///   - allowed: constraints in addition to those of the property's type.
    ///   - olderNames: former names of the key, which apply if the current one is not set.
    public init(
        _ name: String, default defaultValue: String? = nil, allowed: ValidValues = .any,
        importance: ConfigImportance = .medium, olderNames: [String] = [], _ text: String
    ) {
        self.olderNames = olderNames
        self.name = name
        self.defaultValue = defaultValue
        self.allowed = allowed
        self.importance = importance
        self.text = text
    }
}

/// A secret string that is never displayed, such as a password, key or token.
public struct HiddenText: Sendable, Hashable, Codable, CustomStringConvertible {
    /// The secret in plain text.
    public var text: String

    public init(_ text: String) { self.text = text }

    public init(from decoder: any Decoder) throws {
        text = try decoder.singleValueContainer().decode(String.self)
    }

    /// Encodes the secret in plain text.
    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(text)
    }

    /// A placeholder that does not reveal the secret.
    public var description: String { "[hidden]" }
}

extension ConnectorSettings {
    /// The config keys, in the order of the properties, followed by `otherKeys`.
    public static var keys: [PluginKey] { propertyKeys + otherKeys }

    private static var propertyKeys: [PluginKey] {
        let shape = SettingsShape()
        do { _ = try Self(from: ShapeDecoder(shape: shape)) } catch {
            preconditionFailure("cannot derive the config keys of \(Self.self): \(error)")
        }
        let texts = Dictionary(documentation.map { ($0.name, $0) }, uniquingKeysWith: { $1 })
        return shape.fields.map { field in
            let text = texts[field.name] ?? SettingText(field.name, "")
            let allowed = field.words.isEmpty ? text.allowed : .oneOf(field.words)
            if field.isOptional || text.defaultValue != nil {
                return PluginKey(
                    field.name, field.type, default: text.defaultValue, allowed: allowed,
                    importance: text.importance, olderNames: text.olderNames, text.text)
            }
            return PluginKey(
                required: field.name, field.type, allowed: allowed, importance: text.importance,
                olderNames: text.olderNames, text.text)
        }
    }

    /// Decodes the settings from a config.
    ///
    /// - Throws: `ConfigError` naming the first invalid key.
    public init(config: [String: String]) throws(ConfigError) {
        let values = try PluginConfig(config, Self.keys)
        do { self = try Self(from: ValuesDecoder(values: values)) } catch {
            throw .conflict("cannot decode the connector config as \(Self.self): \(error)")
        }
        take(config)
    }
}

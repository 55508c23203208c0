public import KafkaConfig

/// A plugin's config key with the Swift type of its value. A plugin declares each key that it reads
/// once, lists `untyped` among its keys, and reads the value with `PluginConfig`'s subscript.
///
/// `Value` is optional if the key has no default and is not required. The parameters of the
/// initializers are those of `PluginKey`, except that `allowed` defaults to the values of the type.
public struct TypedKey<Value: Sendable>: Sendable, CustomStringConvertible {
    /// The declaration from which validation and the reference are derived.
    public let untyped: PluginKey
    /// Converts the key's parsed value, or nil if it has no valid one.
    let read: @Sendable (ConfigValue?) -> Value

    /// Creates a key with a default.
    public init(
        _ name: String, _ type: KeyType<Value>, default defaultValue: Value,
        allowed: ValidValues? = nil, importance: ConfigImportance = .medium, group: String? = nil,
        displayName: String? = nil, olderNames: [String] = [], check: PluginKey.Check? = nil,
        _ documentation: String
    ) {
        untyped = PluginKey(
            name, type.configType, default: type.format(defaultValue),
            allowed: allowed ?? type.allowed, importance: importance, group: group,
            displayName: displayName, olderNames: olderNames, check: check, documentation)
        read = { $0.flatMap(type.read) ?? defaultValue }
    }

    /// Creates a key whose value is nil unless it is set.
    public init<Wrapped>(
        optional name: String, _ type: KeyType<Wrapped>, allowed: ValidValues? = nil,
        importance: ConfigImportance = .medium, group: String? = nil, displayName: String? = nil,
        olderNames: [String] = [], check: PluginKey.Check? = nil, _ documentation: String
    ) where Value == Wrapped? {
        untyped = PluginKey(
            name, type.configType, default: nil, allowed: allowed ?? type.allowed,
            importance: importance, group: group, displayName: displayName, olderNames: olderNames,
            check: check, documentation)
        read = { $0.flatMap(type.read) }
    }

    /// Creates a key that must be set.
    public init(
        required name: String, _ type: KeyType<Value>, allowed: ValidValues? = nil,
        importance: ConfigImportance = .high, group: String? = nil, displayName: String? = nil,
        olderNames: [String] = [], check: PluginKey.Check? = nil, _ documentation: String
    ) {
        untyped = PluginKey(
            required: name, type.configType, allowed: allowed ?? type.allowed,
            importance: importance, group: group, displayName: displayName, olderNames: olderNames,
            check: check, documentation)
        read = { $0.flatMap(type.read) ?? type.placeholder }
    }

    /// The key's current name.
    public var name: String { untyped.definition.name }

    /// The name, so that messages can interpolate the key.
    public var description: String { name }

    /// Returns the text that `properties` has for the key's name or an older name, without trimming
    /// or validation. Returns nil if the key is not set.
    public func given(in properties: [String: String]) -> String? { untyped.given(in: properties) }

    /// Returns the given text or else the default, for a value in which whitespace is significant.
    /// Returns an empty string if there is neither.
    public func verbatim(in properties: [String: String]) -> String {
        given(in: properties) ?? untyped.definition.defaultValue ?? ""
    }
}

/// A config type and the Swift type of its values.
public struct KeyType<Value: Sendable>: Sendable {
    fileprivate let configType: ConfigType
    fileprivate var allowed = ValidValues.any
    /// The value of a required key that is missing or invalid, while errors are being collected.
    fileprivate let placeholder: Value
    fileprivate let read: @Sendable (ConfigValue) -> Value?
    /// Returns a value in config syntax.
    fileprivate var format: @Sendable (Value) -> String = { "\($0)" }
}

extension KeyType<String> {
    /// A string, with surrounding whitespace trimmed.
    public static let string = Self(configType: .string, placeholder: "", read: \.text)
    /// A string that is never displayed.
    public static let password = Self(configType: .password, placeholder: "", read: \.text)
    /// The name of a Java class.
    public static let `class` = Self(configType: .class, placeholder: "", read: \.text)
}

extension KeyType<Int64> {
    /// An integer in the range of `Int16`.
    public static let short = Self(configType: .short, placeholder: 0, read: \.number)
    /// An integer in the range of `Int32`.
    public static let int = Self(configType: .int, placeholder: 0, read: \.number)
    /// A 64-bit integer.
    public static let long = Self(configType: .long, placeholder: 0, read: \.number)
}

extension KeyType<Bool> {
    /// `true` or `false`, in any case.
    public static let boolean = Self(
        configType: .boolean, placeholder: false, read: { $0 == .boolean(true) })
}

extension KeyType<[String]> {
    /// Comma-separated entries.
    public static let list = Self(
        configType: .list, placeholder: [], read: \.list, format: { $0.joined(separator: ",") })
}

extension KeyType where Value: CaseIterable & RawRepresentable<String> {
    /// Returns the type whose values are an enum's lowercase raw values, accepted in any case.
    public static func choice(_: Value.Type) -> Self {
        let words = Value.allCases.map { $0.rawValue.uppercased() }
        return enumeration(.oneOfIgnoringCase(words)) { Value(rawValue: $0.lowercased()) }
    }

    /// Returns the type whose values are exactly an enum's raw values.
    public static func exactChoice(_: Value.Type) -> Self {
        enumeration(.oneOf(Value.allCases.map(\.rawValue))) { Value(rawValue: $0) }
    }

    private static func enumeration(
        _ allowed: ValidValues, _ parse: @escaping @Sendable (String) -> Value?
    ) -> Self {
        guard let first = Value.allCases.first else {
            preconditionFailure("\(Value.self) has no cases")
        }
        return Self(
            configType: .string, allowed: allowed, placeholder: first,
            read: { $0.text.flatMap(parse) }, format: { $0.rawValue })
    }
}

/// The config values of a node, topic, group or client metrics subscription.
///
/// `number`, `real`, `flag` and `list` require configs that include the key's default, and trap
/// otherwise. For a `ConfigSet`, which has no defaults, use their `IfSet` forms.
public protocol ConfigValues {
    /// Returns the value of a key whose name is known only at run time, or `nil` if it has none.
    func value(named name: String) -> ConfigValue?
}

extension ConfigValues {
    /// Returns the value of an int, short or long key.
    public func number(_ key: ConfigKey<Int64>) -> Int64 { required(numberIfSet(key), key.name) }

    /// Returns the value of an int, short or long key, or `nil` if it has none.
    public func numberIfSet(_ key: ConfigKey<Int64>) -> Int64? { value(named: key.name)?.number }

    /// Returns the value of an int, short or long key without a default, or `nil` if it is unset.
    public func numberIfSet(_ key: ConfigKey<Int64?>) -> Int64? { value(named: key.name)?.number }

    /// Returns the value of a double key.
    public func real(_ key: ConfigKey<Double>) -> Double { required(realIfSet(key), key.name) }

    /// Returns the value of a double key, or `nil` if it has none.
    public func realIfSet(_ key: ConfigKey<Double>) -> Double? {
        if case .real(let value) = value(named: key.name) { value } else { nil }
    }

    /// Returns the value of a boolean key.
    public func flag(_ key: ConfigKey<Bool>) -> Bool { required(flagIfSet(key), key.name) }

    /// Returns the value of a boolean key, or `nil` if it has none.
    public func flagIfSet(_ key: ConfigKey<Bool>) -> Bool? { value(named: key.name)?.flag }

    /// Returns the value of a boolean key without a default, or `nil` if it is unset.
    public func flagIfSet(_ key: ConfigKey<Bool?>) -> Bool? { value(named: key.name)?.flag }

    /// Returns the value of a list key.
    public func list(_ key: ConfigKey<[String]>) -> [String] { required(listIfSet(key), key.name) }

    /// Returns the value of a list key, or `nil` if it has none.
    public func listIfSet(_ key: ConfigKey<[String]>) -> [String]? { value(named: key.name)?.list }

    /// Returns the value of a list key without a default, or `nil` if it is unset.
    public func listIfSet(_ key: ConfigKey<[String]?>) -> [String]? { value(named: key.name)?.list }

    /// Returns the value of a string, class or password key, or `nil` if it has none.
    public func text(_ key: ConfigKey<String>) -> String? { value(named: key.name)?.text }
}

private func required<Value>(_ value: Value?, _ name: String) -> Value {
    guard let value else { preconditionFailure("\(name) has no value in these configs") }
    return value
}

extension ConfigValue {
    /// An int, short or long; nil for another type.
    public var number: Int64? { if case .number(let value) = self { value } else { nil } }
    /// A boolean; nil for another type.
    var flag: Bool? { if case .boolean(let value) = self { value } else { nil } }
    /// A string, class or password; nil for another type.
    public var text: String? { if case .text(let value) = self { value } else { nil } }
    /// The entries of a list; nil for another type.
    public var list: [String]? { if case .list(let value) = self { value } else { nil } }
}

/// Config values from a dictionary that already includes the defaults.
struct KnownValues: ConfigValues {
    let values: [String: ConfigValue]

    func value(named name: String) -> ConfigValue? { values[name] }
}

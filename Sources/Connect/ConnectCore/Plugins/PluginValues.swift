public import KafkaConfig

/// A plugin's config values by name. Unlike a node's keys, a plugin's are defined at run time.
///
/// Reading a key as the wrong type, or reading a required value that is missing, is a programming
/// error.
public protocol PluginValues {
    /// Returns the value of a key, or `nil` if it has none.
    func value(_ name: String) -> ConfigValue?
}

extension PluginValues {
    /// Returns the value of an int, short or long key. Traps if the key has no value.
    public func number(_ name: String) -> Int64 {
        guard let number = numberIfSet(name) else {
            preconditionFailure("\(name) is not an integer config, or has no value")
        }
        return number
    }

    /// The value of an int, short or long key, or `nil` if it has none.
    public func numberIfSet(_ name: String) -> Int64? { value(name)?.number }

    /// The value of a key of type double.
    public func real(_ name: String) -> Double {
        guard case .real(let value) = value(name) else {
            preconditionFailure("\(name) is not a double config, or has no value")
        }
        return value
    }

    /// The value of a boolean key.
    public func flag(_ name: String) -> Bool {
        guard case .boolean(let value) = value(name) else {
            preconditionFailure("\(name) is not a boolean config, or has no value")
        }
        return value
    }

    /// The value of a string, class or password key; nil when it has none.
    public func text(_ name: String) -> String? { value(name)?.text }

    /// The value of a list key.
    public func list(_ name: String) -> [String] {
        guard let list = listIfSet(name) else {
            preconditionFailure("\(name) is not a list config, or has no value")
        }
        return list
    }

    /// The value of a list key, or `nil` if it has none.
    public func listIfSet(_ name: String) -> [String]? { value(name)?.list }
}

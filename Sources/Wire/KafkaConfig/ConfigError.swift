/// An invalid config. `description` names the key, the value and the allowed values, and is sent to
/// clients as the message of INVALID_CONFIG.
public enum ConfigError: Error, Sendable, Equatable, CustomStringConvertible {
    /// The value is invalid for the key. `reason` describes the allowed values.
    case invalidValue(name: String, value: String, reason: String)
    /// A list as a whole violates a rule (KIP-1161).
    case invalidList(name: String, reason: String)
    /// A required key has no value and no default.
    case missing(name: String)
    /// A key that the resource does not have; `resource` is `topic`, `group`, `client metrics` or
    /// `broker`.
    case unknownKey(name: String, resource: String)
    /// The key cannot be changed in this way. `reason` is the complete message.
    case notAllowed(name: String, reason: String)
    /// Individually valid values conflict with each other.
    case conflict(String)

    public var description: String {
        switch self {
        case .invalidValue(let name, let value, let reason):
            "Invalid value \(value) for configuration \(name): \(reason)"
        case .invalidList(let name, let reason):
            "Configuration '\(name)' \(reason)"
        case .missing(let name):
            "Missing required configuration \"\(name)\" which has no default value."
        case .unknownKey(let name, let resource):
            "Unknown \(resource) config name: \(name)"
        case .notAllowed(_, let reason), .conflict(let reason):
            reason
        }
    }
}

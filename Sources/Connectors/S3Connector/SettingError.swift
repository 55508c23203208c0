/// An invalid configuration value, with a hint about valid ones.
struct SettingError: Error, CustomStringConvertible {
    let key: String
    let description: String

    init(_ key: String, _ value: String, _ reason: String) {
        self.key = key
        description = "Invalid value \(value) for configuration \(key): \(reason)"
    }
}

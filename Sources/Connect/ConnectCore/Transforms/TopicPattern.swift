import KafkaConfig
import KafkaText

/// Regular expressions for topics in the configs of transforms and predicates.
extension JavaPattern {
    /// Compiles the regular expression that is the value of the config key `key`.
    ///
    /// - Throws: `ConfigError` that names the key.
    package init(_ text: String, of key: String) throws(ConfigError) {
        do throws(DataError) { try self.init(text) } catch {
            throw .invalidValue(
                name: key, value: text, reason: "Invalid regular expression: \(error)")
        }
    }

    /// Validates a config value as a regular expression. Returns the error, or nil if it is valid.
    static func check(_ value: ConfigValue) -> String? {
        problem(in: value.text ?? "").map { "Invalid regular expression: \($0)" }
    }
}

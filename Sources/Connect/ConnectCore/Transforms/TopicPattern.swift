import KafkaConfig
import KafkaText

/// Regular expressions for topics in the configs of transforms and predicates.
extension JavaPattern {
    /// Compiles the value of a key.
    ///
    /// - Throws: `ConfigError` that names the key.
    package init(_ text: String, of key: String) throws(ConfigError) {
        do throws(DataError) { try self.init(text) } catch {
            throw .invalidValue(
                name: key, value: text, reason: "Invalid regular expression: \(error)")
        }
    }

    /// Returns the error of a pattern in a config, or nil for a valid one.
    static func check(_ value: ConfigValue) -> String? {
        problem(in: value.text ?? "").map { "Invalid regular expression: \($0)" }
    }
}

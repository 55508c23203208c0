import KafkaCoordinators

/// `consumer-groups --validate-regex`: checks a subscription pattern as the broker would.
enum RegexCheck {
    /// Returns a sentence that states that the regular expression is valid, or why it is not.
    static func verdict(on regex: String) -> String {
        let subject = "The regular expression `\(regex)` is"
        do {
            _ = try KafkaCoordinators.TopicPattern(regex)
            return "\(subject) valid."
        } catch { return "\(subject) invalid: \(error.reason)." }
    }
}

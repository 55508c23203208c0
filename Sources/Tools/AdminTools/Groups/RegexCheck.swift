import Coordinators

/// `consumer-groups --validate-regex`: checks a subscription pattern as the broker would.
enum RegexCheck {
    /// Returns the line to print.
    static func verdict(on regex: String) -> String {
        let subject = "The regular expression `\(regex)` is"
        do {
            _ = try Coordinators.TopicPattern(regex)
            return "\(subject) valid."
        } catch { return "\(subject) invalid: \(error.reason)." }
    }
}

import KafkaText

/// A regular expression that matches whole topic names, as in Kafka's tools: a comma means "or",
/// and spaces and surrounding quotes are ignored.
package struct TopicPattern {
    private let regex: JavaBacktrackingPattern

    /// Throws `Failure` if `text` is not a valid regular expression.
    package init(_ text: String) throws(Failure) {
        var pattern = text.filter { $0 != " " }
        pattern = String(pattern.map { $0 == "," ? "|" : $0 })
        while let first = pattern.first, first == "\"" || first == "'" { pattern.removeFirst() }
        while let last = pattern.last, last == "\"" || last == "'" { pattern.removeLast() }
        do { regex = try JavaBacktrackingPattern(pattern) } catch {
            throw Failure("'\(text)' is an invalid regular expression: \(error).")
        }
    }

    /// Returns whether the whole topic name matches; false if matching exceeds the regex engine's
    /// limit on backtracking steps.
    package func matches(_ name: String) -> Bool { regex.matches(name) == true }
}

/// Kafka's internal topics.
package enum InternalTopics {
    package static let names: Set = [
        "__consumer_offsets", "__transaction_state", "__share_group_state",
    ]
}

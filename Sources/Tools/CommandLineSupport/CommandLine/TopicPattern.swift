import KafkaText

/// A regular expression that matches whole topic names, as in Kafka's tools: a comma means "or",
/// and spaces and surrounding quotes are ignored.
package struct TopicPattern {
    private let regex: JavaBacktrackingPattern

    /// Throws `Failure` if `text` is not a valid regular expression.
    package init(_ text: String) throws(Failure) {
        var pattern = Self.alternatives(text)
        while let first = pattern.first, first == "\"" || first == "'" { pattern.removeFirst() }
        while let last = pattern.last, last == "\"" || last == "'" { pattern.removeLast() }
        do { regex = try JavaBacktrackingPattern(pattern) } catch {
            throw Failure("'\(text)' is an invalid regular expression: \(error).")
        }
    }

    /// Removes spaces, and replaces each comma with `|`, except in a quantifier such as `{3,8}`.
    package static func alternatives(_ text: String) -> String {
        var isQuantifier = false
        return String(
            text.filter { $0 != " " }.map { character in
                if character == "{" || character == "}" { isQuantifier = character == "{" }
                return character == "," && !isQuantifier ? "|" : character
            })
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

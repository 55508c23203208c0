import KafkaText
import RESTCore
import Synchronization

/// The `topic_pattern` of a subscription, matched against whole topic names within a work limit.
final class SubscriptionPattern: Sendable {
    /// The maximum size of a pattern in bytes.
    static let maxBytes = 32 << 10
    /// The maximum number of steps for matching one topic name.
    static let maxSteps = 100_000
    /// The length of the longest topic name that Kafka allows.
    private static let maxTopicLength = 249

    private struct State {
        let pattern: SearchPattern
        var failure: RESTError?
    }
    private let state: Mutex<State>

    /// - Throws: 422 for a pattern that is invalid or too large.
    init(_ text: String) throws(RESTError) {
        guard text.utf8.count <= Self.maxBytes else {
            throw RESTError(
                422,
                "topic_pattern has \(text.utf8.count) bytes; the limit is \(Self.maxBytes). "
                    + "Subscribe to a list of topics instead")
        }
        // Validate the pattern alone first: the anchoring group would make `a)(b` look balanced.
        _ = try Self.compile(text)
        state = Mutex(State(pattern: try Self.compile("^(?:\(text))$")))
    }

    private static func compile(_ text: String) throws(RESTError) -> sending SearchPattern {
        do { return try SearchPattern(text, maxInputLength: maxTopicLength) } catch {
            throw RESTError(422, "topic_pattern is not a valid regular expression: \(error.reason)")
        }
    }

    /// The 422 error, once matching has exceeded `maxSteps`. The pattern then matches no topic.
    var failure: RESTError? { state.withLock { $0.failure } }

    /// Returns whether the pattern matches all of `topic`.
    func matches(_ topic: String) -> Bool {
        state.withLock { state in
            guard state.failure == nil else { return false }
            var work = Self.maxSteps
            if let isMatch = state.pattern.isFound(in: topic, work: &work) { return isMatch }
            state.failure = RESTError(
                422,
                "topic_pattern needs more than \(Self.maxSteps) steps for the topic \(topic). "
                    + "Subscribe with a simpler pattern")
            return false
        }
    }
}

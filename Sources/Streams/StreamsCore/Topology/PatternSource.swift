import KafkaText

/// A step that merges the records of all topics whose names match a pattern.
struct PatternSource: Sendable {
    let text: String
    let pattern: JavaPattern
    /// The number of the merging step.
    let step: Int
    /// Connects a topic to that step in a task.
    let install: @Sendable (_ topic: String, TaskContext) -> Void
}

extension Flow {
    /// Returns one stream of the records of several topics, in timestamp order among the records
    /// that are available. The stream has the formats of the first topic.
    ///
    /// - Precondition: `topics` is not empty.
    @inlinable public func stream<Key, Value>(_ topics: [Topic<Key, Value>]) -> Stream<Key, Value> {
        precondition(!topics.isEmpty, "a stream needs at least one topic")
        var names: Set = [topics[0].name]
        return topics.filter { names.insert($0.name).inserted }
            .reduce(stream(topics[0])) { $0.merge(stream($1)) }
    }

    /// Returns one stream of the records of all topics whose names match a pattern.
    ///
    /// The pattern never matches the application's internal topics, the topics that it writes, or
    /// topics whose names start with two underscores.
    ///
    /// - Parameters:
    ///   - pattern: a Java regular expression that must match the whole name.
    ///   - time: extracts the event time, as for `Topic`.
    public func stream<Key, Value>(
        matching pattern: String, key: Format<Key>, value: Format<Value>,
        time: (@Sendable (Record<Key, Value>) throws -> Int64)? = nil
    ) -> Stream<Key, Value> {
        let step = add(.step("topics matching", name: pattern)) { context, number in
            let _: Outlet<Key, Value> = context.makeOutlet(of: number)
        }
        do {
            let source = PatternSource(text: pattern, pattern: try JavaPattern(pattern), step: step)
            { topic, context in
                context.sources[topic] = .reading(
                    Topic(topic, key: key, value: value, time: time),
                    context.outlet(of: step, Key.self, Value.self))
            }
            patterns.append(source)
        } catch { report("the topic pattern \(pattern) is invalid: \(error)") }
        return Stream(flow: self, step: step, key: key, value: value)
    }
}

extension Topology {
    /// The patterns that `subscribed(to:)` has yet to resolve.
    package var topicPatterns: [String] { patterns.map(\.text) }

    /// Returns a pattern that matches none of the topics, if there is one.
    package func unmatchedPattern(among topics: [String]) -> String? {
        let candidates = subscribable(topics)
        return patterns.first { !candidates.contains(where: $0.pattern.matches) }?.text
    }

    private func subscribable(_ topics: [String]) -> [String] {
        let excluded = sinks.union(states.values.map(\.topic) + unusedInternalTopics(among: topics))
        return Set(topics).subtracting(excluded).filter { !$0.hasPrefix("__") }.sorted()
    }

    /// Returns the topology with each pattern replaced by the matching names among `topics`. An
    /// application does this with the cluster's topics; a test passes the result to `TopologyTest`.
    ///
    /// - Throws: `TopologyError` if a pattern matches no topic, or one that another source reads.
    public func subscribed(to topics: [String]) throws(TopologyError) -> Topology {
        let candidates = subscribable(topics)
        var read = Set(parts.flatMap(\.inputs))
        var steps = steps
        var problems = [String]()
        for source in patterns {
            let matches = candidates.filter(source.pattern.matches)
            if matches.isEmpty { problems.append("no topic matches the pattern \(source.text)") }
            let first = steps.count
            for topic in matches {
                if !read.insert(topic).inserted {
                    problems.append(
                        "topic \(topic) matches the pattern \(source.text), but another source "
                            + "also reads it: narrow the pattern")
                }
                steps.append(
                    TopologyStep(
                        number: steps.count, kind: .source(topic: topic), inputs: [], states: [],
                        copartitioned: [], ownTopic: nil, install: { source.install(topic, $0) }))
            }
            let merge = steps[source.step]
            steps[source.step] = TopologyStep(
                number: merge.number, kind: merge.kind, inputs: Array(first..<steps.count),
                states: [], copartitioned: [], ownTopic: nil, install: merge.install)
        }
        guard problems.isEmpty else { throw TopologyError(problems: problems) }
        return Topology(name, steps, states, globals, [])
    }
}

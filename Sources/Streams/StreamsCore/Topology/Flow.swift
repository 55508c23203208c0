/// The builder of a topology, which creates its source streams and tables.
public final class Flow {
    @usableFromInline let name: String
    @usableFromInline var steps: [TopologyStep] = []
    @usableFromInline var states: [String: StateTopic] = [:]
    @usableFromInline var shared: Set<String> = []
    private var globals: [String: @Sendable () -> GlobalState] = [:]
    @usableFromInline var problems: [String] = []
    /// The streams that have already been created, by topic.
    @usableFromInline var readers: [String: Any] = [:]
    /// Steps whose records were sent through a repartition topic, by the topic's name.
    @usableFromInline var repartitions: [String: (step: Int, reader: Any)] = [:]

    /// The sources that subscribe by pattern.
    var patterns: [PatternSource] = []
    /// For each step, the async steps of its subtopology that its output has passed through.
    var asyncAncestors: [Int: Set<Int>] = [:]

    @usableFromInline init(_ name: String) { self.name = name }

    // MARK: Sources

    /// Returns a stream of a topic's records. A topic that is read twice is fetched only once.
    @inlinable public func stream<Key, Value>(_ topic: Topic<Key, Value>) -> Stream<Key, Value> {
        if let known = readers[topic.name] {
            if let stream = known as? Stream<Key, Value> { return stream }
            report(
                "topic \(topic.name) is read with two different formats: read it once, then map "
                    + "its values")
        }
        let stream = source(topic, own: nil)
        readers[topic.name] = stream
        return stream
    }

    /// Returns a table of the latest value of each key of a topic.
    ///
    /// - Parameters:
    ///   - store: the name of its state store.
    ///   - history: how long old values are retained, as for `Stream.table`.
    @inlinable public func table<Key: Hashable, Value>(
        _ topic: Topic<Key, Value>, store: String, history: Duration? = nil
    ) -> Table<Key, Value> {
        stream(topic).table(store, history: history)
    }

    // MARK: Topology construction

    /// - Parameter other: a step whose topics must be co-partitioned with this one.
    @inlinable func source<Key, Value>(
        _ topic: Topic<Key, Value>, own: InternalTopicSpec?, beside other: Int? = nil
    ) -> Stream<Key, Value> {
        let step = add(
            .source(topic: topic.name), copartitioned: other.map { [steps.count, $0] } ?? [],
            ownTopic: own
        ) { context, number in
            context.sources[topic.name] = .reading(topic, context.makeOutlet(of: number))
        }
        return Stream(flow: self, step: step, key: topic.key, value: topic.value)
    }

    /// Adds a step. `install` instantiates it in a task.
    @discardableResult
    @usableFromInline func add(
        _ kind: TopologyStep.Kind, inputs: [Int] = [], states: [String] = [],
        copartitioned: [Int] = [], ownTopic: InternalTopicSpec? = nil,
        install: @escaping @Sendable (TaskContext, Int) -> Void
    ) -> Int {
        let number = steps.count
        asyncAncestors[number] = Set(inputs.flatMap { asyncAncestors[$0] ?? [] })
        steps.append(
            TopologyStep(
                number: number, kind: kind, inputs: inputs, states: states,
                copartitioned: copartitioned, ownTopic: ownTopic,
                install: { install($0, number) }))
        return number
    }

    /// Reports a windowed join whose sides are delayed by different async steps. The side that is
    /// ahead would expire the records that the other side has yet to join.
    @usableFromInline func checkSidesArriveTogether(of join: String, _ one: Int, _ other: Int) {
        guard asyncAncestors[one] != asyncAncestors[other] else { return }
        report(
            "\(join) joins streams of which one follows an async step, so it would lose matches: "
                + "join first, then call the async step")
    }

    /// Declares a state store and its changelog configs. Reports a problem if its name is empty or
    /// already used.
    @usableFromInline func declare(_ state: String, _ configs: [String: String]) {
        if states[state] != nil {
            report("two operators are named \(state): rename one of them")
        }
        if state.isEmpty { report("a stateful operator has an empty name") }
        states[state] = StateTopic(
            topic: InternalTopic.changelog(of: state, in: name), configs: configs)
    }

    /// Declares a state store that several steps may share.
    @usableFromInline func declareShared(_ state: String, _ configs: [String: String]) {
        if shared.insert(state).inserted { declare(state, configs) }
    }

    /// Declares a global table. Reports a problem if its name is already used.
    @usableFromInline func declareGlobal(
        _ name: String, _ make: @escaping @Sendable () -> GlobalState
    ) {
        if globals[name] != nil { report("two global tables are named \(name)") }
        globals[name] = make
    }

    /// Routes a stream through a repartition topic, so that equal keys are in one partition.
    /// Repeated calls for the same step share the topic.
    @inlinable func repartition<Key, Value>(
        _ stream: Stream<Key, Value>, _ name: String, partitions: Int32? = nil,
        partitioner: Stream<Key, Value>.Partitioner? = nil
    ) -> Stream<Key, Value> {
        if let known = repartitions[name] {
            if known.step == stream.step, let reader = known.reader as? Stream<Key, Value> {
                return reader
            }
            report(
                "\(name) would need two repartition topics: call repartition(\"\(name)\") once, "
                    + "before both uses")
        }
        guard let format = stream.value else {
            report(
                "\(name) repartitions values that have no format: call values(as:) before it")
            return stream
        }
        let topic = Topic(
            InternalTopic.repartition(name, in: self.name), key: stream.key, value: format)
        // Windowed keys are partitioned by all their bytes here, since stored state depends on it.
        stream.send(to: topic.name, topic.key, format, partitioner.map { .custom($0) } ?? .byKey)
        let own = InternalTopicSpec(
            name: topic.name, partitions: partitions, configs: InternalTopicSpec.passing)
        let reader = source(topic, own: own)
        repartitions[name] = (stream.step, reader)
        return reader
    }

    @usableFromInline func report(_ problem: String) { problems.append(problem) }

    @usableFromInline func finished() throws(TopologyError) -> Topology {
        if name.isEmpty { report("the topology needs a name, which is used as its application.id") }
        if steps.isEmpty { report("the topology has no source: start with flow.stream(…)") }
        guard problems.isEmpty else { throw TopologyError(problems: problems) }
        return Topology(name, steps, states, globals, patterns)
    }
}

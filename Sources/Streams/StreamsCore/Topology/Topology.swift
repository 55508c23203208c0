import KafkaWire

/// An application's processing graph: an immutable value that can be printed, run, tested and
/// compared.
///
///     let topology = try Topology("word-count") { flow in
///         flow.stream(Topic("lines", key: .utf8, value: .utf8))
///             .flatMapValues { $0.split(separator: " ").map(String.init) }
///             .rekey("by-word", as: .utf8) { $0.value }
///             .count("words")
///             .to(Topic("counts", key: .utf8, value: .int64))
///     }
///
/// Its name is the `application.id`: the ID of the group that the instances share, and the prefix
/// of its internal topics.
public struct Topology: Sendable {
    public let name: String
    /// The steps in topological order.
    @usableFromInline let steps: [TopologyStep]
    @usableFromInline let states: [String: StateTopic]
    /// The factories for an instance's global tables.
    let globals: [String: @Sendable () -> GlobalState]
    /// The sources that subscribe by pattern, until `subscribed(to:)` resolves them.
    let patterns: [PatternSource]
    /// The subtopologies. Each has one task per partition.
    public let parts: [TopologyPart]

    /// - Throws: `TopologyError`, which lists all problems.
    public init(_ name: String, _ build: (Flow) throws -> Void) throws {
        let flow = Flow(name)
        try build(flow)
        self = try flow.finished()
    }

    init(
        _ name: String, _ steps: [TopologyStep], _ states: [String: StateTopic],
        _ globals: [String: @Sendable () -> GlobalState], _ patterns: [PatternSource]
    ) {
        self.patterns = patterns
        self.globals = globals
        self.name = name
        self.steps = steps
        self.states = states
        parts = TopologyPart.all(of: steps, states)
    }

    /// Returns the input topics of all subtopologies whose records reach `part` through repartition
    /// topics.
    func topics(upstreamOf part: TopologyPart) -> [String] {
        var found = Set(part.inputs)
        var pending = part.inputs
        while let topic = pending.popLast() {
            for writer in parts where writer.repartitionSinks.contains(topic) {
                pending += writer.inputs.filter { found.insert($0).inserted }
            }
        }
        return found.subtracting(part.inputs).sorted()
    }

    /// The output topics that are known statically.
    package var sinks: Set<String> {
        Set(steps.compactMap { if case .sink(let topic) = $0.kind { topic } else { nil } })
    }

    /// The topics whose partition counts a task needs, for windowed keys and custom partitioners.
    package var partitionedSinks: [String] {
        let topics = steps.filter(\.choosesPartitions).compactMap { step in
            if case .sink(let topic) = step.kind { topic } else { nil }
        }
        return Set(topics).sorted()
    }
}

/// The problems of an invalid topology, each with a remedy.
public struct TopologyError: Error, Equatable, CustomStringConvertible {
    public let problems: [String]
    public var description: String { problems.joined(separator: "\n") }
}

/// One step of a topology.
@usableFromInline struct TopologyStep: Sendable {
    @usableFromInline enum Kind: Sendable, Equatable {
        case source(topic: String)
        /// The operation and its optional name.
        case step(String, name: String?)
        /// The topic is `nil` if it is chosen per record.
        case sink(topic: String?)
    }

    @usableFromInline let number: Int
    @usableFromInline let kind: Kind
    /// The upstream steps.
    @usableFromInline let inputs: [Int]
    /// The stores that the step reads or writes.
    @usableFromInline let states: [String]
    /// The steps whose topics must be co-partitioned.
    @usableFromInline let copartitioned: [Int]
    /// The repartition topic that a source reads.
    @usableFromInline let ownTopic: InternalTopicSpec?
    /// Instantiates the step in a task and connects it to its inputs.
    @usableFromInline let install: @Sendable (TaskContext) -> Void
    /// Whether the step is a sink that chooses partitions itself.
    @usableFromInline var choosesPartitions = false
}

/// The changelog topic of a store.
@usableFromInline struct StateTopic: Sendable, Equatable {
    @usableFromInline let topic: String
    /// Kafka topic configs.
    @usableFromInline let configs: [String: String]

    /// The configs for a store of each key's latest value.
    @usableFromInline static let tableConfigs = ["cleanup.policy": "compact"]

    /// Returns the configs for a versioned store that retains `history` ms of event time.
    @usableFromInline static func versionedConfigs(history: Int64) -> [String: String] {
        let lag = history.saturatingSum(86_400_000)
        return ["cleanup.policy": "compact", "min.compaction.lag.ms": "\(lag)"]
    }

    /// Returns the configs for a store whose values expire after `retention` ms of event time.
    @usableFromInline static func windowConfigs(retention: Int64) -> [String: String] {
        // Add a day, since event time may run ahead of wall-clock time.
        let kept = retention.saturatingSum(86_400_000)
        return ["cleanup.policy": "compact,delete", "retention.ms": "\(kept)"]
    }
}

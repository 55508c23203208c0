/// What an application does with its topics: a value that is made once, and can be printed, run,
/// tested and compared.
///
///     let topology = try Topology("word-count") { flow in
///         flow.stream(Topic("lines", key: .utf8, value: .utf8))
///             .flatMapValues { $0.split(separator: " ").map(String.init) }
///             .rekey("by-word", as: .utf8) { $0.value }
///             .count("words")
///             .to(Topic("counts", key: .utf8, value: .int64))
///     }
///
/// Its name is the `application.id`: the group that instances share, and what the names of its own
/// topics begin with.
public struct Topology: Sendable {
    public let name: String
    /// Each comes after those that it gets records from.
    @usableFromInline let steps: [TopologyStep]
    @usableFromInline let states: [String: StateTopic]
    /// What makes the global tables of an instance.
    let globals: [String: @Sendable () -> GlobalState]
    /// The parts that tasks are made of, one for each partition.
    public let parts: [TopologyPart]

    /// - Throws: `TopologyError`, which names all that is wrong.
    public init(_ name: String, _ build: (Flow) throws -> Void) throws {
        let flow = Flow(name)
        try build(flow)
        self = try flow.finished()
    }

    init(
        _ name: String, _ steps: [TopologyStep], _ states: [String: StateTopic],
        _ globals: [String: @Sendable () -> GlobalState]
    ) {
        self.globals = globals
        self.name = name
        self.steps = steps
        self.states = states
        parts = TopologyPart.all(of: steps, states)
    }

    /// Returns the input topics of all parts whose records reach `part` through repartition topics.
    func topics(upstreamOf part: TopologyPart) -> [String] {
        var (found, pending) = (Set(part.inputs), part.inputs)
        while let topic = pending.popLast() {
            for writer in parts where writer.repartitionSinks.contains(topic) {
                pending += writer.inputs.filter { found.insert($0).inserted }
            }
        }
        return found.subtracting(part.inputs).sorted()
    }

    /// The topics that it writes results to, as far as they are known before there are records.
    package var sinks: Set<String> {
        Set(steps.compactMap { if case .sink(let topic) = $0.kind { topic } else { nil } })
    }
}

/// What is wrong with a topology, each with the remedy.
public struct TopologyError: Error, Equatable, CustomStringConvertible {
    public let problems: [String]
    public var description: String { problems.joined(separator: "\n") }
}

/// One step of a topology.
@usableFromInline struct TopologyStep: Sendable {
    @usableFromInline enum Kind: Sendable, Equatable {
        case source(topic: String)
        /// What it does, and its name where it has one.
        case step(String, name: String?)
        /// `nil` where each record says the topic.
        case sink(topic: String?)
    }

    @usableFromInline let number: Int
    @usableFromInline let kind: Kind
    /// Steps that it gets records from.
    @usableFromInline let inputs: [Int]
    /// States that it writes or reads.
    @usableFromInline let states: [String]
    /// Steps whose topics must have equal partitions.
    @usableFromInline let copartitioned: [Int]
    /// The repartition topic that a source reads.
    @usableFromInline let ownTopic: OwnTopic?
    /// Makes the step for a task, and has its inputs send to it.
    @usableFromInline let install: @Sendable (TaskContext) -> Void
}

/// The changelog of a state.
@usableFromInline struct StateTopic: Sendable, Equatable {
    @usableFromInline let topic: String
    /// Under Kafka's keys.
    @usableFromInline let configs: [String: String]

    /// Of a state that has the latest value of each key.
    @usableFromInline static let tableConfigs = ["cleanup.policy": "compact"]

    /// Of a state that has the values of each key within `history` ms of event time.
    @usableFromInline static func versionedConfigs(history: Int64) -> [String: String] {
        let (kept, isTooLong) = history.addingReportingOverflow(86_400_000)
        return [
            "cleanup.policy": "compact",
            "min.compaction.lag.ms": "\(isTooLong ? .max : kept)",
        ]
    }

    /// Of a state whose values go after `retention` ms of event time.
    @usableFromInline static func windowConfigs(retention: Int64) -> [String: String] {
        // A day more: event time may run ahead of the time of day.
        let (kept, isTooLong) = retention.addingReportingOverflow(86_400_000)
        return [
            "cleanup.policy": "compact,delete", "retention.ms": "\(isTooLong ? .max : kept)",
        ]
    }
}

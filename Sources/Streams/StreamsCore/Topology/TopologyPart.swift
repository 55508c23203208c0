/// An internal topic of the application.
public struct InternalTopicSpec: Sendable, Equatable {
    public let name: String
    /// `nil` if the count is derived from the upstream topics.
    public let partitions: Int32?
    /// Kafka topic configs.
    public let configs: [String: String]

    @inlinable init(name: String, partitions: Int32?, configs: [String: String]) {
        self.name = name
        self.partitions = partitions
        self.configs = configs
    }

    /// The configs for repartition topics, whose records are deleted once they have been consumed.
    @usableFromInline static let passing = [
        "cleanup.policy": "delete", "retention.ms": "-1", "segment.bytes": "52428800",
    ]
}

/// A subtopology: steps that are connected directly or through a shared store. Only repartition
/// topics separate parts. A part has one task per partition of its topics.
public struct TopologyPart: Sendable, Equatable {
    /// The subtopology's number in task IDs.
    public let number: Int
    public let sources: [String]
    public let repartitionSources: [InternalTopicSpec]
    public let repartitionSinks: [String]
    public let changelogs: [InternalTopicSpec]
    /// Groups of topics that must be co-partitioned.
    public let copartitioned: [[String]]
    @usableFromInline let steps: [Int]
    @usableFromInline let states: [String]

    @usableFromInline static func all(of steps: [TopologyStep], _ states: [String: StateTopic])
        -> [TopologyPart]
    {
        var groups = Groups(steps.count)
        var owners: [String: Int] = [:]
        for step in steps {
            for input in step.inputs { groups.join(step.number, input) }
            for state in step.states { groups.join(step.number, owners[state] ?? step.number) }
            for state in step.states where owners[state] == nil { owners[state] = step.number }
        }
        var members: [Int: [Int]] = [:]
        for step in steps { members[groups.root(step.number), default: []].append(step.number) }
        let sorted = members.values.sorted { $0[0] < $1[0] }
        return sorted.enumerated().map { TopologyPart($0, $1, steps, states) }
    }

    @usableFromInline init(
        _ number: Int, _ members: [Int], _ steps: [TopologyStep], _ states: [String: StateTopic]
    ) {
        self.number = number
        self.steps = members
        var names: [String] = []
        var read: [String] = []
        var written: [String] = []
        for member in members {
            names += steps[member].states.filter { !names.contains($0) }
            switch steps[member].kind {
            case .source(let topic): read.append(topic)
            case .sink(let topic?): written.append(topic)
            case .sink(nil), .step: break
            }
        }
        let own = Dictionary(
            steps.compactMap { step in step.ownTopic.map { ($0.name, $0) } },
            uniquingKeysWith: { first, _ in first })
        self.states = names
        sources = read.filter { own[$0] == nil }.sorted()
        repartitionSources = read.compactMap { own[$0] }.sorted { $0.name < $1.name }
        repartitionSinks = Set(written.filter { own[$0] != nil }).sorted()
        changelogs = names.sorted().compactMap { name in
            states[name].map {
                InternalTopicSpec(name: $0.topic, partitions: nil, configs: $0.configs)
            }
        }
        copartitioned = members.compactMap { member in
            let sides = steps[member].copartitioned
            guard !sides.isEmpty else { return nil }
            return Set(sides.flatMap { Self.topics(above: $0, steps) }).sorted()
        }
    }

    /// Returns the source topics that feed a step within its subtopology.
    @usableFromInline static func topics(above number: Int, _ steps: [TopologyStep]) -> [String] {
        if case .source(let topic) = steps[number].kind { return [topic] }
        return steps[number].inputs.flatMap { topics(above: $0, steps) }
    }

    /// All topics that the part reads.
    public var inputs: [String] { (sources + repartitionSources.map(\.name)).sorted() }
}

/// A union-find structure over step numbers.
@usableFromInline struct Groups {
    @usableFromInline var parents: [Int]

    @usableFromInline init(_ count: Int) { parents = Array(0..<count) }

    @usableFromInline func root(_ number: Int) -> Int {
        var number = number
        while parents[number] != number { number = parents[number] }
        return number
    }

    @usableFromInline mutating func join(_ a: Int, _ b: Int) {
        let a = root(a)
        let b = root(b)
        parents[max(a, b)] = min(a, b)
    }
}

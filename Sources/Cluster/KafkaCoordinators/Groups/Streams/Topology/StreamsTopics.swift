import KafkaProtocol
import KafkaText

/// A topology's topic requirements: the partition counts of its internal topics, which of them are
/// missing, and the resulting number of tasks.
struct StreamsTopics {
    typealias Topology = StreamsGroupTopologyValue
    typealias NewTopic = CreateTopicsRequest.CreatableTopic

    /// A subtopology, which is connected to others only through topics.
    struct Part {
        var taskCount: Int32
        /// Whether the subtopology has changelog topics, from which standby tasks can restore its
        /// state.
        var isStateful: Bool
        /// The topics that the subtopology reads.
        var sources: [String]
    }

    /// Why the topology cannot run.
    struct Problem: Error {
        /// The status reported in heartbeats, or `nil` if the topology is invalid regardless of the
        /// topics.
        var status: StreamsStatus?
        var detail: String
    }

    private(set) var parts: UTF8Dictionary<Part> = [:]
    /// The missing internal topics, with the partitions, replication factor and configs that the
    /// application requests.
    private(set) var missing: [NewTopic] = []
    private(set) var problem: Problem?
    /// The hash of the existing topics' metadata. A change requires a new assignment.
    let metadataHash: Int64
    var isReady: Bool { problem == nil }

    init(_ topology: Topology, _ metadata: any GroupMetadataSource, metadataHash: Int64) {
        self.metadataHash = metadataHash
        let existing: (String) -> Int32? = { name in
            metadata.topicID(of: name).flatMap { metadata.partitionCount(of: $0) }
        }
        do throws(Problem) {
            let lost = UTF8Set(topology.subtopologies.flatMap(\.sourceTopics)).filter {
                existing($0) == nil
            }
            guard lost.isEmpty else {
                throw Problem(
                    status: .missingSourceTopics,
                    detail: "Source topics \(Self.summary(lost)) are missing.")
            }
            var sizes = TopicSizes(existing: existing)
            try sizes.decideRepartitionTopics(of: topology)
            for part in topology.subtopologies { try sizes.agree(within: part, of: topology) }
            for part in topology.subtopologies { try add(part, &sizes) }
            try findMissing(topology, sizes, existing)
        } catch {
            problem = error
        }
    }

    private mutating func add(
        _ part: Topology.Subtopology, _ sizes: inout TopicSizes
    ) throws(Problem) {
        guard let count = part.sources.compactMap({ sizes[$0] }).max() else {
            throw Problem(detail: "No source topics found for subtopology \(part.subtopologyID)")
        }
        for topic in part.stateChangelogTopics { sizes.decide(topic.name, count) }
        parts[part.subtopologyID] = Part(
            taskCount: count, isStateful: !part.stateChangelogTopics.isEmpty,
            sources: part.sources)
    }

    /// Checks the partition counts of existing internal topics and collects the missing ones.
    private mutating func findMissing(
        _ topology: Topology, _ sizes: TopicSizes, _ existing: (String) -> Int32?
    ) throws(Problem) {
        let own = topology.subtopologies.flatMap {
            $0.repartitionSourceTopics + $0.stateChangelogTopics
        }
        var seen: UTF8Set = []
        for topic in own where seen.insert(topic.name).inserted {
            let requested = topic.partitions > 0 ? topic.partitions : sizes.decided[topic.name] ?? 0
            if let found = existing(topic.name) {
                guard found == requested else {
                    throw Problem(
                        status: .incorrectlyPartitionedTopics,
                        detail: "Existing topic \(topic.name) has different number of partitions: "
                            + "expected \(requested), found \(found)")
                }
                continue
            }
            missing.append(
                NewTopic(
                    name: topic.name, numPartitions: requested,
                    replicationFactor: topic.replicationFactor > 0 ? topic.replicationFactor : -1,
                    configs: topic.topicConfigs.map { .init(name: $0.key, value: $0.value) }))
        }
        guard !missing.isEmpty else { return }
        throw Problem(
            status: .missingInternalTopics,
            detail: "Internal topics are missing: \(Self.summary(missing.map(\.name)))")
    }

    /// Returns the topic names for a message, abbreviated if there are many.
    private static func summary(_ topics: some Collection<String>) -> String {
        let maximum = 3
        let first = topics.sortedByBytes().prefix(maximum).joined(separator: ", ")
        let rest = topics.count - maximum
        return rest > 0 ? "\(first) and \(rest) additional topics" : first
    }
}

/// The status codes of a heartbeat response, as defined by the protocol.
enum StreamsStatus: Int8 {
    case staleTopology = 0
    case missingSourceTopics = 1
    case incorrectlyPartitionedTopics = 2
    case missingInternalTopics = 3
    case shutdownApplication = 4
    case assignmentDelayed = 5
    case missingClientTags = 6
}

extension StreamsGroupTopologyValue {
    /// All topics that must exist for the topology's tasks to run.
    var requiredTopics: UTF8Set {
        UTF8Set(subtopologies.flatMap { $0.sources + $0.stateChangelogTopics.map(\.name) })
    }
}

extension StreamsGroupTopologyValue.Subtopology {
    var sources: [String] { sourceTopics + repartitionSourceTopics.map(\.name) }
}

/// The partition counts of existing and planned topics.
private struct TopicSizes {
    typealias Topology = StreamsGroupTopologyValue
    private let existing: (String) -> Int32?
    private(set) var decided: UTF8Dictionary<Int32> = [:]

    init(existing: @escaping (String) -> Int32?) { self.existing = existing }

    subscript(topic: String) -> Int32? { existing(topic) ?? decided[topic] }
    mutating func decide(_ topic: String, _ count: Int32) { decided[topic] = count }

    /// Derives each repartition topic's partition count from the sources of the subtopology that
    /// writes to it.
    mutating func decideRepartitionTopics(
        of topology: Topology
    ) throws(StreamsTopics.Problem) {
        for topic in topology.subtopologies.flatMap(\.repartitionSourceTopics)
        where topic.partitions > 0 {
            decided[topic.name] = topic.partitions
        }
        var isComplete = false
        while !isComplete {
            isComplete = true
            var hasDecided = false
            for part in topology.subtopologies {
                for sink in part.repartitionSinkTopics where decided[sink] == nil {
                    let counts =
                        part.repartitionSourceTopics.compactMap { decided[$0.name] }
                        + part.sourceTopics.compactMap { existing($0) }
                    if let count = counts.max() {
                        decided[sink] = count
                        hasDecided = true
                    } else {
                        isComplete = false
                    }
                }
            }
            if !isComplete, !hasDecided {
                throw .init(
                    detail: "Failed to compute number of partitions for all repartition topics. "
                        + "There may be loops in the topology that cannot be resolved.")
            }
        }
        let all = topology.subtopologies.flatMap(\.repartitionSourceTopics)
        guard all.allSatisfy({ decided[$0.name] != nil }) else {
            throw .init(
                detail: "Failed to compute number of partitions for all repartition topics, "
                    + "because a repartition source topic is never used as a sink topic.")
        }
    }

    /// Enforces that copartitioned topics have the same number of partitions.
    mutating func agree(
        within part: Topology.Subtopology, of topology: Topology
    ) throws(StreamsTopics.Problem) {
        let own = topology.subtopologies.flatMap(\.repartitionSourceTopics)
        let fixed = UTF8Set(own.filter { $0.partitions > 0 }.map(\.name))
        let flexible = UTF8Set(own.filter { $0.partitions == 0 }.map(\.name))
        for group in part.copartitionGroups {
            let outer = group.sourceTopics.compactMap { part.sourceTopics[safe: $0] }
            let inner = group.repartitionSourceTopics.compactMap {
                part.repartitionSourceTopics[safe: $0]?.name
            }
            let names = UTF8Set(outer + inner)
            let created = names.filter { fixed.contains($0) || flexible.contains($0) }
            let given = names.subtracting(created)
            // Source topics determine the count, then explicitly sized repartition topics, and
            // otherwise the largest topic.
            let leading = given.isEmpty ? created.filter(fixed.contains) : Array(given)
            let counts = Set(leading.compactMap { self[$0] })
            guard counts.count <= 1 else {
                let list = leading.sortedByBytes().map { "\($0)=\(self[$0] ?? 0)" }
                throw StreamsTopics.Problem(
                    status: .incorrectlyPartitionedTopics,
                    detail: "Following topics do not have the same number of partitions: "
                        + "[{\(list.joined(separator: ", "))}]")
            }
            guard let count = counts.first ?? created.compactMap({ self[$0] }).max() else {
                continue
            }
            for topic in created {
                if fixed.contains(topic), let own = decided[topic], own != count {
                    throw StreamsTopics.Problem(
                        status: .incorrectlyPartitionedTopics,
                        detail: "Number of partitions [\(own)] of repartition topic [\(topic)] "
                            + "doesn't match number of partitions [\(count)] of the source topic.")
                }
                decided[topic] = count
            }
        }
    }
}

extension Array {
    /// Returns the element at an index taken from a request, or `nil` if it is out of bounds.
    fileprivate subscript(safe index: Int16) -> Element? {
        indices.contains(Int(index)) ? self[Int(index)] : nil
    }
}

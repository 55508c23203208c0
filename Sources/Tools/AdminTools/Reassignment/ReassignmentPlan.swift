import KafkaText
import KafkaWire
import ToolSupport

/// A replica: a partition on a broker.
struct ReplicaID: Hashable, Comparable, CustomStringConvertible {
    var broker: Int32
    var partition: TopicPartition

    static func < (a: ReplicaID, b: ReplicaID) -> Bool {
        (a.broker, a.partition) < (b.broker, b.partition)
    }
    /// The replica, formatted as `topic-partition-broker`.
    var description: String { "\(partition)-\(broker)" }
}

/// A target replica assignment, as read from `--reassignment-json-file` or proposed by
/// `--generate`.
struct ReassignmentPlan {
    /// The `log_dirs` entry that lets the broker choose the replica's log directory.
    static let anyDirectory = "any"

    /// The target replicas of each partition, with the preferred leader first. The partitions are
    /// in the order of the JSON file.
    var targets: [(partition: TopicPartition, replicas: [Int32])] = []
    /// The target directories of replicas, where the plan specifies one.
    var directories: [ReplicaID: String] = [:]

    var partitions: [TopicPartition] { targets.map(\.partition).sorted() }
    /// The names of the plan's topics, sorted.
    var topicNames: [String] { Set(targets.map(\.partition.topic)).sorted() }
    var replicas: [TopicPartition: [Int32]] {
        Dictionary(targets.map { ($0.partition, $0.replicas) }) { first, _ in first }
    }

    /// Creates a plan from a replica assignment.
    init(_ replicas: [TopicPartition: [Int32]], directories: [ReplicaID: String] = [:]) {
        targets = replicas.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
        self.directories = directories
    }

    /// Parses the contents of `--reassignment-json-file`. Throws `Failure` naming the invalid
    /// entry.
    init(json text: String) throws(Failure) {
        let document = try JSONValue(document: text)
        try Self.checkVersion(document)
        for entry in document["partitions"]?.array ?? [] {
            guard let topic = entry["topic"]?.string,
                let number = entry["partition"]?.int64.flatMap(Int32.init(exactly:)),
                let replicas = Self.brokers(entry["replicas"])
            else {
                throw Failure(
                    "Invalid entry \(entry) in \"partitions\": expected an object with topic, "
                        + "partition and replicas.",
                    remedy: "Write {\"topic\": \"name\", \"partition\": 0, \"replicas\": [1, 2]}.")
            }
            let partition = TopicPartition(topic: topic, partition: number)
            targets.append((partition, replicas))
            try addDirectories(entry, partition, replicas)
        }
    }

    private mutating func addDirectories(
        _ entry: JSONValue, _ partition: TopicPartition, _ replicas: [Int32]
    ) throws(Failure) {
        guard let list = entry["log_dirs"] else { return }
        let directories = (list.array ?? []).compactMap(\.string)
        guard directories.count == replicas.count else {
            throw Failure(
                "Size of replicas list \(replicas) is different from size of log dirs list "
                    + "\(list) for partition \(partition)")
        }
        for (broker, directory) in zip(replicas, directories) where directory != Self.anyDirectory {
            self.directories[ReplicaID(broker: broker, partition: partition)] = directory
        }
    }

    private static func brokers(_ list: JSONValue?) -> [Int32]? {
        guard let elements = list?.array else { return nil }
        let brokers = elements.compactMap { $0.int64.flatMap(Int32.init(exactly:)) }
        return brokers.count == elements.count ? brokers : nil
    }

    private static func checkVersion(_ document: JSONValue) throws(Failure) {
        guard case .object = document else {
            throw Failure("The input string is not a valid JSON object.")
        }
        let version = document["version"]?.int64 ?? 1
        guard version == 1 else { throw Failure("Not supported version field value \(version)") }
    }

    /// Parses the topics from the contents of `--topics-to-move-json-file`.
    static func topics(json text: String) throws(Failure) -> [String] {
        let document = try JSONValue(document: text)
        try checkVersion(document)
        var topics: [String] = []
        var seen: Set<String> = []
        for entry in document["topics"]?.array ?? [] {
            guard let topic = entry["topic"]?.string else {
                throw Failure(
                    "Invalid entry \(entry) in \"topics\": expected an object with a topic name.",
                    remedy: "Write {\"topic\": \"name\"}.")
            }
            guard seen.insert(topic).inserted else {
                throw Failure("List of topics to reassign contains duplicate entries: \(topic)")
            }
            topics.append(topic)
        }
        return topics
    }

    /// Throws unless the plan is executable: it is not empty, lists each partition once, and gives
    /// each one distinct replicas.
    func checkForExecution() throws(Failure) {
        guard !targets.isEmpty else {
            throw Failure("Partition reassignment list cannot be empty")
        }
        guard targets.allSatisfy({ !$0.replicas.isEmpty }) else {
            throw Failure("Partition replica list cannot be empty")
        }
        let names = Self.repeated(targets.map(\.partition)).map(\.description)
        guard names.isEmpty else {
            throw Failure(
                "Partition reassignment contains duplicate topic partitions: "
                    + names.joined(separator: ","))
        }
        let doubled = targets.filter { !Self.repeated($0.replicas).isEmpty }.map { target in
            let brokers = Self.repeated(target.replicas).map(String.init).joined(separator: ",")
            return "\(target.partition) contains multiple entries for \(brokers)"
        }
        guard doubled.isEmpty else {
            throw Failure(
                "Partition replica lists may not contain duplicate entries: "
                    + doubled.joined(separator: ". "))
        }
    }

    private static func repeated<Element: Hashable & Comparable>(_ list: [Element]) -> [Element] {
        Dictionary(grouping: list) { $0 }.filter { $0.value.count > 1 }.keys.sorted()
    }

    /// The plan in Kafka's JSON format.
    var json: String {
        let partitions = targets.sorted { $0.partition < $1.partition }.map { target in
            JSONValue.members([
                "topic": .string(target.partition.topic),
                "partition": .integer(target.partition.partition),
                "replicas": .array(target.replicas.map { .integer($0) }),
                "log_dirs": .array(
                    target.replicas.map { broker in
                        let replicaID = ReplicaID(broker: broker, partition: target.partition)
                        return .string(directories[replicaID] ?? Self.anyDirectory)
                    }),
            ])
        }
        return JSONValue.members(["version": .integer(1), "partitions": .array(partitions)])
            .description
    }
}

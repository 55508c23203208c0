import KafkaText
import MartletClient
import ToolSupport

/// `martlet get-offsets`, `kafka-get-offsets.sh`.
enum GetOffsetsTool: Tool {
    static let name = "get-offsets"
    static let kafkaNames = ["kafka-get-offsets"]
    static let summary = "Print offsets of topic partitions."
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .value(
                "--topic-partitions", label: "topic1:1,topic2:0-3,topic3",
                help: "Patterns that select partitions: a regular expression for the topic, "
                    + "then ':' and a partition number or a range 'from-to' (excluding to), "
                    + "'from-' or '-to'."),
            .value(
                "--topic", label: "topic", help: "A regular expression that selects the topics."),
            .value("--partitions", label: "0,1,2", help: "The partition numbers."),
            .value(
                "--time", label: "time",
                help: "A timestamp in milliseconds since 1970, or one of latest (-1), earliest "
                    + "(-2), max-timestamp (-3), earliest-local (-4), latest-tiered (-5) and "
                    + "earliest-pending-upload (-6).", default: "latest"),
            .flag("--exclude-internal-topics", help: "Omit internal topics."),
            .json,
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        if options.has("--topic-partitions"), options.has("--topic") || options.has("--partitions")
        {
            throw Failure("--topic-partitions cannot be used with --topic or --partitions")
        }
        let time = try OffsetSpec.parse(options.value("--time") ?? "latest")
        let rules = try PartitionRule.parse(options)
        let cluster = try AdminSession(options, id: "GetOffsetShell")
        defer { cluster.close() }
        let excludesInternal = options.has("--exclude-internal-topics")
        let specs = try cluster.partitions().filter { id, _ in
            !(excludesInternal && InternalTopics.names.contains(id.topic))
                && rules.contains { $0.topic.matches(id.topic) && $0.partitions(id.partition) }
        }.mapValues { _ in time }
        guard !specs.isEmpty else {
            throw Failure("Could not match any topic-partitions with the specified filters")
        }
        show(try cluster.call { try await $0.listOffsets(specs) }, options, console)
        return 0
    }

    private static func show(
        _ results: [TopicPartition: Result<FoundOffset, ClientError>], _ options: ParsedOptions,
        _ console: Console
    ) {
        var documents: [JSONValue] = []
        let named = results.map { (name: $0.key.description, entry: $0) }
        for (partition, result) in named.sorted(by: { $0.name < $1.name }).map(\.entry) {
            switch result {
            case .failure(let error):
                console.error(
                    "Skip getting offsets for topic-partition \(partition) due to error: "
                        + error.cause)
            case .success(let found):
                guard let offset = found.offset else { continue }
                if options.has("--json") {
                    documents.append(
                        [
                            "topic": .string(partition.topic),
                            "partition": .integer(partition.partition),
                            "offset": .integer(offset.rawValue),
                            "timestamp": .integer(found.timestamp),
                        ])
                } else {
                    console.print("\(partition.topic):\(partition.partition):\(offset)")
                }
            }
        }
        if options.has("--json") { console.print(JSONValue.array(documents).description) }
    }
}

/// A filter that selects topics and partitions.
struct PartitionRule {
    let topic: TopicPattern
    let partitions: (Int32) -> Bool

    /// Parses the rules from `--topic-partitions`, or from `--topic` and `--partitions`.
    static func parse(_ options: ParsedOptions) throws(Failure) -> [PartitionRule] {
        if let text = options.value("--topic-partitions") {
            var rules: [PartitionRule] = []
            for part in text.split(separator: ",") { rules.append(try rule(String(part))) }
            return rules
        }
        var numbers: Set<Int32> = []
        for part in (options.value("--partitions") ?? "").split(separator: ",") {
            guard let number = Int32(part) else {
                throw Failure(
                    "--partitions expects a comma separated list of numeric partition ids, but "
                        + "received: \(options.value("--partitions") ?? "")")
            }
            numbers.insert(number)
        }
        let topic = try TopicPattern(options.value("--topic") ?? ".*")
        return [PartitionRule(topic: topic) { numbers.isEmpty || numbers.contains($0) }]
    }

    /// Parses one entry of `--topic-partitions`: `topic`, `topic:3`, `topic:1-4`, `topic:1-`,
    /// `topic:-4` or `:3`. A range excludes its upper bound.
    static func rule(_ text: String) throws(Failure) -> PartitionRule {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count <= 2 else { throw Failure("Invalid rule specification: \(text)") }
        let topic = try TopicPattern(parts[0].isEmpty ? ".*" : String(parts[0]))
        guard parts.count == 2, !parts[1].isEmpty else {
            return PartitionRule(topic: topic) { _ in true }
        }
        let bounds = parts[1].split(separator: "-", omittingEmptySubsequences: false)
        if bounds.count == 1, let number = Int32(bounds[0]) {
            return PartitionRule(topic: topic) { $0 == number }
        }
        let low = bounds[0].isEmpty ? 0 : Int32(bounds[0])
        guard bounds.count == 2, let low,
            let high = bounds[1].isEmpty ? Int32.max : Int32(bounds[1])
        else { throw Failure("Invalid rule specification: \(text)") }
        return PartitionRule(topic: topic) { $0 >= low && $0 < high }
    }
}

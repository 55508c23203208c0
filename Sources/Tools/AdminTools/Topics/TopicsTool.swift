import KafkaText
import MartletClient
import ToolSupport

/// `martlet topics`, `kafka-topics.sh`.
enum TopicsTool: Tool {
    static let name = "topics"
    static let kafkaNames = ["kafka-topics"]
    static let summary = "Create, delete, describe or change topics."
    private static let actions = ["--list", "--describe", "--create", "--alter", "--delete"]
    /// The options that filter the partitions of `--describe`.
    static let reports = [
        "--under-replicated-partitions", "--unavailable-partitions", "--under-min-isr-partitions",
        "--at-min-isr-partitions",
    ]
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .flag("--create", help: "Create a topic."),
            .flag("--list", help: "List the topics."),
            .flag("--describe", help: "Describe the topics and their partitions."),
            .flag(
                "--alter",
                help: "Increase the number of partitions. To change configs, use 'martlet "
                    + "configs'."),
            .flag("--delete", help: "Delete topics."),
            .value(
                "--topic", label: "topic",
                help: "The topic name with --create; otherwise a regular expression that "
                    + "selects topics."),
            .value("--topic-id", label: "id", help: "The ID of the topic to describe."),
            .value(
                "--config", label: "name=value",
                help: "A config of the topic being created; may be repeated.", isRepeatable: true),
            .value(
                "--delete-config", label: "name", help: "No longer supported since Kafka 4.0.",
                isRepeatable: true, isHidden: true),
            .value(
                "--partitions", label: "count",
                help: "The number of partitions (default with --create: the brokers' "
                    + "num.partitions). Adding partitions changes which partition a key maps to."),
            .value(
                "--replication-factor", label: "count",
                help: "The number of replicas of each partition (default: the brokers' "
                    + "default.replication.factor)."),
            .value(
                "--replica-assignment", label: "b1:b2,b3:b4",
                help: "The brokers of each partition, with the preferred leader first. Separate "
                    + "partitions with commas and brokers with colons."),
            .flag(
                "--under-replicated-partitions",
                help: "With --describe: only partitions with out-of-sync replicas."),
            .flag(
                "--unavailable-partitions",
                help: "With --describe: only partitions without a leader."),
            .flag(
                "--under-min-isr-partitions",
                help: "With --describe: only partitions with fewer in-sync replicas than "
                    + "min.insync.replicas."),
            .flag(
                "--at-min-isr-partitions",
                help: "With --describe: only partitions with exactly min.insync.replicas "
                    + "in-sync replicas."),
            .flag(
                "--topics-with-overrides",
                help: "With --describe: only topics with config overrides."),
            .flag("--if-exists", help: "Do not fail if the topic does not exist."),
            .flag(
                "--if-not-exists", help: "With --create: do not fail if the topic already exists."),
            .flag("--exclude-internal", help: "Omit internal topics."),
            .value(
                "--partition-size-limit-per-response", label: "count",
                help: "The maximum number of partitions in one DescribeTopicPartitions response.",
                default: "2000"),
            .json,
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(of: actions, "Command")
        try check(options, action)
        if options.has("--delete-config") {
            console.error("--delete-config is no longer supported; use the configs tool.")
        }
        let cluster = try AdminSession(options, id: "topics-tool")
        defer { cluster.close() }
        do {
            switch action {
            case "--create": try TopicCreation.run(options, cluster, console)
            case "--list": try list(options, cluster, console)
            case "--describe": try TopicDescriptions.run(options, cluster, console)
            case "--alter": try alter(options, cluster)
            default: try delete(options, cluster)
            }
        } catch {
            throw Failure("Error while executing topic command : \(error.cause)")
        }
        return 0
    }

    private static func check(_ options: ParsedOptions, _ action: String) throws(Failure) {
        _ = try options.required("--bootstrap-server")
        if action == "--describe", options.has("--if-exists") {
            guard options.has("--topic") || options.has("--topic-id") else {
                throw .usage("--topic or --topic-id is required to describe a topic.")
            }
        }
        if action != "--list" && action != "--describe" { _ = try options.required("--topic") }
        if action == "--alter" {
            guard !options.has("--config") else {
                throw Failure(
                    "--alter does not change configs.",
                    remedy: "Use 'martlet configs --alter' instead.")
            }
            _ = try options.required("--partitions")
        }
        let allowed: [(String, [String])] = [
            ("--config", ["--create", "--alter"]), ("--partitions", ["--create", "--alter"]),
            ("--replication-factor", ["--create"]),
            ("--replica-assignment", ["--create", "--alter"]),
            ("--if-exists", ["--alter", "--delete", "--describe"]),
            ("--if-not-exists", ["--create"]), ("--exclude-internal", ["--list", "--describe"]),
        ]
        let describing = (reports + ["--topics-with-overrides"]).map { ($0, ["--describe"]) }
        try options.check(action, allows: allowed + describing)
        try options.forbid("--topics-with-overrides", with: reports)
        for report in reports {
            try options.forbid(report, with: reports.filter { $0 != report })
        }
        if action == "--create" {
            try options.forbid(
                "--replica-assignment", with: ["--partitions", "--replication-factor"])
        }
    }

    /// Returns the sorted names of the topics that match `--topic`. Throws if none matches and
    /// `mustExist` is set.
    static func names(
        _ options: ParsedOptions, _ cluster: AdminSession, mustExist: Bool
    ) throws -> [String] {
        let names = try cluster.call { try await $0.listTopics(includingInternal: true) }
            .map(\.name)
        let pattern = try options.value("--topic").map { text throws(Failure) in
            try TopicPattern(text)
        }
        let excludesInternal = options.has("--exclude-internal")
        let found = names.filter { name in
            !(excludesInternal && InternalTopics.names.contains(name))
                && pattern?.matches(name) != false
        }
        if mustExist, found.isEmpty, let topic = options.value("--topic"), !topic.isEmpty {
            throw Failure("Topic '\(topic)' does not exist as expected")
        }
        return found
    }

    private static func list(
        _ options: ParsedOptions, _ cluster: AdminSession, _ console: Console
    ) throws {
        let names = try names(options, cluster, mustExist: false)
        if options.has("--json") {
            console.print(JSONValue.strings(names).description)
        } else {
            console.print(names.joined(separator: "\n"))
        }
    }

    private static func alter(_ options: ParsedOptions, _ cluster: AdminSession) throws {
        let names = try names(options, cluster, mustExist: !options.has("--if-exists"))
        let count: Int32 = try options.integer("--partitions", 1...Int32.max) ?? 1
        let assignment = try TopicCreation.assignment(options)
        guard !names.isEmpty else { return }
        let counts = Dictionary(names.map { ($0, count) }, uniquingKeysWith: { $1 })
        var added: [String: [[BrokerID]]] = [:]
        if let assignment {
            let present = try cluster.call { try await $0.describeTopics(names) }.unwrapped { $0 }
            for (name, topic) in present {
                added[name] = Array(assignment.dropFirst(topic.partitions.count))
            }
        }
        let assignments = added
        _ = try cluster.call { try await $0.createPartitions(counts, assignments: assignments) }
            .unwrapped { $0 }
    }

    private static func delete(_ options: ParsedOptions, _ cluster: AdminSession) throws {
        let names = try names(options, cluster, mustExist: !options.has("--if-exists"))
        guard !names.isEmpty else { return }
        _ = try cluster.call { try await $0.deleteTopics(names) }.unwrapped { $0 }
    }
}

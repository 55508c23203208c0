import KafkaText
import MartletClient
import ToolSupport

/// `martlet streams-application-reset`, `kafka-streams-application-reset.sh`.
enum ApplicationResetTool: Tool {
    static let name = "streams-application-reset"
    static let kafkaNames = ["kafka-streams-application-reset"]
    static let summary = "Reset a Streams application so that it reprocesses its input."
    static let options: [OptionSpec] =
        [
            .bootstrapServer,
            .value(
                "--command-config", "--config-file", label: "file",
                help: "A properties file with client configs. --config-file is deprecated."),
            .value("--application-id", label: "id", help: "The application.id of the application."),
            .value(
                "--input-topics", label: "list",
                help: "The application's input topics. Their offsets are reset to the earliest "
                    + "offset, unless another reset option is given."),
            .value(
                "--intermediate-topics", label: "list",
                help: "Topics that the application both writes and reads. Their offsets are "
                    + "reset to the latest offset."),
            .value(
                "--internal-topics", label: "list",
                help: "The internal topics to delete (default: all of the application's "
                    + "internal topics)."),
            .flag("--force", help: "Remove the group's remaining members before the reset."),
            .flag("--dry-run", help: "Print the planned actions without performing them."),
        ]
        + OffsetReset.options.filter {
            $0.name.hasPrefix("--to-") || resetOptions.contains($0.name)
        }
    private static let resetOptions = ["--shift-by", "--by-duration", "--from-file"]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let id = try options.required("--application-id")
        let scenario = try OffsetReset.scenario(options)
        let cluster = try AdminSession(
            options, id: "streams-reset-tool", timeout: 30_000)
        defer { cluster.close() }
        try end(id, options, cluster, console)
        let isDryRun = options.has("--dry-run")
        if isDryRun {
            console.print(
                "----Dry run displays the actions which will be performed when running Streams "
                    + "Reset Tool----")
        }
        let topics = UTF8Set(try cluster.call { try await $0.listTopics() }.map(\.name))
        let inputs = list("--input-topics", options)
        let intermediates = list("--intermediate-topics", options)
        var code: Int32 = 0
        if inputs.isEmpty, intermediates.isEmpty {
            console.print("No input or intermediate topics specified. Skipping seek.")
        } else {
            for topic in inputs + intermediates where !topics.contains(topic) {
                console.error("Topic \(topic) does not exist; skipping it.")
                code = 1
            }
            let planner = OffsetPlanner(cluster, id, console)
            var offsets: [TopicPartition: Offset] = [:]
            for (names, aim) in [(inputs, scenario ?? .earliest), (intermediates, .latest)] {
                let known = names.filter(topics.contains)
                guard !known.isEmpty else { continue }
                let partitions = try TopicArguments.partitions(known, cluster).get()
                offsets.merge(try planner.offsets(for: partitions, aim) ?? [:]) { $1 }
            }
            console.print("Offsets are reset to (for group \(id))")
            for (partition, offset) in offsets.sorted(by: { $0.key < $1.key }) {
                console.print(
                    "Topic: \(partition.topic) Partition: \(partition.partition) Offset: \(offset)")
            }
            if !isDryRun, !offsets.isEmpty {
                let commits = offsets.mapValues { CommittedOffset($0) }
                _ = try cluster.call { try await $0.alterGroupOffsets(id, commits) }
                    .unwrapped { "Partition \($0)" }
            }
        }
        let own = topics.filter { isOwn($0, of: id) && !(inputs + intermediates).contains($0) }
        try delete(own.sorted(), options, isDryRun: isDryRun, cluster, console)
        return code
    }

    private static func list(_ option: String, _ options: ParsedOptions) -> [String] {
        (options.value(option) ?? "").listParts().map { String($0).trimmed }.filter { !$0.isEmpty }
    }

    /// Throws if the application's group has active members. With `--force`, the members of a
    /// consumer group are removed instead; those of a streams group never are.
    private static func end(
        _ id: String, _ options: ParsedOptions, _ cluster: AdminSession, _ console: Console
    ) throws {
        if case .success(let group)? = try cluster.describeStreamsGroups([id])[id],
            !group.members.isEmpty
        {
            throw Failure(
                "ERROR: Group '\(id)' is still active: it has \(group.members.count) members.",
                remedy: "Stop all instances of the application.")
        }
        guard case .success(let group)? = try cluster.describeConsumerGroups([id])[id],
            !group.members.isEmpty
        else { return }
        guard options.has("--force") else {
            throw Failure(
                "ERROR: Group '\(id)' is still active: it has \(group.members.count) members.",
                remedy: "Stop all instances of the application, or remove them with --force.")
        }
        console.print("Force deleting all active members in the group: \(id)")
        let members = group.members.map(\.id)
        _ = try cluster.call { try await $0.removeMembers(ids: members, of: id) }
            .unwrapped { "Member \($0)" }
    }

    /// Returns whether the topic is an internal topic of the application.
    private static func isOwn(_ topic: String, of id: String) -> Bool {
        topic.hasBytePrefix("\(id)-")
            && [
                "-changelog", "-repartition", "-subscription-registration-topic",
                "-subscription-response-topic",
            ].contains(where: topic.hasSuffix)
    }

    private static func delete(
        _ own: [String], _ options: ParsedOptions, isDryRun: Bool, _ cluster: AdminSession,
        _ console: Console
    ) throws {
        let named = list("--internal-topics", options)
        if let other = named.first(where: { !own.containsBytes(of: $0) }) {
            throw Failure(
                "ERROR: \(other) in --internal-topics is not an internal topic of the application.",
                remedy: "Run with --dry-run and without --internal-topics to list the internal "
                    + "topics.")
        }
        let gone = named.isEmpty ? own : named
        console.print("Deleting internal topics [\(gone.joined(separator: ", "))]")
        if !isDryRun, !gone.isEmpty {
            _ = try cluster.call { try await $0.deleteTopics(gone) }.unwrapped { "Topic \($0)" }
        }
        console.print("Done.")
    }
}

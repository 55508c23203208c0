import KafkaText
import MartletClient
import ToolSupport

/// `martlet streams-groups`, `kafka-streams-groups.sh`.
enum StreamsGroupsTool: Tool {
    static let name = "streams-groups"
    static let kafkaNames = ["kafka-streams-groups"]
    static let summary =
        "List, describe and delete streams groups; reset and delete their offsets."

    static let options: [OptionSpec] =
        GroupOptions.leading + [
            GroupOptions.group, GroupOptions.allGroups,
            .value(
                "--input-topic", label: "topic[:p1,p2]",
                help: "With --reset-offsets and --delete-offsets: the topic, optionally with a "
                    + "list of partitions. May be repeated.", isRepeatable: true),
            .flag(
                "--all-input-topics",
                help: "With --reset-offsets and --delete-offsets: all source topics of the "
                    + "group, except its internal topics."),
            .flag("--members", help: "With --describe: list the members and their tasks."),
            GroupOptions.offsets, GroupOptions.state,
            GroupOptions.verbose,
            .value(
                "--delete-internal-topic", label: "topic",
                help: "With --reset-offsets --execute: delete this internal topic of the group. "
                    + "May be repeated.", isRepeatable: true),
            .flag(
                "--delete-all-internal-topics",
                help: "With --delete, or with --reset-offsets --execute: delete all internal "
                    + "topics of the groups."),
        ] + GroupOptions.trailing

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(of: GroupOptions.actions, "Command")
        _ = try options.required("--bootstrap-server")
        try check(options, action)
        let reset = action == "--reset-offsets" ? try OffsetReset(options, console, .streams) : nil
        return try GroupCommand.streams.run(options) { cluster in
            switch action {
            case "--list": return try list(options, cluster, console)
            case "--describe":
                return try StreamsGroupReports(options, cluster, console)
                    .run(groups(options, cluster))
            case "--delete-offsets":
                return try GroupDeletion.deleteOffsets(
                    options, try inputs(options, cluster), cluster, console)
            default: break
            }
            let groups = try groups(options, cluster)
            // Look up the internal topics first: they cannot be determined once the group is
            // deleted.
            let own = try internalTopics(of: groups, options, cluster)
            let code =
                try reset?.run(groups, cluster)
                ?? GroupDeletion.deleteGroups(groups, "streams", cluster, console)
            if code == 0, !own.isEmpty {
                _ = try cluster.call { try await $0.deleteTopics(own) }.unwrapped { "Topic \($0)" }
            }
            return code
        }
    }

    private static func groups(
        _ options: ParsedOptions, _ cluster: AdminSession
    ) throws -> [String] {
        guard options.has("--all-groups") else {
            return UTF8Set(options.values("--group")).sortedByBytes()
        }
        return try cluster.call { try await $0.listGroups(types: [GroupType.streams.rawValue]) }
            .map(\.id)
    }

    private static func check(_ options: ParsedOptions, _ action: String) throws(Failure) {
        let allowed =
            GroupOptions.allowedActions + [
                ("--input-topic", ["--reset-offsets", "--delete-offsets"]),
                ("--all-input-topics", ["--reset-offsets", "--delete-offsets"]),
                ("--delete-internal-topic", ["--reset-offsets"]),
                ("--delete-all-internal-topics", ["--reset-offsets", "--delete"]),
            ]
        try options.check(action, allows: allowed)
        try options.forbid("--group", with: ["--all-groups"])
        if action != "--list", !options.has("--group"), !options.has("--all-groups") {
            throw .usage("Option \(action) takes one of these options: --all-groups, --group.")
        }
        if action == "--delete-offsets", !options.has("--input-topic"),
            !options.has("--all-input-topics")
        {
            throw .usage(
                "Option --delete-offsets takes the --group and one of these options: "
                    + "--all-input-topics, --input-topic.")
        }
        if action == "--describe", options.value("--state") != nil {
            throw .usage("Option --describe does not take a value for --state.")
        }
    }

    private static func list(
        _ options: ParsedOptions, _ cluster: AdminSession, _ console: Console
    ) throws -> Int32 {
        let states = (options.value("--state") ?? "").listParts().map { String($0).trimmed }
            .filter { !$0.isEmpty }
        for state in states where GroupState(named: state) == .unknown {
            throw Failure.usage(
                "Invalid state '\(state)': it is not a state of streams groups.")
        }
        let groups = try cluster.call {
            try await $0.listGroups(states: states, types: [GroupType.streams.rawValue])
        }
        if options.has("--json") {
            console.print(JSONValue.array(groups.map(GroupListings.json)).description)
        } else if options.has("--state") {
            let width = TextColumns.width(groups.map(\.id), atLeast: 15)
            console.print(TextColumns.row(["GROUP", "STATE"], [width, 0]))
            for group in groups {
                console.print(TextColumns.row([group.id, group.stateName], [width, 0]))
            }
        } else {
            for group in groups { console.print(group.id) }
        }
        return 0
    }

    private static func inputs(
        _ options: ParsedOptions, _ cluster: AdminSession
    ) throws -> [String] {
        guard options.has("--all-input-topics") else { return options.values("--input-topic") }
        let groups = try cluster.describeStreamsGroups(options.values("--group"))
        return Set(try groups.values.flatMap { try $0.get().inputTopics }).sorted()
    }

    /// Returns the groups' internal topics that the options select for deletion.
    private static func internalTopics(
        of groups: [String], _ options: ParsedOptions, _ cluster: AdminSession
    ) throws -> [String] {
        guard options.has("--delete") || options.has("--execute") else { return [] }
        let named = options.values("--delete-internal-topic")
        guard options.has("--delete-all-internal-topics") else { return named }
        return Set(
            try cluster.describeStreamsGroups(groups).values.flatMap { try $0.get().internalTopics }
        ).sorted()
    }
}

extension OffsetReset.Kind {
    static let streams = OffsetReset.Kind(
        topic: "--input-topic", allTopics: "--all-input-topics",
        states: { cluster, groups in
            try cluster.describeStreamsGroups(groups).mapValues { result in
                result.map { GroupState(named: $0.state) }
            }
        },
        partitions: { cluster, group in
            let inputs = try cluster.describeStreamsGroups([group])[group]?.get().inputTopics ?? []
            return try cluster.call { try await $0.listGroupOffsets(group) }.keys
                .filter { inputs.contains($0.topic) }
        })
}

extension AdminSession {
    func describeStreamsGroups(
        _ ids: [String]
    ) throws -> UTF8Dictionary<Result<StreamsGroupDescription, ClientError>> {
        try call { await $0.describeStreamsGroups(exactIDs: ids) }
    }
}

extension StreamsGroupDescription {
    /// The source topics that the group does not write itself.
    var inputTopics: Set<String> { Set(subtopologies.flatMap(\.sourceTopics)) }
    /// The group's repartition and changelog topics.
    var internalTopics: [String] {
        subtopologies.flatMap { $0.repartitionSourceTopics + $0.changelogTopics }
    }
}

import KafkaText
import MartletClient
import ToolSupport

/// `martlet consumer-groups`, `kafka-consumer-groups.sh`.
enum ConsumerGroupsTool: Tool {
    static let name = "consumer-groups"
    static let kafkaNames = ["kafka-consumer-groups"]
    static let summary =
        "List, describe and delete consumer groups; reset and delete their offsets."
    private static let actions = GroupOptions.actions + ["--validate-regex"]
    static let options: [OptionSpec] =
        GroupOptions.leading + [
            .value(
                "--validate-regex", label: "regex",
                help: "Check the syntax of a subscription's regular expression (RE2)."),
            GroupOptions.group, GroupOptions.allGroups,
            .value(
                "--topic", label: "topic[:p1,p2]",
                help: "With --reset-offsets and --delete-offsets: the topic, optionally with a "
                    + "list of partitions. May be repeated.", isRepeatable: true),
            .flag(
                "--all-topics",
                help: "With --reset-offsets: all partitions that have a committed offset."),
            .flag("--members", help: "With --describe: list the members."),
            GroupOptions.offsets, GroupOptions.state,
            .optionalValue(
                "--type", label: "type1,type2",
                help: "With --list: print each group's type, or list only groups of these types."),
            GroupOptions.verbose,
        ] + GroupOptions.trailing

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(of: actions, "Command")
        if let regex = options.value("--validate-regex") {
            console.print(RegexCheck.verdict(on: regex))
            return 0
        }
        _ = try options.required("--bootstrap-server")
        try check(options, action)
        let reset = action == "--reset-offsets" ? try OffsetReset(options, console) : nil
        let states = try states(options)
        let types = try types(options)
        return try GroupCommand.consumer.run(options) { cluster in
            switch action {
            case "--list": try GroupListings.run(options, states, types, cluster, console)
            case "--describe": return try GroupReports(options, cluster, console).run()
            case "--delete":
                return try GroupDeletion.deleteGroups(
                    groups(options, cluster), "consumer", cluster, console)
            case "--delete-offsets":
                return try GroupDeletion.deleteOffsets(
                    options, options.values("--topic"), cluster, console)
            default: return try reset?.run(try groups(options, cluster), cluster) ?? 0
            }
            return 0
        }
    }

    /// Returns the sorted groups selected by `--group` or `--all-groups`.
    static func groups(_ options: ParsedOptions, _ cluster: AdminSession) throws -> [String] {
        guard options.has("--all-groups") else {
            return UTF8Set(options.values("--group")).sortedByBytes()
        }
        let types = [GroupType.classic, .consumer].map(\.rawValue)
        return try cluster.call { try await $0.listGroups(types: types) }
            .filter(\.isConsumerGroup).map(\.id)
    }

    private static func check(_ options: ParsedOptions, _ action: String) throws(Failure) {
        let allowed: [(String, [String])] = [
            ("--members", ["--describe"]), ("--offsets", ["--describe"]),
            ("--verbose", ["--describe"]), ("--state", ["--describe", "--list"]),
            ("--type", ["--list"]),
            ("--group", ["--describe", "--delete", "--reset-offsets", "--delete-offsets"]),
            ("--topic", ["--reset-offsets", "--delete-offsets"]),
        ]
        try options.check(action, allows: allowed)
        try options.forbid("--group", with: ["--all-groups"])
        let needsGroups = ["--describe", "--delete", "--reset-offsets"].contains(action)
        if needsGroups, !options.has("--group"), !options.has("--all-groups") {
            throw .usage("Option \(action) takes one of these options: --all-groups, --group.")
        }
        if action == "--delete-offsets", !options.has("--group") || !options.has("--topic") {
            throw .usage("Option --delete-offsets takes the following options: --group, --topic.")
        }
        guard action == "--describe" else { return }
        if ["--members", "--offsets", "--state"].count(where: options.has) > 1 {
            throw .usage(
                "Option --describe takes at most one of these options: --members, --offsets, "
                    + "--state.")
        }
        if options.value("--state") != nil {
            throw .usage("Option --describe does not take a value for --state.")
        }
    }

    private static func states(_ options: ParsedOptions) throws(Failure) -> [GroupState] {
        guard let text = options.value("--state"), !text.isEmpty else { return [] }
        let states = text.listParts().map {
            GroupState(named: String($0).trimmed)
        }
        guard states.allSatisfy(GroupState.consumerGroupStates.contains) else {
            throw .usage(
                "Invalid state list '\(text)'. Valid states are: "
                    + GroupState.consumerGroupStates.map(\.rawValue).joined(separator: ", "))
        }
        return states
    }

    private static func types(_ options: ParsedOptions) throws(Failure) -> [GroupType] {
        let all: [GroupType] = [.classic, .consumer]
        guard let text = options.value("--type"), !text.isEmpty else { return all }
        let types = text.listParts().map {
            GroupType(named: String($0).trimmed)
        }
        guard types.allSatisfy(all.contains) else {
            throw .usage(
                "Invalid types list '\(text)'. Valid types are: "
                    + all.map(\.rawValue).joined(separator: ", "))
        }
        return types
    }
}

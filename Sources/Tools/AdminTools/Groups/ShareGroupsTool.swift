import KafkaText
import MartletClient
import ToolSupport

/// `martlet share-groups`, `kafka-share-groups.sh`.
enum ShareGroupsTool: Tool {
    static let name = "share-groups"
    static let kafkaNames = ["kafka-share-groups"]
    static let summary = "List, describe and delete share groups; reset and delete their offsets."

    static let options: [OptionSpec] =
        GroupOptions.leading + QueueCommand.options + [
            QueueCommand.omitMissing,
            GroupOptions.group, GroupOptions.allGroups,
            .value(
                "--topic", label: "topic[:p1,p2]",
                help: "With --reset-offsets: the topic, optionally with a list of partitions. With "
                    + "--delete-offsets: the topic. May be repeated.", isRepeatable: true),
            .flag("--all-topics", help: "With --reset-offsets: all topics of the group."),
            .flag("--members", help: "With --describe: list the members and their partitions."),
            GroupOptions.offsets, GroupOptions.state, GroupOptions.verbose,
        ] + GroupOptions.trailing

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let action = try options.exactlyOne(
            of: GroupOptions.actions + QueueCommand.actions, "Command")
        _ = try options.required("--bootstrap-server")
        try check(options, action)
        if QueueCommand.actions.contains(action) {
            let command = try QueueCommand(action, options)
            return try GroupCommand.share.run(options) { try command.run(options, $0, console) }
        }
        let reset = action == "--reset-offsets" ? try OffsetReset(options, console, .shares) : nil
        return try GroupCommand.share.run(options) { cluster in
            if action == "--list" { return try list(options, cluster, console) }
            let groups =
                options.has("--all-groups")
                ? UTF8Set(try cluster.listShareGroups().map(\.id))
                : UTF8Set(options.values("--group"))
            let ids = groups.sortedByBytes()
            switch action {
            case "--describe": return try ShareGroupReports(options, cluster, console).run(ids)
            case "--delete-offsets":
                return try deleteOffsets(try options.required("--group"), options, cluster, console)
            default: return try reset?.run(ids, cluster) ?? delete(ids, cluster, console)
            }
        }
    }

    private static func check(_ options: ParsedOptions, _ action: String) throws(Failure) {
        let common = GroupOptions.allowedActions.map { option, actions in
            (option, option == "--group" ? actions + QueueCommand.actions : actions)
        }
        let allowed =
            common + [
                ("--all-groups", ["--list", "--describe", "--delete"]),
                ("--topic", ["--reset-offsets", "--delete-offsets"]),
                ("--all-topics", ["--reset-offsets"]), ("--omit-missing", ["--redrive"]),
            ]
        try options.check(action, allows: allowed)
        try options.forbid("--group", with: ["--all-groups"])
        try options.forbid("--members", with: ["--offsets", "--state"])
        try options.forbid("--offsets", with: ["--state"])
        switch action {
        case "--describe", "--delete":
            _ = try options.exactlyOne(of: ["--all-groups", "--group"], "Option \(action)")
            guard options.value("--state") == nil else {
                throw .usage("Option --describe does not take a value for --state.")
            }
        case "--list": break
        default:
            guard options.values("--group").count == 1 else {
                throw .usage("Option \(action) takes one --group.")
            }
            if action == "--delete-offsets" { _ = try options.required("--topic") }
            guard action == "--reset-offsets" else { return }
            _ = try options.exactlyOne(of: ["--execute", "--dry-run"], "Option \(action)")
            _ = try options.exactlyOne(
                of: ["--all-topics", "--from-file", "--topic"], "Option \(action)")
        }
    }

    private static func list(
        _ options: ParsedOptions, _ cluster: AdminSession, _ console: Console
    ) throws -> Int32 {
        let text = options.value("--state") ?? ""
        let states = text.listParts().map { String($0).trimmed }.filter { !$0.isEmpty }
            .map { GroupState(named: $0) }
        guard Set(states).isSubset(of: [.stable, .dead, .empty]) else {
            throw Failure.usage(
                "Invalid state list '\(text)'. Valid states are: Stable, Dead, Empty")
        }
        let groups = try cluster.listShareGroups(states.map(\.rawValue))
        if options.has("--json") {
            console.print(JSONValue.array(groups.map(GroupListings.json)).description)
        } else if options.has("--state") {
            let widths = [TextColumns.width(groups.map(\.id), atLeast: 15), 0]
            console.print(TextColumns.row(["GROUP", "STATE"], widths))
            for group in groups {
                console.print(TextColumns.row([group.id, group.stateName], widths))
            }
        } else {
            for group in groups { console.print(group.id) }
        }
        return 0
    }

    /// Deletes groups. DeleteGroups itself would delete a group of any type.
    private static func delete(
        _ groups: [String], _ cluster: AdminSession, _ console: Console
    ) throws -> Int32 {
        let shared = UTF8Set(try cluster.listShareGroups().map(\.id))
        return try GroupDeletion.deleteGroups(groups, "share", cluster, console) {
            shared.contains($0) ? nil : "Group '\($0)' is not a share group."
        }
    }

    /// Deletes the offsets of topics, and prints each result. Returns 1 if any deletion fails.
    private static func deleteOffsets(
        _ group: String, _ options: ParsedOptions, _ cluster: AdminSession, _ console: Console
    ) throws -> Int32 {
        let topics = UTF8Set(options.values("--topic")).sortedByBytes()
        var errors: [String: String] = [:]
        do {
            let results = try cluster.call {
                try await $0.deleteShareGroupOffsets(group, topics: topics)
            }
            for case (let topic, .failure(let error)) in results { errors[topic] = error.cause }
        } catch let error as ClientError where error.kafkaError != nil {
            console.error("\nError: \(error.cause)")
            for topic in topics { errors[topic] = error.cause }
        }
        let widths = [TextColumns.width(topics, atLeast: 15), 0]
        console.print("\n" + TextColumns.row(["TOPIC", "STATUS"], widths))
        for topic in topics {
            let status = errors[topic].map { "Error: \($0)" } ?? "Successful"
            console.print(TextColumns.row([topic, status], widths))
        }
        return errors.isEmpty ? 0 : 1
    }
}

extension OffsetReset.Kind {
    static let shares = OffsetReset.Kind(
        topic: "--topic", allTopics: "--all-topics",
        states: { cluster, groups in
            let found = try cluster.call { await $0.describeShareGroups(exactIDs: groups) }
            for case .success(let group) in found.values where !group.members.isEmpty {
                throw Failure(
                    "Share group '\(group.id)' is not empty.", remedy: "Stop its consumers first.")
            }
            return found.mapValues { result in result.map { GroupState(named: $0.state) } }
        },
        partitions: { cluster, group in
            Array(try cluster.call { try await $0.sharePartitions(of: group) }.keys)
        },
        committed: { cluster, group in
            try cluster.call { try await $0.listShareGroupOffsets(group) }.mapValues(\.start)
        },
        commit: { cluster, group, offsets in
            try cluster.call { try await $0.alterShareGroupOffsets(group, offsets) }
        },
        warnings: { try $0.repeatedRecords(of: $1, resetTo: $2) })
}

extension AdminSession {
    /// Returns a warning for each partition in which a forward reset discards acknowledgements.
    fileprivate func repeatedRecords(
        of group: String, resetTo targets: [TopicPartition: Offset]
    ) throws -> [String] {
        let ids = targets.keys.sorted()
        // With the ends read first, records that are appended meanwhile do not count as finished.
        let ends = try offsets(.latest, of: ids)
        let stored = try call { try await $0.listShareGroupOffsets(group, ids) }
        return ids.compactMap { id in
            guard let start = stored[id]?.start.rawValue, let lag = stored[id]?.lag,
                let end = ends[id]?.rawValue, let target = targets[id]?.rawValue, target > start
            else { return nil }
            let count = min(end - start - lag, end - target)
            guard count > 0 else { return nil }
            return "The reset delivers up to \(Formatting.count(count, "finished record")) of "
                + "\(id) again. To skip a single record, use --skip-record instead."
        }
    }

    fileprivate func listShareGroups(_ states: [String] = []) throws -> [GroupListing] {
        try call { try await $0.listGroups(states: states, types: [GroupType.share.rawValue]) }
            .filter { $0.groupType == .share }
    }
}

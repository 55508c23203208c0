import KafkaText
import MartletClient
import ToolSupport

/// `--reset-offsets` of the group tools: plans new offsets and, with `--execute`, commits them.
struct OffsetReset {
    /// The option names and lookups that differ between the types of group.
    struct Kind: Sendable {
        var topic: String
        var allTopics: String
        /// Returns the state of each group, or the error of describing it.
        var states:
            @Sendable (AdminSession, [String]) throws -> UTF8Dictionary<
                Result<GroupState, ClientError>
            >
        /// Returns the partitions that the `allTopics` option selects for a group.
        var partitions: @Sendable (AdminSession, String) throws -> [TopicPartition]
        /// Returns a group's current offsets.
        var committed: @Sendable (AdminSession, String) throws -> [TopicPartition: Offset] = {
            cluster, group in
            try cluster.call { try await $0.listGroupOffsets(group) }.mapValues(\.offset)
        }
        /// Sets a group's offsets, and returns the result for each partition.
        var commit:
            @Sendable (AdminSession, String, [TopicPartition: Offset]) throws -> [TopicPartition:
                Result<Void, ClientError>] = { cluster, group, offsets in
                    let commits = offsets.mapValues { CommittedOffset($0) }
                    return try cluster.call { try await $0.alterGroupOffsets(group, commits) }
                }
        /// Returns warnings about the effects of setting a group's offsets.
        var warnings:
            @Sendable (AdminSession, String, [TopicPartition: Offset]) throws -> [String] = {
                _, _, _ in []
            }

        static let consumers = Kind(
            topic: "--topic", allTopics: "--all-topics",
            states: { cluster, groups in
                try cluster.describeConsumerGroups(groups).mapValues { $0.map(\.groupState) }
            },
            partitions: { cluster, group in
                Array(try cluster.call { try await $0.listGroupOffsets(group) }.keys)
            })
    }

    /// The reset strategy, selected by an option such as `--to-earliest` or `--shift-by`.
    enum Scenario: Equatable {
        case earliest
        case latest
        case current
        case shift(Int64)
        case offset(Int64)
        /// Resets to the first record at or after this time, in milliseconds since 1970.
        case time(Int64)
        case file(OffsetPlanFile)
    }

    /// Which partitions are reset.
    enum Scope: Equatable {
        case allTopics
        case topics([String])
        /// The partitions listed in the CSV file of `--from-file`.
        case file
    }

    static let options: [OptionSpec] = [
        .flag(
            "--dry-run",
            help: "With --reset-offsets: print the new offsets without committing them."),
        .flag("--execute", help: "With --reset-offsets: commit the new offsets."),
        .flag(
            "--export",
            help: "With --reset-offsets: print the new offsets as CSV, for use with --from-file."),
        .value("--to-offset", label: "offset", help: "Reset to this offset."),
        .value(
            "--from-file", label: "file",
            help: "Reset to the offsets in a CSV file with lines of topic,partition,offset or, "
                + "for several groups, group,topic,partition,offset."),
        .value(
            "--to-datetime", label: "YYYY-MM-DDThh:mm:ss.sss",
            help: "Reset to the first record with this timestamp or a later one."),
        .value(
            "--by-duration", label: "PnDTnHnMnS",
            help: "Reset to the first record that is not older than this ISO 8601 duration."),
        .flag("--to-earliest", help: "Reset to the earliest offset."),
        .flag("--to-latest", help: "Reset to the latest offset."),
        .flag(
            "--to-current",
            help: "Reset to the committed offset, or to the latest offset if there is none."),
        .value(
            "--shift-by", label: "n",
            help: "Shift the committed offsets by n, which may be negative."),
    ]
    private static let scenarios = [
        "--to-offset", "--shift-by", "--to-datetime", "--by-duration", "--to-earliest",
        "--to-latest", "--to-current", "--from-file",
    ]

    private let scenario: Scenario
    private let scope: Scope
    private let executes: Bool
    private let groupOptions: [String]
    private let kind: Kind
    private let options: ParsedOptions
    private let console: Console

    /// Validates the options and reads the CSV file of `--from-file`, if any. Warns if neither
    /// `--execute` nor `--dry-run` is given.
    init(_ options: ParsedOptions, _ console: Console, _ kind: Kind = .consumers) throws {
        self.kind = kind
        try options.forbid("--execute", with: ["--dry-run"])
        if !options.has("--execute"), !options.has("--dry-run") {
            console.error(
                "WARN: No action will be performed as the --execute option is missing. Starting "
                    + "with Kafka 5.0, --reset-offsets requires either --dry-run or --execute; "
                    + "add --dry-run to scripts that rely on this default.")
        }
        guard let scenario = try Self.scenario(options) else {
            throw Failure.usage(
                "Option --reset-offsets requires exactly one of these: "
                    + Self.scenarios.joined(separator: ", "))
        }
        groupOptions = options.values("--group")
        self.scenario = scenario
        scope = try Self.scope(options, kind)
        executes = options.has("--execute")
        self.options = options
        self.console = console
    }

    /// Returns the reset strategy that the options select (`--to-earliest`, `--shift-by`, …), or
    /// `nil` unless exactly one is given.
    static func scenario(_ options: ParsedOptions) throws -> Scenario? {
        let given = scenarios.filter(options.has)
        guard given.count == 1, let name = given.first else { return nil }
        let text = options.value(name) ?? ""
        switch name {
        case "--to-offset": return .offset(try options.integer(name) ?? 0)
        case "--shift-by": return .shift(try options.integer(name) ?? 0)
        case "--to-datetime": return .time(try TimeArguments.dateTime(text))
        case "--by-duration": return .time(Clocks.wall - (try TimeArguments.duration(text)))
        case "--to-earliest": return .earliest
        case "--to-latest": return .latest
        case "--to-current": return .current
        default:
            let groups = options.values("--group")
            return .file(try OffsetPlanFile(try TextFile.read(text), text, groups: groups))
        }
    }

    private static func scope(
        _ options: ParsedOptions, _ kind: Kind
    ) throws(Failure) -> Scope {
        if options.has(kind.allTopics) { return .allTopics }
        if options.has(kind.topic) { return .topics(options.values(kind.topic)) }
        guard options.has("--from-file") else {
            throw .usage(
                "One of the reset scopes should be defined: \(kind.allTopics), \(kind.topic).")
        }
        return .file
    }

    /// Prints the groups' new offsets and, with `--execute`, commits them. Returns exit code 1 if a
    /// group was skipped because it is active or missing from the CSV file.
    func run(_ groups: [String], _ cluster: AdminSession) throws -> Int32 {
        let states = try kind.states(cluster, groups)
        var plan: [(group: String, offsets: [TopicPartition: Offset])] = []
        var code: Int32 = 0
        for group in groups {
            var offsets: [TopicPartition: Offset]?
            switch states[group] {
            case .success(let state)? where state != .empty && state != .dead:
                console.error(
                    "\nError: Assignments can only be reset if the group '\(group)' is inactive, "
                        + "but the current state is \(state.rawValue).")
            case .failure(let error)? where error.kafkaError != .groupIDNotFound: throw error
            default: offsets = try reset(group, cluster)
            }
            if offsets == nil { code = 1 }
            plan.append((group, offsets ?? [:]))
        }
        show(plan)
        return code
    }

    private func reset(
        _ group: String, _ cluster: AdminSession
    ) throws -> [TopicPartition: Offset]? {
        let planner = OffsetPlanner(cluster, group, console, kind)
        let partitions =
            switch scope {
            case .allTopics: try kind.partitions(cluster, group)
            case .topics(let topics): try TopicArguments.partitions(topics, cluster).get()
            case .file: [TopicPartition]()
            }
        try planner.check(partitions)
        guard let offsets = try planner.offsets(for: partitions, scenario) else { return nil }
        for text in try kind.warnings(cluster, group, offsets) { console.error("WARN \(text)") }
        if executes {
            _ = try kind.commit(cluster, group, offsets).unwrapped { "Partition \($0)" }
        }
        return offsets
    }

    private func show(_ plan: [(group: String, offsets: [TopicPartition: Offset])]) {
        let rows = plan.flatMap { group, offsets in
            offsets.sorted { $0.key < $1.key }.map { (group, $0.key, $0.value) }
        }
        if options.has("--json") {
            let documents = rows.map { group, partition, offset in
                JSONValue.members([
                    "group": .string(group), "topic": .string(partition.topic),
                    "partition": .integer(partition.partition),
                    "newOffset": .integer(offset.rawValue),
                ])
            }
            return console.print(JSONValue.array(documents).description)
        }
        if options.has("--export") {
            let lines = rows.map { group, partition, offset in
                let cells = [partition.topic, "\(partition.partition)", "\(offset)"]
                return CSVLine.text((groupOptions.count == 1 ? [] : [group]) + cells) + "\n"
            }
            return console.print(lines.joined())
        }
        let widths = [
            TextColumns.width(plan.map(\.group), atLeast: 15),
            TextColumns.width(rows.map(\.1.topic), atLeast: 15), 10, 0,
        ]
        if !plan.isEmpty {
            let header = ["GROUP", "TOPIC", "PARTITION", "NEW-OFFSET"]
            console.write("\n" + TextColumns.row(header, widths))
        }
        for (group, partition, offset) in rows {
            let cells = [group, partition.topic, "\(partition.partition)", "\(offset)"]
            console.write("\n" + TextColumns.row(cells, widths))
        }
        console.print()
    }
}

import KafkaText
import MartletClient
import NodeStatus
import ToolSupport

/// The actions of `share-groups` that Kafka's tool lacks: skip, retry and redrive.
enum QueueCommand {
    case record(RecordCommand, TopicPartition, offset: Int64)
    case redrive(executes: Bool)

    static let options: [OptionSpec] = [
        .value(
            "--skip-record", label: "topic:partition:offset",
            help: "Finish one record without delivering it again or writing a dead letter."),
        .value(
            "--retry-record", label: "topic:partition:offset",
            help: "End the retry backoff or the header delay of one record."),
        .flag(
            "--redrive",
            help: "Produce the originals of the group's dead letters to their partitions again, "
                + "except those already redriven. Requires --execute or --dry-run."),
    ]
    static let actions = options.map(\.name)
    static let omitMissing = OptionSpec.flag(
        "--omit-missing",
        help: "With --redrive, omit a dead letter whose record cannot be found instead of "
            + "stopping at it.")

    /// Parses one of `actions`, and rejects the options that it would ignore.
    init(_ action: String, _ options: ParsedOptions) throws(Failure) {
        let modes = ["--execute", "--dry-run"]
        let others = OffsetReset.options.map(\.name).filter { !modes.contains($0) }
        try options.forbid(action, with: others)
        guard action != "--redrive" else {
            let mode = try options.exactlyOne(of: modes, "Option \(action)")
            self = .redrive(executes: mode == "--execute")
            return
        }
        try options.forbid(action, with: ["--dry-run", "--json"])
        let text = try options.required(action)
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 3, let partition = Int32(parts[1]), let offset = Int64(parts[2]) else {
            throw .usage("Option \(action) expects topic:partition:offset, got '\(text)'.")
        }
        self = .record(
            action == "--skip-record" ? .skip : .retry,
            TopicPartition(topic: String(parts[0]), partition: partition), offset: offset)
    }

    /// Runs the command. Returns exit code 1 if a dead letter cannot be redriven.
    func run(_ options: ParsedOptions, _ cluster: AdminSession, _ console: Console) throws -> Int32
    {
        let group = try options.required("--group")
        switch self {
        case .record(let command, let id, let offset):
            try cluster.call {
                try await $0.perform(command, group: group, partition: id, offset: offset)
            }
            console.print(
                "Offset \(offset) of \(id) \(command == .skip ? "was skipped" : "is due now").")
            return 0
        case .redrive(let executes):
            let omits = options.has("--omit-missing")
            let outcome = try cluster.call {
                try await DeadLetterRedrive.run(
                    group: group, $0, executes: executes, omitsMissing: omits)
            }
            for warning in outcome.warnings { console.error("WARN \(warning)") }
            let json = JSONValue.members([
                "redriven": .integer(outcome.redriven), "omitted": .integer(outcome.omitted),
                "withoutHeaders": .integer(outcome.withoutHeaders),
                "blockedPartitions": .integer(outcome.blocked.count),
            ])
            let letters = Formatting.count(outcome.redriven, "dead letter")
            let text = "\(executes ? "Redrove" : "Would redrive") \(letters)."
            console.print(options.has("--json") ? json.description : text)
            return outcome.omitted == 0 && outcome.blocked.isEmpty ? 0 : 1
        }
    }
}

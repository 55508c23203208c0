import BrokerCore
import StorageCommand
import TieredStorage
import ToolSupport

/// `martlet remote-storage`.
enum RemoteStorageTool: Tool {
    static let name = "remote-storage"
    static let summary = "Inspect and verify a remote store, or restore a cluster from it."
    static let options: [OptionSpec] = []

    private static let node: [OptionSpec] = [
        .value(
            "--config", "-c", label: "file",
            help: "The node's server.properties, which names the store. Without a file, the "
                + "defaults of martlet server apply."),
        .value(
            "--override", label: "key=value",
            help: "A config that overrides the file. May be repeated.", isRepeatable: true),
    ]
    private static let topic = OptionSpec.value(
        "--topic", label: "topic", help: "Only this topic.")
    private static let restore: [OptionSpec] = [
        .flag("--dry-run", help: "Print the plan and check its objects, but change nothing."),
        .value(
            "--brokers", label: "id,...",
            help: "The brokers of the restored cluster. The default is those of the lost "
                + "cluster."),
        .value(
            "--cluster-id", "-t", label: "id",
            help: "The ID of the restored cluster. The default is a new one, so that no node of "
                + "the lost cluster can join."),
        .value(
            "--exclude-topic", label: "topic",
            help: "A topic that is not restored; its objects stay in the store. May be repeated.",
            isRepeatable: true),
        .value(
            ExpiredRecords.option, label: "keep|delete",
            help: "Required if a topic's retention would delete restored records at once: keep "
                + "makes its retention unlimited."),
        .value(
            RestoreLimit.option, label: "point|consistent|uploaded",
            help: "Where partitions end: at the recovery point; also later where that keeps the "
                + "cluster consistent (the default); or at the last upload, which can skip work."),
        .value(
            IncompleteSegments.option, label: "truncate|keep",
            help: "Required if objects are missing, short or archived: truncate ends a partition "
                + "before them, and keep ends it at its last complete segment."
        ).abbreviated(to: "--inc"),
        .flag(
            "--new-plan",
            help: "Replace the store's cluster even if an earlier restore is incomplete or a "
                + "node accepts connections. All nodes must then be restored."),
    ]
    /// The options that have the same meaning in `storage format`.
    private static let formatting = StorageTool.verbs.flatMap(\.options).filter {
        ["--standalone", "--initial-controllers", "--no-initial-controllers", "--add-scram"]
            .contains($0.name)
    }

    static let verbs = [
        BackupCommand.verb,
        Verb(
            name: "describe", summary: "Print the store's owner, backup and partitions.",
            options: node + [topic]),
        Verb(
            name: "verify",
            summary: "Compare the objects with the catalogs. Exits with 1 if an object is missing "
                + "or damaged, and with 2 if there are only orphans or unchecked objects.",
            options: node + [
                topic, .flag("--deep", help: "Also download every segment and check its CRCs."),
            ]),
        Verb(
            name: "restore",
            summary: "Rebuild a node of a lost cluster, instead of formatting its directories.",
            options: node + restore + formatting),
        Verb(
            name: TopicRestoreCommand.verb,
            summary: "Restore one stored or deleted topic into the running cluster.",
            options: node + TopicRestoreCommand.options),
        Verb(
            name: "claim",
            summary: "Make an empty store the store of this node's cluster, after the previous "
                + "one was lost; or undo a restore whose cluster has not started.",
            options: node + [
                .flag(
                    StoreClaim.rollbackOption,
                    help: "Take a store that is ahead of this cluster's disks, and set its newer "
                        + "records aside. Any other cluster that uses the store loses it.")
            ]),
    ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let verb = invocation.verb
        let options = invocation.options
        if verb == BackupCommand.verb.name {
            try BackupCommand.run(options, console)
            return 0
        }
        let restores = verb == "restore" || verb == TopicRestoreCommand.verb
        let writes = verb == "claim" || restores && !options.has("--dry-run")
        let store = try NodeStore(options, isReadOnly: !writes, console)
        switch verb {
        case "describe": try StoreReports.describe(store, topic: options.value("--topic"), console)
        case "verify": return try StoreReports.verify(store, options, console)
        case TopicRestoreCommand.verb: try TopicRestoreCommand.run(store, options, console)
        case "claim": try StoreClaim.run(store, options, console)
        default: try RestoreCommand(store, options, console).run()
        }
        return 0
    }
}

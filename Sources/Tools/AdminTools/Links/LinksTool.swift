import KafkaConfig
import NodeStatus
import ToolSupport

extension ToolGroup {
    /// The tool for links between clusters.
    package static let links = ToolGroup("Replicate between clusters", [LinksTool.self])
}

/// `martlet link`. The brokers do the work (ADR 66), so the tool may be killed at any time.
enum LinksTool: Tool {
    static let name = "link"
    static let summary = "Copy topics from another cluster at the same offsets, and switch over."
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .value("--name", label: "link", help: "The link's name."),
            .value(
                "--timeout-ms", label: "ms",
                help: "How long to wait for the result. The brokers continue afterwards.",
                default: "300000"),
            .flag("--json", help: "Print the result as JSON."),
        ]
    static let verbs = [
        Verb(
            name: "create", summary: "Check the source, and start copying its topics.",
            options: creation),
        Verb(name: "list", summary: "Show the state and lag of all links."),
        Verb(
            name: "describe",
            summary: "Show a link's lag, problems and verdict. Exits with 1 if it is stopped or "
                + "failing, or if the source has records that a promotion has left behind.",
            options: [topics, .flag("--partitions", help: "Show each partition.")]),
        Verb(
            name: "verify",
            summary: "Compare the records, groups, configs, schemas and ACLs of both clusters. "
                + "Exits with 1 if they differ, or if something could not be compared.",
            options: [topics] + LinkVerification.options),
        Verb(
            name: "alter", summary: "Change a link's settings.",
            options: settings + [
                .value(
                    "--delete-config", label: "key", help: "A setting to reset to its default.",
                    isRepeatable: true)
            ]),
        Verb(name: "pause", summary: "Stop all requests to the source."),
        Verb(name: "resume", summary: "Continue a paused link."),
        Verb(
            name: "promote",
            summary: "Wait until the source stops changing and everything is copied, then make "
                + "the topics writable. Fails if something does not carry over.",
            options: [
                topics, dryRun,
                .value(
                    "--accept", label: "item",
                    help: "Promote without this item: topic:NAME, group:ID or acls.",
                    isRepeatable: true),
            ]),
        Verb(name: "cancel", summary: "Cancel a promotion that is waiting.", options: [topics]),
        Verb(
            name: "failover",
            summary: "Make the topics writable now, and report the records that may be lost.",
            options: [topics, dryRun]),
        Verb(
            name: "reverse",
            summary: "Make a former source follow the promoted cluster, and set aside the records "
                + "that only it has. Run it against the former source.",
            options: creation),
        Verb(
            name: "truncate",
            summary: "Continue stopped partitions, and set aside the records that prevent it.",
            options: [topics]),
        Verb(
            name: "recopy",
            summary: "Set aside all records of failing topics, and copy them again.",
            options: [topics, .flag("--force", help: "Also recopy topics that have no problem.")]),
        Verb(
            name: "delete",
            summary: "Check the source once more, and delete a link whose topics are promoted or "
                + "deleted.",
            options: [
                .flag("--force", help: "Delete it although the source has uncopied records.")
            ]),
    ]

    private static let topics = OptionSpec.value(
        "--topics", label: "regex", help: "The topics, by their whole names. A comma means or.")
    private static let dryRun = OptionSpec.flag(
        "--dry-run", help: "Change nothing, and list what would not carry over.")
    private static let settings: [OptionSpec] = [
        .value(
            "--source-bootstrap-server", label: "host:port[,host:port]",
            help: "The brokers of the cluster to copy from."),
        topics,
        .value(
            "--config-file", label: "file",
            help: "A properties file with the link's settings, such as security.protocol."),
        .value(
            "--config", label: "key=value", help: "A setting, which overrides the file.",
            isRepeatable: true),
    ]
    private static let creation =
        settings + [
            dryRun,
            .flag("--force", help: "Store the link without checking the source or waiting for it."),
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let session = try LinkSession(invocation, console)
        defer { session.cluster.close() }
        switch invocation.verb {
        case "list": try session.list()
        case "verify": return try LinkVerification.run(session)
        case "describe": return try session.describe()
        case "create", "reverse": try session.create(isReverse: invocation.verb == "reverse")
        case "alter": try session.alter()
        case "pause", "resume": try session.setPaused(invocation.verb == "pause")
        case "promote":
            var promotion = try LinkPromotion(session)
            try promotion.run()
        case "cancel": try session.cancel()
        case "failover": try session.failOver()
        case "truncate": try session.align(.truncate)
        case "recopy": try session.align(.recopy)
        default: try session.delete()
        }
        return 0
    }
}

extension ParsedOptions {
    /// Returns the link's settings that the command line sets.
    func linkSettings() throws(Failure) -> [String: String] {
        var found: [String: String] = [:]
        if let file = value("--config-file") { found = try ClientOptions.properties(file) }
        guard values("--config").allSatisfy({ $0.contains("=") }) else {
            throw .usage("Each --config must have the form key=value.")
        }
        found.merge(ClientOptions.pairs(values("--config"))) { $1 }
        if let servers = value("--source-bootstrap-server") { found["bootstrap.servers"] = servers }
        if let topics = value("--topics") { found["topics"] = TopicPattern.alternatives(topics) }
        return found
    }
}

extension LinkSettings {
    /// Validates settings before they are sent, so that a plaintext secret never leaves this host.
    static func check(_ name: String, _ values: [String: String]) throws(Failure) {
        do throws(ConfigError) { _ = try LinkSettings(name: name, values: values) } catch {
            throw Failure("Link \(name): \(error)")
        }
    }
}

import KafkaConfig
import MartletClient
import ToolSupport

extension ToolGroup {
    /// The tool for topics that are written as tables.
    package static let tables = ToolGroup("Query topics with SQL", [TablesTool.self])
}

/// `martlet tables`. Only `verify` needs access to the catalog and the warehouse; the other actions
/// read the writers' reports, and instruct them through a topic config (ADR 88).
enum TablesTool: Tool {
    static let name = "tables"
    static let summary = "Show, verify and repair the topics' Iceberg tables, or copy a database."
    static let requiresVerb = false
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .flag("--list", help: "Show a line for each table."),
            .flag(
                "--describe",
                help: "Show each table's last error and offsets. Exits with 1 if a table is "
                    + "stopped, failing, silent or in doubt, or its connector does not run."),
            .value("--topic", label: "topic", help: "The topic of the table."),
            .flag("--json", help: "Print the result of --list, --describe or verify as JSON."),
        ]
    static let verbs = [
        Verb(
            name: "capture",
            summary: "Create a connector that keeps the tables of a database as Iceberg tables.",
            options: DatabaseCapture.options),
        Verb(
            name: "verify",
            summary: "Compare a table with its topic or its database. Exits with 1 if they differ, "
                + "and with 3 if some rows could not be compared.",
            options: TableVerification.options + ConnectorLookup.options),
        Verb(
            name: "rebuild",
            summary: "Fill a new table beside the old one, and swap them in one commit.",
            options: TableRepair.rebuildOptions + ConnectorLookup.options + [timeout]),
        Verb(
            name: "replay",
            summary: "Write the bad records that now become rows. Exits with 1 if some remain.",
            options: [timeout]),
        Verb(
            name: "resume",
            summary: "Accept the reason for a stop, and continue with the same rows.",
            options: [timeout]),
    ]

    private static let timeout = OptionSpec.value(
        "--timeout-ms", label: "ms",
        help: "How long to wait for the result. The writer continues afterwards.",
        default: "3600000")

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        if invocation.verb.isEmpty { return try TableListing.run(options, console) }
        if options.has("--list") || options.has("--describe") {
            throw Failure.usage("\(invocation.verb) cannot be combined with --list or --describe.")
        }
        let cluster = try AdminSession(options, id: name)
        defer { cluster.close() }
        if invocation.verb == "capture" {
            return try DatabaseCapture.run(options, cluster, console)
        }
        let table = try cluster.table(of: options.required("--topic"))
        if invocation.verb == "verify" {
            return try TableVerification(table, options, cluster).run(console)
        }
        let repair = TableRepair(table: table, options: options, cluster: cluster, console: console)
        return switch invocation.verb {
        case "rebuild": try repair.rebuild()
        case "replay": try repair.replay()
        default: try repair.resume()
        }
    }
}

extension AdminSession {
    /// The way to make a topic a table.
    static let tableRemedy = "Set the topic config martlet.table.mode to append, upsert or cdc."

    /// Returns a topic's configs.
    func configs(of topic: String) throws -> [String: String] {
        let resource = ConfigResource.topic(topic)
        let entries = try call { try await $0.describeConfigs([resource]) }
            .unwrapped { "Topic \($0.name)" }[resource]
        return (entries ?? []).reduce(into: [:]) { $0[$1.name] = $1.value }
    }

    /// Returns a topic's table.
    ///
    /// - Throws: `Failure` if the topic has none.
    func table(of topic: String) throws -> TableOverview {
        guard let table = try call({ try await $0.tables(of: [topic]) }).first else {
            throw Failure(
                "Topic '\(topic)' is not a table, does not exist, or needs the DESCRIBE_CONFIGS "
                    + "permission.", remedy: Self.tableRemedy)
        }
        return table
    }
}

extension TableOverview {
    /// Whether the table has the records up to the ends that another overview has found.
    func hasReached(_ earlier: TableOverview) -> Bool {
        zip(partitions, earlier.partitions).allSatisfy { $0.offset ?? -1 >= $1.endOffset ?? .max }
    }
}

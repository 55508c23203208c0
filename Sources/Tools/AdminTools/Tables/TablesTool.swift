import BlockingAdmin
import KafkaText
import NodeStatus
import ToolSupport

extension ToolGroup {
    /// The tool for topics that are written as tables.
    package static let tables = ToolGroup("Query topics with SQL", [TablesTool.self])
}

/// `martlet tables`. It reads the writers' reports, and needs no access to the catalog (ADR 68).
enum TablesTool: Tool {
    static let name = "tables"
    static let summary = "Show the state and lag of the topics' Iceberg tables."
    static let options: [OptionSpec] =
        ClientOptions.specs + [
            .flag("--list", help: "Show a line for each table."),
            .flag(
                "--describe",
                help: "Show each table's last error and offsets. Exits with 1 if a table is "
                    + "stopped, failing or silent."),
            .value("--topic", label: "topic", help: "Show only this topic's table."),
            .flag("--json", help: "Print the result as JSON."),
        ]

    static func run(_ invocation: Invocation, _ console: Console) throws -> Int32 {
        let options = invocation.options
        let isList = try options.exactlyOne(of: ["--list", "--describe"], "action") == "--list"
        let topic = options.value("--topic")
        let cluster = try AdminSession(options, id: name)
        defer { cluster.close() }
        let tables = try cluster.call { try await $0.tables(of: topic.map { [$0] }) }
        let remedy = "Set the topic config martlet.table.mode to append, upsert or cdc."
        if let topic, tables.isEmpty {
            throw Failure(
                "Topic '\(topic)' is not a table, does not exist, or needs the DESCRIBE_CONFIGS "
                    + "permission.", remedy: remedy)
        }
        if options.has("--json") {
            console.print("\(JSONValue.array(tables.map { $0.json(withPartitions: !isList) }))")
        } else if tables.isEmpty {
            console.print("No topic is a table. \(remedy)")
        } else {
            console.print(isList ? list(tables) : tables.map(description).joined(separator: "\n\n"))
        }
        return isList || tables.allSatisfy { [.starting, .running].contains($0.state) } ? 0 : 1
    }

    private static func list(_ tables: [TableOverview]) -> String {
        let rows = tables.map { table -> [String] in
            [
                table.topic, table.table, table.mode, table.state.rawValue,
                text(table.status?.node), text(table.lagRecords), age(table.status?.lastCommitMs),
                text(table.status?.badRecords),
            ]
        }
        let head = ["TOPIC", "TABLE", "MODE", "STATE", "NODE", "LAG", "LAST-COMMIT", "BAD-RECORDS"]
        return TextColumns.table(head, rows).trimmed
    }

    private static func description(_ table: TableOverview) -> String {
        var lines = ["Table \(table.table) of topic \(table.topic) is \(table.state.rawValue)."]
        let status = table.status
        let facts: KeyValuePairs<String, String?> = [
            "Mode": table.mode, "Node": text(status?.node), "Lag": text(table.lagRecords),
            "Last commit": age(status?.lastCommitMs), "Last report": age(status?.reportedMs),
            "Bad records": text(status?.badRecords),
            "Last error": status?.lastError.map { "\(age(status?.lastErrorMs)): \($0)" },
        ]
        lines += facts.compactMap { name, value in value.map { "  \(name): \($0)" } }
        if status == nil || table.state == .silent {
            lines.append("No writer has reported lately. \(TableOverview.silenceRemedy).")
        }
        let rows = table.partitions.enumerated().map { index, partition -> [String] in
            ["\(index)", text(partition.offset), text(partition.endOffset), text(partition.lag)]
        }
        let offsets = TextColumns.table(["PARTITION", "TABLE-OFFSET", "END-OFFSET", "LAG"], rows)
        return (lines + ["", offsets.trimmed]).joined(separator: "\n")
    }

    private static func text(_ number: (some BinaryInteger)?) -> String {
        number.map { "\($0)" } ?? "-"
    }

    private static func age(_ ms: Int64?) -> String {
        ms.map { Formatting.duration(max(0, Clocks.wall - $0)) + " ago" } ?? "-"
    }
}

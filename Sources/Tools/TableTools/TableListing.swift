import BlockingAdmin
import KafkaText
import NodeStatus
import ToolSupport

/// `martlet tables --list` and `--describe`, which show the writers' reports.
enum TableListing {
    static func run(_ options: ParsedOptions, _ console: Console) throws -> Int32 {
        let isList = try options.exactlyOne(of: ["--list", "--describe"], "action") == "--list"
        let cluster = try AdminSession(options, id: TablesTool.name)
        defer { cluster.close() }
        let tables =
            try options.value("--topic").map { [try cluster.table(of: $0)] }
            ?? cluster.call { try await $0.tables() }
        if options.has("--json") {
            console.print("\(JSONValue.array(tables.map { $0.json(withPartitions: !isList) }))")
        } else if tables.isEmpty {
            console.print(
                "No topic is a table. After martlet tables capture, the tables appear within a few "
                    + "seconds. For other topics: \(AdminSession.tableRemedy)")
        } else {
            console.print(isList ? list(tables) : tables.map(description).joined(separator: "\n\n"))
        }
        let uncertain = tables.count { $0.status?.caveats.isEmpty == false }
        if isList, uncertain > 0, !options.has("--json") {
            console.error(
                "Tables that can differ from their databases: \(uncertain). See --describe.")
        }
        let doubtful = tables.count { $0.status?.doubt != nil }
        if isList, doubtful > 0, !options.has("--json") {
            console.error("Tables whose rows are in doubt: \(doubtful). See --describe.")
        }
        let hasIdleConnector = reportConnectors(of: tables, cluster, console)
        let healthy: [TableStatus.State] = [.starting, .running, .rebuilding]
        let isWritten = !hasIdleConnector && tables.allSatisfy { healthy.contains($0.state) }
        return isList || isWritten && doubtful == 0 ? 0 : 1
    }

    /// Names the tables' connectors that are not known to run. Returns whether one is idle or
    /// retrying.
    private static func reportConnectors(
        of tables: [TableOverview], _ cluster: AdminSession, _ console: Console
    ) -> Bool {
        let names = Set(tables.compactMap { $0.status?.connector }).sorted()
        guard !names.isEmpty else { return false }
        let states: [ConnectorState]
        do { states = try ConnectorLookup(cluster).states(of: names) } catch {
            let cause = (error as? Failure)?.message ?? "\(error)"
            states = names.map { _ in .unknown(reason: "cannot find the workers: \(cause)") }
        }
        var hasIdle = false
        for (name, state) in zip(names, states) {
            switch state {
            case .running: break
            case .idle(let reason):
                hasIdle = true
                console.error("Tables get no changes. \(reason)")
            case .retrying(let reason):
                hasIdle = true
                console.error("Tables may get no changes. \(reason)")
            case .unknown(let reason):
                console.error("The state of the connector \(name) was not checked: \(reason)")
            }
        }
        return hasIdle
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
            "Rows with overflow": status?.overflowField.map {
                "\(status?.overflowRows ?? 0) written, most recently for the field \($0)"
            },
            "Connector": status?.connector, "Rows in doubt": status?.doubt,
            "Last error": status?.lastError.map { "\(age(status?.lastErrorMs)): \($0)" },
        ]
        lines += facts.compactMap { name, value in value.map { "  \(name): \($0)" } }
        lines += (status?.caveats ?? []).map { "  Can differ from its database: \($0)" }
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

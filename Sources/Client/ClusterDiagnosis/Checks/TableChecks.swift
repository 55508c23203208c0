import BlockingAdmin
import KafkaWire
import NodeStatus

/// Checks of the topics' tables.
extension ClusterSnapshot {
    /// The lag beyond the commit interval from which a table is reported, in ms, as in the alert
    /// `KafkaTableLagging`.
    static let maxTableLagMs: Int64 = 900_000

    /// The default of `martlet.table.retention.wait.ms`.
    private static let defaultTableWaitMs: Int64 = 7 * 86_400_000

    /// Returns a finding for each table that reports an error in this state.
    func tables(thatAre state: TableStatus.State) -> [Finding] {
        tables.filter { $0.state == state }.map { table in
            finding(
                table, cause: "it is \(state.rawValue): \(table.status?.lastError ?? "")",
                remedy: state == .stopped
                    ? nil
                    : "check the catalog, the warehouse, the schema registry and the log of broker "
                        + "\(table.status?.node ?? -1)")
        }
    }

    /// Returns a finding for each table without a recent report.
    func silentTables() -> [Finding] {
        tables.filter { $0.state == .silent || $0.status == nil }.map { table in
            let age = table.status.map { Formatting.duration(abs(now.time - $0.reportedMs)) }
            return finding(
                table, cause: "no writer has reported on it" + (age.map { " for \($0)" } ?? ""),
                remedy: TableOverview.silenceRemedy)
        }
    }

    /// Returns a finding for each table whose error table has rows.
    func tablesWithBadRecords() -> [Finding] {
        tables.compactMap { table in
            guard let count = table.status?.badRecords, count > 0 else { return nil }
            return Finding(
                subject: "table \(table.table)",
                cause: "its error table has \(Formatting.count(count, "record")) of topic "
                    + "\(table.topic) that could not become rows",
                command: describing(table))
        }
    }

    /// Returns a finding for each table whose rows may differ from its records.
    func doubtfulTables() -> [Finding] {
        tables.compactMap { table in
            table.status?.doubt.map {
                Finding(subject: "table \(table.table)", cause: $0, command: describing(table))
            }
        }
    }

    /// Returns a finding for each running table whose next commit is overdue.
    func laggingTables() -> [Finding] {
        tables.compactMap { table in
            guard table.state == .running, let status = table.status,
                let since = status.behindSinceMs
            else { return nil }
            let age = status.reportedMs - since
            let interval = topics[table.topic]?.commitIntervalMs ?? 0
            guard age.saturatingDifference(interval) >= Self.maxTableLagMs else { return nil }
            return Finding(
                subject: "table \(table.table)",
                cause: "it is \(Formatting.duration(age)) and "
                    + Formatting.count(status.lagRecords, "record")
                    + " behind topic \(table.topic)",
                command: describing(table))
        }
    }

    /// Returns a finding for each connector that tables name, and that sends no changes.
    func tablesWithoutConnectors() -> [Finding] {
        // Unless a worker has responded, a gap reports that the connectors are unknown.
        guard !connect.runs.isEmpty || !connect.metrics.isEmpty else { return [] }
        let names = Dictionary(grouping: tables) { $0.status?.connector ?? "" }
        return names.sorted { $0.key < $1.key }.compactMap { name, tables in
            let runs = connect.runs.filter { $0.connector == name }
            let idle = runs.first(where: \.isIdle)
            guard !name.isEmpty, runs.isEmpty || idle != nil else { return nil }
            return Finding(
                subject: "connector \(name)",
                cause: (idle.map { "it is \($0.state)" } ?? "no worker that has responded has it")
                    + ", and it is the source of \(Formatting.list(tables.map(\.table)))")
        }
    }

    private func describing(_ table: TableOverview) -> String {
        "martlet tables --describe --topic \(table.topic) \(connection)"
    }

    private func finding(_ table: TableOverview, cause: String, remedy: String?) -> Finding {
        Finding(
            subject: "table \(table.table)", cause: cause,
            effect: "queries miss the new records of topic \(table.topic)", remedy: remedy,
            command: describing(table))
    }

    /// Returns a finding for each table whose next records only retention's wait still protects.
    func tablesLosingRecords() -> [Finding] {
        guard let group = now.groups.first(where: \.isOfTables) else { return [] }
        let earlier = before?.groups.first(where: \.isOfTables)
        let endangered = Dictionary(
            grouping: group.committed.keys.filter { isEndangered($0, group, earlier) }, by: \.topic)
        return tables.compactMap { table in
            guard let partitions = endangered[table.topic]?.sorted() else { return nil }
            let waitMs = topics[table.topic]?.tableWaitMs ?? Self.defaultTableWaitMs
            // A table that is being written has the whole wait to catch up.
            let behindMs = table.status?.behindSinceMs.map { now.time - $0 } ?? .max
            guard table.state != .running || behindMs >= waitMs / 2 else { return nil }
            return Finding(
                subject: "table \(table.table)",
                cause: "records that are not in the table are near or past their retention, in "
                    + Formatting.list(partitions) + ", and retention waits for them for "
                    + (waitMs > 0 ? "at most \(Formatting.duration(waitMs))" : "no time"),
                command: alter("topics", table.topic, longerRetention(table.topic)))
        }
    }
}

extension ClusterSnapshot.Group {
    /// Whether the group's offsets are the reports of table writers, and not those of consumers.
    var isOfTables: Bool { id == TableStatus.group }
}

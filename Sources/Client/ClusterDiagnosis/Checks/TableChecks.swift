import BlockingAdmin
import NodeStatus

/// Checks of the topics' tables.
extension ClusterSnapshot {
    /// Returns a finding for each table that reports an error in this state.
    func tables(thatAre state: TableStatus.State) -> [Finding] {
        tables.filter { $0.state == state }.map { table in
            finding(
                table, cause: "it is \(state.rawValue): \(table.status?.lastError ?? "")",
                remedy: state == .stopped
                    ? "correct the cause; the table then resumes by itself"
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

    private func finding(_ table: TableOverview, cause: String, remedy: String) -> Finding {
        Finding(
            subject: "table \(table.table)", cause: cause,
            effect: "queries miss the new records of topic \(table.topic)", remedy: remedy,
            command: "martlet tables --describe --topic \(table.topic) \(connection)")
    }

    /// Returns a finding for each table whose next records retention will soon delete.
    func tablesLosingRecords() -> [Finding] {
        guard let group = now.groups.first(where: \.isOfTables) else { return [] }
        let earlier = before?.groups.first(where: \.isOfTables)
        let endangered = Dictionary(
            grouping: group.committed.keys.filter { isEndangered($0, group, earlier) }, by: \.topic)
        return tables.compactMap { table in
            guard let partitions = endangered[table.topic]?.sorted() else { return nil }
            return Finding(
                subject: "table \(table.table)",
                cause: "retention will soon delete records that are not in the table, in "
                    + Formatting.list(partitions),
                effect: "the table will stop, because it cannot be complete",
                remedy: "extend the retention until the table has caught up",
                command: alter("topics", table.topic, longerRetention(table.topic)))
        }
    }
}

extension ClusterSnapshot.Group {
    /// Whether the group's offsets are the reports of table writers, and not those of consumers.
    var isOfTables: Bool { id == TableStatus.group }
}

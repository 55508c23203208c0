import KafkaText
import NodeStatus

/// One topic's table as a client sees it: its configs, its writer's report and the topic's end.
package struct TableOverview: Sendable {
    /// The progress in one partition. An unknown offset is `nil`.
    package struct Partition: Sendable {
        /// The first offset that is not in the table.
        package var offset: Int64?
        /// The last stable offset.
        package var endOffset: Int64?

        package init(offset: Int64?, endOffset: Int64?) {
            self.offset = offset
            self.endOffset = endOffset
        }

        /// Any client of the group can commit an offset, also a negative one.
        package var lag: Int64? {
            offset.flatMap { start in endOffset.map { max(0, max(0, $0) - max(0, start)) } }
        }
    }

    package let topic: String
    /// The table's name with its namespace.
    package let table: String
    /// `martlet.table.mode`
    package let mode: String
    /// The latest report on this table; `nil` if there is none.
    package let status: TableStatus?
    package let state: TableStatus.State
    /// By partition index.
    package var partitions: [Partition] = []

    /// - Parameters:
    ///   - status: the topic's report, which is ignored if it is about another table.
    ///   - now: the time in ms since 1970.
    package init(topic: String, table: String, mode: String, status: TableStatus?, now: Int64) {
        self.topic = topic
        self.table = table
        self.mode = mode
        self.status = status?.table == table ? status : nil
        // A report from the future would hide the end of its writer.
        let isOld = status.map { abs(now - $0.reportedMs) > TableStatus.silenceMs } ?? false
        state = isOld ? .silent : self.status?.state ?? .starting
    }

    /// The number of offsets that are not in the table; `nil` if a partition's are unknown.
    package var lagRecords: Int64? {
        let lags = partitions.compactMap(\.lag)
        return lags.isEmpty || lags.count < partitions.count
            ? nil : lags.reduce(0) { $0.saturatingSum($1) }
    }

    /// How to find out why a table has no recent report.
    package static let silenceRemedy =
        "Check that a broker with martlet.table.warehouse is running, that its clock is right, "
        + "and its log for 'the table writer'. The writer's user needs READ on the topic and on "
        + "the group \(TableStatus.group)"

    /// Returns the JSON of `martlet tables --json` and of the console. Unknown values are `null`.
    package func json(withPartitions: Bool) -> JSONValue {
        func number(_ value: Int64?) -> JSONValue { value.map { .integer($0) } ?? .null }
        let rows = partitions.enumerated().map { index, partition -> JSONValue in
            [
                "partition": .integer(index), "offset": number(partition.offset),
                "endOffset": number(partition.endOffset),
            ]
        }
        return .members([
            "topic": .string(topic), "table": .string(table), "mode": .string(mode),
            "state": .string(state.rawValue), "node": number(status.map { Int64($0.node) }),
            "lagRecords": number(lagRecords), "lastCommitMs": number(status?.lastCommitMs),
            "reportedMs": number(status?.reportedMs), "badRecords": number(status?.badRecords),
            "lastError": .stringOrNull(status?.lastError),
            "lastErrorMs": number(status?.lastErrorMs),
            "overflowRows": number(status?.overflowRows),
            "connector": .stringOrNull(status?.connector),
            "caveats": .array((status?.caveats ?? []).map { .string($0) }),
            "doubt": .stringOrNull(status?.doubt),
            "partitions": withPartitions ? .array(rows) : nil,
        ])
    }
}

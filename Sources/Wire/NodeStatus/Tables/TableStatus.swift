import KafkaConfig
import KafkaText

/// A writer's report on one table (ADR 68). It is stored as the metadata of partition 0 in the
/// offsets of `group`, and is never a source of positions.
package struct TableStatus: Equatable, Sendable {
    /// The condition of a table.
    package enum State: String, CaseIterable, Sendable {
        /// No writer has opened the table yet.
        case starting
        case running
        /// A successor is being filled, and readers see the table as it was.
        case rebuilding
        /// An operation has failed, and is retried.
        case failing
        /// The table needs an operator.
        case stopped
        /// No writer has reported for `silenceMs`. Only readers of a report assign this state.
        case silent
    }

    /// The consumer group whose offsets are those of the tables.
    package static let group = TableConfigs.group
    /// The maximum length of `json` in bytes, which is the default of `offset.metadata.max.bytes`.
    package static let maxBytes = 4096
    /// The time between two reports on a table that does not change, in ms.
    package static let intervalMs: Int64 = 30_000
    /// The age of a report above which its table is silent, in ms.
    package static let silenceMs: Int64 = 120_000
    /// The version of the format. Members may be added without changing it.
    private static let version = 1

    /// The table's name with its namespace.
    package var table: String
    package var state = State.starting
    /// The ID of the writer's node.
    package var node: Int32
    /// The time of the report. Like the other times, it is in ms since 1970 on the node's clock.
    package var reportedMs: Int64 = 0
    package var lastCommitMs: Int64?
    /// The latest error, which remains after the table has recovered.
    package var lastError: String?
    package var lastErrorMs: Int64?
    /// The number of offsets that are readable in the topic, but not committed to the table.
    package var lagRecords: Int64 = 0
    /// When the writer noticed the oldest of these offsets.
    package var behindSinceMs: Int64?
    /// Counts since the writer's process started, or since the table was assigned to it.
    package var records: Int64 = 0, commits: Int64 = 0, errors: Int64 = 0
    /// The rows of the error table.
    package var badRecords: Int64 = 0
    /// The rows that were written with a value in `_kafka_overflow`, and the last one's field.
    package var overflowRows: Int64 = 0
    package var overflowField: String?
    /// The connector that copies a `cdc` table, and the ways in which the table can differ.
    package var connector: String?
    package var caveats: [String] = []
    /// Why the rows may differ from the records, with the remedy.
    package var doubt: String?
    /// The location of the built-in catalog's warehouse; nil for an external catalog.
    package var warehouse: String?
    /// The last request that has ended.
    package var request: Request?

    /// The end of a `TableRequest`.
    package struct Request: Equatable, Sendable {
        package let id: Int64
        package let isRefused: Bool
        /// What the writer has done, or why it could not.
        package let result: String

        package init(id: Int64, isRefused: Bool, result: String) {
            self.id = id
            self.isRefused = isRefused
            self.result = result
        }
    }

    package init(table: String, node: Int32) {
        self.table = table
        self.node = node
    }

    /// Returns nil unless the string is a report of a known version, of at most `maxBytes`.
    package init?(json: String) {
        guard json.utf8.count <= Self.maxBytes, let value = try? JSONValue(parsing: json),
            value["version"]?.integer == Self.version, let table = value["table"]?.string,
            let state = value["state"]?.string.flatMap(State.init),
            let node = value["node"]?.integer.flatMap({ Int32(exactly: $0) })
        else { return nil }
        func number(_ name: String) -> Int64? { value[name]?.int64.flatMap { $0 < 0 ? nil : $0 } }
        self.table = table
        self.state = state
        self.node = node
        reportedMs = number("reportedMs") ?? 0
        lastCommitMs = number("lastCommitMs")
        lastError = value["lastError"]?.string
        lastErrorMs = number("lastErrorMs")
        lagRecords = number("lagRecords") ?? 0
        behindSinceMs = number("behindSinceMs")
        records = number("records") ?? 0
        badRecords = number("badRecords") ?? 0
        commits = number("commits") ?? 0
        errors = number("errors") ?? 0
        overflowRows = number("overflowRows") ?? 0
        overflowField = value["overflowField"]?.string
        connector = value["connector"]?.string
        caveats = value["caveats"]?.array?.compactMap(\.string) ?? []
        doubt = value["doubt"]?.string
        warehouse = value["warehouse"]?.string
        request = number("requestId").map {
            Request(
                id: $0, isRefused: value["requestRefused"] == .boolean(true),
                result: value["requestResult"]?.string ?? "")
        }
    }

    /// The report as one line of JSON. If that exceeds `maxBytes`, the longest strings lose their
    /// middles, because they start with the cause and end with the remedy.
    package var json: String {
        var text = json(limit: .max)
        var limit = Self.maxBytes
        while text.utf8.count > Self.maxBytes, limit > 0 {
            limit = limit * 3 / 4
            text = json(limit: limit)
        }
        return text
    }

    /// - Parameter limit: the maximum number of characters of each text.
    private func json(limit: Int) -> String {
        func text(_ value: String?) -> JSONValue? {
            guard let scalars = value?.unicodeScalars, scalars.count > limit else {
                return value.map { .string($0) }
            }
            let start = Substring(scalars.prefix(limit / 2))
            return .string("\(start)…\(Substring(scalars.suffix(limit / 2)))")
        }
        func number(_ value: Int64?) -> JSONValue? { value.map { .integer($0) } }
        let value = JSONValue.members([
            "version": .integer(Self.version), "table": .string(table),
            "state": .string(state.rawValue), "node": .integer(node),
            "reportedMs": number(reportedMs), "lastCommitMs": number(lastCommitMs),
            "lastError": text(lastError), "lastErrorMs": number(lastErrorMs),
            "lagRecords": number(lagRecords), "behindSinceMs": number(behindSinceMs),
            "records": number(records), "badRecords": number(badRecords),
            "commits": number(commits), "errors": number(errors),
            "overflowRows": overflowRows > 0 ? number(overflowRows) : nil,
            "overflowField": text(overflowField), "connector": text(connector),
            "caveats": caveats.isEmpty ? nil : .array(caveats.compactMap(text)),
            "doubt": text(doubt), "warehouse": text(warehouse), "requestId": number(request?.id),
            "requestRefused": request.map { .boolean($0.isRefused) },
            "requestResult": text(request?.result),
        ])
        return "\(value)"
    }

    /// Records an error that occurred at a time.
    package mutating func note(_ error: String, atMs now: Int64) {
        lastError = error
        lastErrorMs = now
    }
}

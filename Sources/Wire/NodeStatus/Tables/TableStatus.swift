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
    }

    /// The report as one line of JSON. An error that exceeds `maxBytes` loses its middle, because
    /// it starts with the cause and ends with the remedy.
    package var json: String {
        var text = json(error: lastError)
        guard text.utf8.count > Self.maxBytes, let error = lastError?.unicodeScalars else {
            return text
        }
        var kept = Self.maxBytes / 2
        while text.utf8.count > Self.maxBytes, kept > 0 {
            kept = min(kept, error.count / 2) * 3 / 4
            let start = Substring(error.prefix(kept))
            let end = Substring(error.suffix(kept))
            text = json(error: "\(start)…\(end)")
        }
        return text
    }

    private func json(error: String?) -> String {
        func number(_ value: Int64?) -> JSONValue? { value.map { .integer($0) } }
        let value = JSONValue.members([
            "version": .integer(Self.version), "table": .string(table),
            "state": .string(state.rawValue), "node": .integer(node),
            "reportedMs": number(reportedMs), "lastCommitMs": number(lastCommitMs),
            "lastError": error.map { .string($0) }, "lastErrorMs": number(lastErrorMs),
            "lagRecords": number(lagRecords), "behindSinceMs": number(behindSinceMs),
            "records": number(records), "badRecords": number(badRecords),
            "commits": number(commits), "errors": number(errors),
        ])
        return "\(value)"
    }

    /// Records an error that occurred at a time.
    package mutating func note(_ error: String, atMs now: Int64) {
        lastError = error
        lastErrorMs = now
    }
}

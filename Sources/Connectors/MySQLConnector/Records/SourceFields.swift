import ChangeCapture
import ConnectCore

extension CaptureDialect {
    /// Returns the dialect of the connector `mysql` or `mariadb`.
    static func binlog(_ name: String) -> CaptureDialect {
        let source = SourceBlock.schema(
            name: "io.debezium.connector.\(name).Source",
            [
                "table": .optionalString, "server_id": .int64, "gtid": .optionalString,
                "file": .string, "pos": .int64, "row": .int32, "thread": .optionalInt64,
                "query": .optionalString,
            ])
        return CaptureDialect(
            name: name, namespace: .database, source: source,
            snapshotModes: [
                "initial", "initial_only", "when_needed", "always", "no_data", "recovery",
                "configuration_based", "schema_only", "schema_only_recovery", "never",
            ], defaults: ["time.precision.mode": "adaptive_time_microseconds"],
            skipsLogEvents: true,
            readsSignalTopic: true)
    }
}

/// The origin of a change: the `source` field of its record.
struct SourceFields: Sendable {
    var file: String
    /// The start of the event in its file.
    var position: Int64
    /// The row's index in its event.
    var row: Int32 = 0
    var serverID: Int64 = 0
    var gtid: String?
    var thread: Int64?
    var query: String?
    /// The time of the change, in µs since 1970.
    var time: Int64 = 0

    /// The file and position, for messages.
    var location: String { "\(file):\(position)" }

    /// Returns the field's value.
    func value(
        _ records: ChangeRecords, database: String, table: String?, _ mark: SnapshotMark = .streamed
    ) -> ConnectValue {
        SourceBlock.value(
            records, time: time, snapshot: mark, database: database,
            [
                .optional(table), .int64(serverID), .optional(gtid), .string(file),
                .int64(position),
                .int32(row), thread.map { .int64($0) } ?? .null, .optional(query),
            ])
    }
}

extension ConnectValue {
    /// Returns a string, or null.
    static func optional(_ text: String?) -> ConnectValue { text.map { .string($0) } ?? .null }
}

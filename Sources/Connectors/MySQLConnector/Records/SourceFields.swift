import ChangeCapture
import ConnectCore
import MySQLCore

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
            readsSignalTopic: true, hasReadOnlySnapshots: true)
    }
}

extension SourceFields {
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

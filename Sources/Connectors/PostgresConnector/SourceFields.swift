import ChangeCapture
import ConnectCore
import PostgresWire

extension CaptureDialect {
    /// The dialect of Debezium's connector for PostgreSQL.
    static let postgres = CaptureDialect(
        name: "postgresql", namespace: .schema,
        source: SourceBlock.schema(
            name: "io.debezium.connector.postgresql.Source",
            [
                "schema": .string, "table": .string, "txId": .optionalInt64, "lsn": .optionalInt64,
                "xmin": .optionalInt64, "origin": .optionalString, "origin_lsn": .optionalInt64,
            ]),
        snapshotModes: [
            "initial", "always", "never", "initial_only", "no_data", "when_needed",
            "configuration_based",
        ], readsSignalTopic: true)
}

/// Builds the `source` field of records.
struct SourceFields {
    let records: ChangeRecords
    let database: String
    /// The replication origin of the current transaction, and its commit LSN there.
    var origin: (name: String, lsn: LSN)?

    /// Returns the field for a change at a position.
    ///
    /// - Parameter table: nil for a logical decoding message.
    func value(at position: LogPosition, of table: TableName?, _ mark: SnapshotMark = .streamed)
        -> ConnectValue
    {
        let commit = position.lastCommit.map { "\"\($0.rawValue)\"" } ?? "null"
        // Rows of an incremental snapshot belong to no transaction, and have no LSN of their own.
        let isLogged = mark != .incremental
        let transaction = isLogged ? position.transaction : nil
        return SourceBlock.value(
            records, time: isLogged ? position.time : WallClock.microseconds, snapshot: mark,
            database: database, sequence: "[\(commit),\"\(position.place.rawValue)\"]",
            [
                .string(table?.schema ?? ""), .string(table?.name ?? ""),
                transaction.map { .int64(Int64($0)) } ?? .null,
                isLogged ? position.place.value : .null, .null,
                origin.map { .string($0.name) } ?? .null, origin?.lsn.value ?? .null,
            ])
    }
}

/// Builds the records of messages that were written with `pg_logical_emit_message`.
struct MessageRecords {
    /// The data collection name under which Debezium counts messages in a transaction.
    static let collection = "LOGICAL_DECODING_MESSAGE"

    private static let keySchema = ConnectSchema.struct(
        name: "io.debezium.connector.postgresql.MessageKey", version: 1,
        ["prefix": .optionalString])
    private let contentSchema: ConnectSchema
    private let valueSchema: ConnectSchema
    private let content: FieldType<[UInt8]>
    private let topic: String

    init(_ settings: CaptureSettings) {
        content = settings.modes.bytes
        topic = RecordNames.legal(settings.names.prefix + ".message")
        contentSchema = .struct(
            name: "io.debezium.connector.postgresql.Message", version: 1,
            [
                "prefix": .optionalString,
                "content": content.schema.type == .bytes ? .optionalBytes : .optionalString,
            ])
        valueSchema = .struct(
            name: "io.debezium.connector.postgresql.MessageValue", version: 1,
            [
                "op": .string, "ts_ms": .optionalInt64, "source": settings.dialect.source,
                "transaction": TransactionEvents.blockSchema, "message": contentSchema,
            ])
    }

    /// Returns the record of a message.
    func record(prefix: String, content bytes: [UInt8], source: ConnectValue) throws(DataError)
        -> ConnectRecord
    {
        let message = ConnectStruct(contentSchema, [.string(prefix), try content.convert(bytes)])
        let value = ConnectStruct(
            valueSchema,
            ["m", .int64(WallClock.microseconds / 1000), source, .null, .struct(message)])
        return ConnectRecord(
            topic: topic,
            key: .init(Self.keySchema, .struct(ConnectStruct(Self.keySchema, [.string(prefix)]))),
            value: .init(valueSchema, .struct(value)))
    }
}

extension LSN {
    /// The position as it appears in records and offsets.
    var value: ConnectValue { .int64(Int64(bitPattern: rawValue)) }
}

import ConnectCore
import PostgresWire

/// The origin of a change: the `source` field of its record.
struct SourceFields {
    /// The Debezium version whose records are reproduced, field by field.
    static let version = "3.6.3.Final"

    let connector: String
    let database: String
    /// `true`, `last` and so on for the initial snapshot, `false` for streamed changes, and
    /// `incremental` for an incremental snapshot.
    var snapshot = "false"
    /// The LSN at which the last committed transaction ends.
    var lastCommit: LSN?
    var place: LSN
    var transaction: UInt32?
    /// The commit time, in µs since 1970.
    var time: Int64
    var table: TableName?

    static let schema: ConnectSchema = {
        var snapshot = SchemaBuilder(SchemaType.string)
        snapshot.name = "io.debezium.data.Enum"
        snapshot.version = 1
        snapshot.isOptional = true
        snapshot.parameters = [
            .init(
                "allowed",
                "true,first,first_in_data_collection,last_in_data_collection,last,false,incremental"
            )
        ]
        snapshot.defaultValue = .string("false")
        return .struct(
            name: "io.debezium.connector.postgresql.Source", version: 1,
            [
                "version": .string, "connector": .string, "name": .string, "ts_ms": .int64,
                "snapshot": (try? snapshot.build()) ?? .optionalString, "db": .string,
                "sequence": .optionalString, "ts_us": .optionalInt64, "ts_ns": .optionalInt64,
                "schema": .string, "table": .string, "txId": .optionalInt64,
                "lsn": .optionalInt64, "xmin": .optionalInt64, "origin": .optionalString,
                "origin_lsn": .optionalInt64,
            ])
    }()

    /// The schema of a change's position in its transaction.
    static let transaction: ConnectSchema = .struct(
        name: "event.block", version: 1, isOptional: true,
        ["id": .string, "total_order": .int64, "data_collection_order": .int64])

    var value: ConnectValue {
        // Rows of an incremental snapshot have no LSN of their own.
        let place = snapshot == "incremental" ? nil : Int64(bitPattern: place.rawValue)
        let commit = lastCommit.map { "\"\($0.rawValue)\"" } ?? "null"
        return .struct(
            ConnectStruct(
                Self.schema,
                [
                    .string(Self.version), .string("postgresql"), .string(connector),
                    .int64(time / 1000), .string(snapshot), .string(database),
                    .string("[\(commit),\"\(self.place.rawValue)\"]"), .int64(time),
                    .int64(time &* 1000), .string(table?.schema ?? ""), .string(table?.name ?? ""),
                    transaction.map { .int64(Int64($0)) } ?? .null,
                    place.map { .int64($0) } ?? .null, .null, .null, .null,
                ]))
    }
}

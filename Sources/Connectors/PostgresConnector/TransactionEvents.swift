import ConnectCore
import PostgresWire

/// Counts a transaction's records and builds its BEGIN and END records, for
/// `provide.transaction.metadata`.
struct TransactionEvents {
    private var transaction: UInt32 = 0
    private var total: Int64 = 0
    /// The record count of each table, in order of first appearance.
    private var tables: [(name: String, count: Int64)] = []

    private static let keySchema = ConnectSchema.struct(
        name: "io.debezium.connector.common.TransactionMetadataKey", version: 1, ["id": .string])
    private static let countSchema = ConnectSchema.struct(
        name: "event.collection", version: 1, isOptional: true,
        ["data_collection": .string, "event_count": .int64])
    private static let valueSchema = ConnectSchema.struct(
        name: "io.debezium.connector.common.TransactionMetadataValue", version: 1,
        [
            "status": .string, "id": .string, "event_count": .optionalInt64,
            "data_collections": .optional(.array(countSchema)), "ts_ms": .int64,
        ])

    /// The data collection name that Debezium uses for `pg_logical_emit_message`.
    private static let messages = "LOGICAL_DECODING_MESSAGE"

    /// Resets the counts for a new transaction.
    mutating func begin(_ transaction: UInt32) {
        self = TransactionEvents()
        self.transaction = transaction
    }

    /// Returns the transaction id joined with the LSN, as in Debezium.
    private func id(_ place: LSN) -> ConnectValue { .string("\(transaction):\(place.rawValue)") }

    /// Counts a record and sets its `transaction` field.
    ///
    /// - Parameter table: nil for a message.
    mutating func count(_ record: inout ConnectRecord, of table: TableName?, at place: LSN) {
        // Tombstones are not counted.
        guard case .struct(var envelope) = record.value.value else { return }
        let name = table?.description ?? Self.messages
        let index = tables.firstIndex { $0.name == name } ?? tables.count
        if index == tables.count { tables.append((name, 0)) }
        tables[index].count += 1
        total += 1
        envelope["transaction"] = .struct(
            ConnectStruct(
                SourceFields.transaction, [id(place), .int64(total), .int64(tables[index].count)]))
        record.value.value = .struct(envelope)
    }

    /// Returns the BEGIN or END record.
    func record(isEnd: Bool, at position: LogPosition, to topic: String) -> ConnectRecord {
        let counts = tables.map { table -> ConnectValue in
            .struct(ConnectStruct(Self.countSchema, [.string(table.name), .int64(table.count)]))
        }
        let id = id(position.place)
        return ConnectRecord(
            topic: topic, key: .init(Self.keySchema, .struct(ConnectStruct(Self.keySchema, [id]))),
            value: .init(
                Self.valueSchema,
                .struct(
                    ConnectStruct(
                        Self.valueSchema,
                        [
                            .string(isEnd ? "END" : "BEGIN"), id, isEnd ? .int64(total) : .null,
                            isEnd ? .array(counts) : .null, .int64(position.time / 1000),
                        ]))))
    }
}

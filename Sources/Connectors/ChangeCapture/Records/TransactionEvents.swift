import ConnectCore
import KafkaText

/// Counts a transaction's records and builds its BEGIN and END records, for
/// `provide.transaction.metadata`.
///
/// Each `id` is the transaction's ID as the connector writes it in that record.
package struct TransactionEvents: Sendable {
    private let topic: String
    private var total: Int64 = 0
    /// The record count of each table, in order of first appearance.
    private var tables: [(name: String, count: Int64)] = []

    /// The schema of a change's position in its transaction.
    package static let blockSchema: ConnectSchema = .struct(
        name: "event.block", version: 1, isOptional: true,
        ["id": .string, "total_order": .int64, "data_collection_order": .int64])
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

    /// Returns nil unless the settings enable transaction metadata.
    package init?(_ settings: CaptureSettings) {
        guard settings.hasTransactionMetadata else { return nil }
        topic = settings.names.transactionTopic
    }

    /// Resets the counts for a new transaction, and returns its BEGIN record.
    ///
    /// - Parameter time: the transaction's time, in µs since 1970.
    package mutating func begin(id: String, time: Int64) -> ConnectRecord {
        total = 0
        tables = []
        return record(id, ["BEGIN", .string(id), .null, .null, .int64(time / 1000)])
    }

    /// Counts a record and sets its `transaction` field. Tombstones are not counted.
    ///
    /// - Parameter collection: the qualified name of the record's table.
    package mutating func count(_ record: inout ConnectRecord, in collection: String, id: String) {
        guard case .struct(var envelope) = record.value.value else { return }
        let index = tables.firstIndex { $0.name.hasSameBytes(as: collection) } ?? tables.count
        if index == tables.count { tables.append((collection, 0)) }
        tables[index].count += 1
        total += 1
        envelope["transaction"] = .struct(
            ConnectStruct(
                Self.blockSchema, [.string(id), .int64(total), .int64(tables[index].count)]))
        record.value.value = .struct(envelope)
    }

    /// Returns the END record, with the tables in the order of Debezium's hash map.
    package func end(id: String, time: Int64) -> ConnectRecord {
        let ordered = JavaHashOrder.filled(tables.map { .init(.string($0.name), .int64($0.count)) })
        let counts = ordered.entries.map {
            ConnectValue.struct(ConnectStruct(Self.countSchema, [$0.key, $0.value]))
        }
        return record(id, ["END", .string(id), .int64(total), .array(counts), .int64(time / 1000)])
    }

    private func record(_ id: String, _ values: [ConnectValue]) -> ConnectRecord {
        ConnectRecord(
            topic: topic,
            key: .init(Self.keySchema, .struct(ConnectStruct(Self.keySchema, [.string(id)]))),
            value: .init(Self.valueSchema, .struct(ConnectStruct(Self.valueSchema, values))))
    }
}

import ConnectCore
import Foundation
import PostgresWire

/// Builds Debezium-format records from row changes.
struct ChangeRecords {
    let settings: PostgresSourceSettings

    /// The source partition under which the position is stored.
    var partition: ConnectMap { ["server": .string(settings.prefix)] }

    func source(_ position: LogPosition, _ table: TableName?, snapshot: String = "false")
        -> SourceFields
    {
        SourceFields(
            connector: settings.prefix, database: settings.database, snapshot: snapshot,
            lastCommit: position.lastCommit, place: position.place,
            transaction: position.transaction, time: position.time, table: table)
    }

    /// Returns the record for one row change. `r` and `c` have an `after` row, `d` has a `before`
    /// row, and `u` may have both.
    func change(
        _ operation: String, _ format: TableFormat, before: TableFormat.Row?,
        after: TableFormat.Row?,
        _ source: SourceFields, headers: [ConnectHeader] = []
    ) -> ConnectRecord {
        let now = WallClock.microseconds
        let envelope = ConnectStruct(
            format.envelope,
            [
                before.map { .struct($0.value) } ?? .null, after.map { .struct($0.value) } ?? .null,
                source.value, .null, .string(operation), .int64(now / 1000), .int64(now),
                .int64(now * 1000),
            ])
        let key = (after ?? before)?.key ?? .null
        return ConnectRecord(
            topic: format.topic, key: key, value: .init(format.envelope, .struct(envelope)),
            headers: headers)
    }

    /// Returns the records for an update. If the key changed, these are a delete of the old row and
    /// a create of the new one.
    func update(
        _ format: TableFormat, old: TableFormat.Row?, isOldWhole: Bool, new: TableFormat.Row,
        _ source: SourceFields
    ) -> [ConnectRecord] {
        guard let old, old.key != new.key else {
            if settings.skipsUnchanged, isOldWhole, old?.value == new.value { return [] }
            return [change("u", format, before: isOldWhole ? old : nil, after: new, source)]
        }
        return delete(format, old, source, headers: [.init("__debezium.newkey", new.key)]) + [
            change(
                "c", format, before: nil, after: new, source,
                headers: [.init("__debezium.oldkey", old.key)])
        ]
    }

    /// Returns a delete record and, if enabled, the tombstone that lets compaction remove the key.
    func delete(
        _ format: TableFormat, _ old: TableFormat.Row, _ source: SourceFields,
        headers: [ConnectHeader] = []
    ) -> [ConnectRecord] {
        let record = change("d", format, before: old, after: nil, source, headers: headers)
        guard settings.tombstones, record.key.schema != nil else { return [record] }
        return [
            record,
            ConnectRecord(topic: format.topic, key: record.key, value: .null, headers: headers),
        ]
    }

    // MARK: Other records

    private static let messageKey = ConnectSchema.struct(
        name: "io.debezium.connector.postgresql.MessageKey", version: 1,
        ["prefix": .optionalString])
    private static let messageContent = ConnectSchema.struct(
        name: "io.debezium.connector.postgresql.Message", version: 1,
        ["prefix": .optionalString, "content": .optionalBytes])
    private static let messageValue = ConnectSchema.struct(
        name: "io.debezium.connector.postgresql.MessageValue", version: 1,
        [
            "op": .string, "ts_ms": .optionalInt64, "source": SourceFields.schema,
            "transaction": SourceFields.transaction, "message": messageContent,
        ])

    /// Returns the record for a message written with `pg_logical_emit_message`.
    func message(_ prefix: String, _ content: [UInt8], _ source: SourceFields) -> ConnectRecord {
        let message = ConnectStruct(Self.messageContent, [.string(prefix), .bytes(content)])
        let value = ConnectStruct(
            Self.messageValue,
            [
                .string("m"), .int64(WallClock.microseconds / 1000), source.value, .null,
                .struct(message),
            ])
        return ConnectRecord(
            topic: settings.topic([settings.prefix, "message"]),
            key: .init(
                Self.messageKey, .struct(ConnectStruct(Self.messageKey, [.string(prefix)]))),
            value: .init(Self.messageValue, .struct(value)))
    }

    private static let heartbeatKey = ConnectSchema.struct(
        name: "io.debezium.connector.common.ServerNameKey", version: 1, ["serverName": .string])
    private static let heartbeatValue = ConnectSchema.struct(
        name: "io.debezium.connector.common.Heartbeat", version: 1, ["ts_ms": .int64])

    func heartbeat() -> ConnectRecord {
        let now = ConnectValue.int64(WallClock.microseconds / 1000)
        return ConnectRecord(
            topic: settings.topic([settings.heartbeatPrefix, settings.prefix]),
            key: .init(
                Self.heartbeatKey,
                .struct(ConnectStruct(Self.heartbeatKey, [.string(settings.prefix)]))),
            value: .init(Self.heartbeatValue, .struct(ConnectStruct(Self.heartbeatValue, [now]))))
    }
}

enum WallClock {
    /// The current time in microseconds since 1970.
    static var microseconds: Int64 { Int64(Date().timeIntervalSince1970 * 1_000_000) }
    /// PostgreSQL's epoch, 2000-01-01, in microseconds since 1970.
    static let postgresEpoch: Int64 = 946_684_800_000_000
}

import ConnectCore
import Foundation

/// The `op` field of a change event.
package enum ChangeOperation: String, Sendable {
    case read = "r"
    case create = "c"
    case update = "u"
    case delete = "d"
    case truncate = "t"
    case message = "m"
}

/// Builds Debezium-format records from row changes.
///
/// Each `source` parameter is a struct with the dialect's source schema. Methods that return an
/// array apply `skipped.operations`.
package final class ChangeRecords: Sendable {
    package let settings: CaptureSettings
    /// The source partition under which the position is stored.
    package let partition: ConnectMap
    /// The headers that identify the connector and this run; empty if they are disabled.
    package let contextHeaders: [ConnectHeader]
    /// The connector's name, for the markers of copied tables.
    let connector: String

    package init(_ settings: CaptureSettings, connector: String = "") {
        self.settings = settings
        self.connector = connector
        partition = ["server": .string(settings.names.prefix)]
        let context: KeyValuePairs<String, String> = [
            "connectorLogicalName": settings.names.prefix, "taskId": "0",
            "connectorName": settings.dialect.name, "runId": UUID().uuidString.lowercased(),
        ]
        contextHeaders =
            settings.hasContextHeaders
            ? context.map {
                .init("__debezium.context." + $0.key, .init(.string, .string($0.value)))
            }
            : []
    }

    /// Returns the record for a row of a snapshot.
    package func read(_ format: TableFormat, _ row: TableFormat.Row, source: ConnectValue)
        -> ConnectRecord
    {
        change(.read, format, before: nil, after: row, source, contextHeaders)
    }

    /// Returns the record for an inserted row.
    package func create(_ format: TableFormat, _ row: TableFormat.Row, source: ConnectValue)
        -> [ConnectRecord]
    {
        if settings.skips(.create) { return [] }
        return [change(.create, format, before: nil, after: row, source, contextHeaders)]
    }

    /// Returns the records for an update. If the key changed, these are a delete of the old row and
    /// a create of the new one.
    ///
    /// - Parameter old: nil if the log does not contain the previous row.
    package func update(
        _ format: TableFormat, old: TableFormat.Row?, new: TableFormat.Row, source: ConnectValue
    ) -> [ConnectRecord] {
        let skipsLogEvents = settings.dialect.skipsLogEvents
        if settings.skips(.update) { return [] }
        guard let old, old.key != new.key else {
            if settings.skipsUnchanged, !format.isCopied, old?.value == new.value { return [] }
            return [change(.update, format, before: old, after: new, source, contextHeaders)]
        }
        var records: [ConnectRecord] = []
        if skipsLogEvents || !settings.skips(.delete) {
            let headers = [ConnectHeader("__debezium.newkey", new.key)] + contextHeaders
            records = deletion(format, old, source, headers)
        }
        if skipsLogEvents || !settings.skips(.create) {
            let headers = [ConnectHeader("__debezium.oldkey", old.key)] + contextHeaders
            records.append(change(.create, format, before: nil, after: new, source, headers))
        }
        return records
    }

    /// Returns a delete record and, if enabled, the tombstone that lets compaction remove the key.
    package func delete(_ format: TableFormat, _ old: TableFormat.Row, source: ConnectValue)
        -> [ConnectRecord]
    {
        settings.skips(.delete) ? [] : deletion(format, old, source, contextHeaders)
    }

    /// Returns the record for a truncated table.
    package func truncate(_ format: TableFormat, source: ConnectValue) -> [ConnectRecord] {
        if settings.skips(.truncate) { return [] }
        return [change(.truncate, format, before: nil, after: nil, source, contextHeaders)]
    }

    private func deletion(
        _ format: TableFormat, _ old: TableFormat.Row, _ source: ConnectValue,
        _ headers: [ConnectHeader]
    ) -> [ConnectRecord] {
        let record = change(.delete, format, before: old, after: nil, source, headers)
        guard settings.emitsTombstones, !format.isCopied else { return [record] }
        return [
            record,
            ConnectRecord(topic: format.topic, key: record.key, value: .null, headers: headers),
        ]
    }

    /// Returns a record with an envelope.
    func change(
        _ operation: ChangeOperation, _ format: TableFormat, before: TableFormat.Row?,
        after: TableFormat.Row?, _ source: ConnectValue, _ headers: [ConnectHeader]
    ) -> ConnectRecord {
        let now = WallClock.microseconds
        let envelope = ConnectStruct(
            format.envelope,
            [
                before.map { .struct($0.value) } ?? .null, after.map { .struct($0.value) } ?? .null,
                source, .null, .string(operation.rawValue), .int64(now / 1000), .int64(now),
                .int64(now * 1000),
            ])
        var record = ConnectRecord(
            topic: format.topic, key: (after ?? before)?.key ?? .null,
            value: .init(format.envelope, .struct(envelope)), headers: headers)
        if format.isCopied {
            // Markers apply to all keys, so the table's records need one order.
            record.partition = 0
            record.headers.append(ConnectHeader(CopyMarker.tableHeader, text: ""))
        }
        return record
    }

    // MARK: Heartbeats

    private static let heartbeatKey = ConnectSchema.struct(
        name: "io.debezium.connector.common.ServerNameKey", version: 1, ["serverName": .string])
    private static let heartbeatValue = ConnectSchema.struct(
        name: "io.debezium.connector.common.Heartbeat", version: 1, ["ts_ms": .int64])

    /// Returns a heartbeat record with the current time.
    package func heartbeat() -> ConnectRecord {
        let key = ConnectStruct(Self.heartbeatKey, [.string(settings.names.prefix)])
        let value = ConnectStruct(Self.heartbeatValue, [.int64(WallClock.microseconds / 1000)])
        return ConnectRecord(
            topic: settings.names.heartbeatTopic, partition: 0,
            key: .init(Self.heartbeatKey, .struct(key)),
            value: .init(Self.heartbeatValue, .struct(value)))
    }
}

/// The system clock.
package enum WallClock {
    /// The current time in microseconds since 1970.
    package static var microseconds: Int64 { Int64(Date().timeIntervalSince1970 * 1_000_000) }
}

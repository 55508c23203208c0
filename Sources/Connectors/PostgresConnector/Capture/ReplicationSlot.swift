import ConnectWorkerCore
import KafkaText
import PostgresWire

/// The state of a replication slot, from `pg_replication_slots`.
struct ReplicationSlot {
    /// The server no longer sends transactions that committed before this position.
    var confirmed: LSN
    /// The oldest WAL position that the slot retains.
    var restart: LSN
    /// The end of the server's WAL; nil on a standby, which may lag.
    var walEnd: LSN?
    /// Whether a connection is streaming from the slot.
    var isActive = false

    /// Reads the connector's slot. Returns nil if it does not exist.
    ///
    /// - Throws: `RunFailure` if the slot is invalidated, or has another plugin or database.
    static func read(
        _ settings: PostgresSourceSettings, _ control: PostgresConnection
    ) async throws -> ReplicationSlot? {
        let rows = try await control.query(
            """
            SELECT plugin, database, wal_status, active, confirmed_flush_lsn, restart_lsn,
                CASE WHEN NOT pg_is_in_recovery() THEN pg_current_wal_insert_lsn() END
            FROM pg_replication_slots WHERE slot_name = \(settings.slot.asText)
            """)
        guard let row = rows.first else { return nil }
        guard row[0].string == "pgoutput",
            row[1].string?.hasSameBytes(as: settings.database) == true
        else {
            throw RunFailure(
                "the replication slot \(settings.slot) belongs to \(row[0].string ?? "no plugin") "
                    + "in \(row[1].string ?? "no database"); choose another slot.name"
            )
        }
        guard row[2].string != "lost" else {
            throw RunFailure(
                "the server has invalidated the slot \(settings.slot) and removed its WAL "
                    + "(max_slot_wal_keep_size): drop the slot, and start with "
                    + "snapshot.mode=when_needed")
        }
        func lsn(_ index: Int) -> LSN? { row[index].string.flatMap { LSN($0) } }
        return ReplicationSlot(
            confirmed: lsn(4) ?? LSN(0), restart: lsn(5) ?? LSN(0), walEnd: lsn(6),
            isActive: row.isTrue(3))
    }

    /// Returns the confirmed position of the connector's slot; nil if this database has none.
    static func position(
        _ settings: PostgresSourceSettings, _ control: PostgresConnection
    ) async throws -> LSN? {
        try await control.query("SELECT confirmed_flush_lsn \(selection(settings))")
            .first?[0].string.flatMap { LSN($0) }
    }

    /// Drops the connector's slot, if it exists, once the server has noticed that it is released.
    static func drop(_ settings: PostgresSourceSettings) async throws {
        let control = try await PostgresConnection.open(settings.address())
        let deadline = ContinuousClock.now + .seconds(10)
        while true {
            do {
                try await control.query(
                    "SELECT pg_drop_replication_slot(slot_name) \(selection(settings))")
                return
            } catch let error as PostgresError where error.code == "55006" && .now < deadline {
                try await Task.sleep(for: .milliseconds(50))
            }
        }
    }

    private static func selection(_ settings: PostgresSourceSettings) -> String {
        "FROM pg_replication_slots WHERE slot_name = \(settings.slot.asText) "
            + "AND database = current_database()"
    }
}

/// The reason why a slot cannot supply all changes after the stored offset.
enum SlotGap: Equatable, CustomStringConvertible {
    /// The slot does not exist.
    case missing
    /// The slot was recreated, or advanced by another client.
    case ahead(slot: LSN, offset: LSN)
    /// The offset comes from another server, or the database was restored from a backup.
    case beyondWAL(end: LSN, offset: LSN)

    /// Compares a slot with the stored offset. Returns nil if no gap can be detected.
    init?(_ slot: ReplicationSlot?, after offset: LogPosition) {
        guard let slot else {
            self = .missing
            return
        }
        if let end = slot.walEnd, offset.processed > end {
            self = .beyondWAL(end: end, offset: offset.processed)
        } else if offset.flushLimit != nil, slot.confirmed > offset.processed {
            self = .ahead(slot: slot.confirmed, offset: offset.processed)
        } else if offset.isFromDebezium, slot.restart > offset.place {
            // For an offset written by Debezium, compare the slot's `restart_lsn`, as Debezium
            // does.
            self = .ahead(slot: slot.restart, offset: offset.place)
        } else {
            return nil
        }
    }

    /// The problem as part of an error message, to be placed after the slot's name.
    var description: String {
        switch self {
        case .missing: "no longer exists, so the changes after the stored offset are lost"
        case .ahead(let slot, let offset):
            "starts at \(slot), after the stored offset \(offset): it was recreated or advanced, "
                + "and the changes in between are no longer available"
        case .beyondWAL(let end, let offset):
            "is on a server whose WAL ends at \(end), before the stored offset \(offset): the "
                + "database was restored or replaced"
        }
    }
}

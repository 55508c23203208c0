import ChangeCapture
import ConnectWorkerCore
import Logging
import MartletConnect
import PostgresWire

/// The connections to a database whose publication and slot exist and match the stored offset.
struct SlotSession {
    private let changes: PostgresChanges
    private let control: PostgresConnection
    /// The replication connection. A new slot's exported snapshot stays valid until it starts
    /// streaming.
    private let log: PostgresConnection
    private var publication: Publication
    /// The slot's confirmed position when the session started.
    private let confirmed: LSN
    /// Whether the stored offset is after a complete snapshot, and the slot continues from it.
    private let canResume: Bool
    /// Whether the slot lacks changes after the stored offset, which no copy then survives.
    private let hasGap: Bool
    private let snapshotName: String?

    private var settings: PostgresSourceSettings { changes.settings }

    /// Creates the publication and the slot if they are missing.
    ///
    /// - Throws: `RunFailure` if streaming would miss changes.
    init(_ changes: PostgresChanges) async throws {
        let settings = changes.settings
        self.changes = changes
        control = try await PostgresConnection.open(settings.address())
        let slot = try await ReplicationSlot.read(settings, control)
        let timeout = Duration.milliseconds(settings.slotRetryDelayMs) * settings.slotRetries
        if changes.contention.isTakenOver(slot, timeout: timeout) {
            throw RunFailure(
                "another client is consuming the slot \(settings.slot): give each connector its "
                    + "own slot.name")
        }
        // Wait until the slot is released: the previous task could still store an offset and
        // advance it.
        if slot?.isActive == true {
            throw RetriableError("the slot \(settings.slot) is active for another connection")
        }
        canResume = try Self.canResume(changes, slot)
        hasGap = changes.start.map { SlotGap(slot, after: $0) != nil } ?? false
        publication = Publication(settings, control, changes.log)
        let lateTables = try await publication.update() + changes.lateTables.take()
        // Fail if non-empty tables were published only now although the table filters are
        // unchanged: their changes should have been captured, and were missed.
        if canResume, !lateTables.isEmpty, settings.capture.snapshotMode.rows != .everyStart,
            changes.start?.tableFilterHash == settings.tableFilterHash
        {
            throw publication.failure(addedLate: lateTables)
        }
        try await settings.warnOfUnusedMasks(control, changes.log)
        try await settings.checkSignalTable(control)
        try await publication.checkAtStart()
        if !settings.replicaIdentities.isEmpty {
            let captured = try await settings.coverage(control).captured
            try await settings.replicaIdentities.apply(to: captured, control, changes.log)
        }
        log = try await PostgresConnection.open(settings.address(), isReplication: true)
        if let slot {
            confirmed = slot.confirmed
            snapshotName = nil
            return
        }
        let rows = try await log.query(
            "CREATE_REPLICATION_SLOT \(settings.slot.asName) LOGICAL pgoutput"
                + (try await Self.canFailOver(changes, control) ? " (FAILOVER)" : ""))
        guard let row = rows.first, let start = row[1].string.flatMap({ LSN($0) }) else {
            throw PostgresError.malformed(
                "the position of the new replication slot is missing or invalid")
        }
        confirmed = start
        snapshotName = row[2].string
    }

    /// Returns whether streaming can resume from the stored offset without a new snapshot.
    ///
    /// - Throws: `RunFailure` for a gap that the snapshot mode does not repair.
    private static func canResume(_ changes: PostgresChanges, _ slot: ReplicationSlot?) throws
        -> Bool
    {
        let settings = changes.settings
        guard let start = changes.start, start.isSnapshotDone ?? true else { return false }
        guard let gap = SlotGap(slot, after: start) else { return true }
        let problem = "the slot \(settings.slot) \(gap)"
        var remedy = "Set snapshot.mode=when_needed to take a new snapshot"
        if case .ahead = gap {
            if settings.trustsSlot {
                changes.log.warning("\(problem). Continuing, as offset.mismatch.strategy allows")
                return true
            }
            remedy += ", or offset.mismatch.strategy=trust_slot to skip these changes"
        }
        guard settings.capture.snapshotMode.repairsGaps else {
            throw RunFailure("\(problem). \(remedy)")
        }
        changes.log.warning("\(problem). Taking a new snapshot")
        return false
    }

    /// Returns whether to create the slot with failover, so that standby servers keep it too.
    private static func canFailOver(
        _ changes: PostgresChanges, _ control: PostgresConnection
    ) async throws -> Bool {
        guard changes.settings.failsOver else { return false }
        let version = try await control.query("SHOW server_version_num").first?[0].string
        if let version, let number = Int(version), number >= 170_000 { return true }
        changes.log.warning(
            "slot.failover=true has no effect: slots on standby servers need PostgreSQL 17")
        return false
    }

    /// Returns a reader for the initial snapshot, or nil if no snapshot is needed.
    func snapshot() async throws -> SnapshotReader? {
        let mode = settings.capture.snapshotMode
        let isWanted =
            switch mode.rows {
            case .once: !canResume
            case .everyStart: true
            case .never: mode.repairsGaps && changes.start != nil && !canResume
            }
        guard isWanted else { return nil }
        // The snapshot supersedes the stored offset, which must not advance the slot any more.
        changes.stored.set(nil)
        return try await SnapshotReader(changes, snapshot: snapshotName, slotPosition: confirmed)
    }

    /// Starts streaming the changes after `position`.
    ///
    /// - Throws: `RetriableError` if another client moved the slot since the session started.
    func follow(after position: LogPosition) async throws -> LogReader {
        var position = position
        position.flushLimit = max(position.processed, confirmed)
        // Keep the topics of invalid copies, so that a table that was dropped is reported.
        if hasGap || !canResume { position.copies = position.copies.map(CopyLedger.invalidating) }
        let reader = try await LogReader(changes, log, control, publication, after: position)
        guard try await ReplicationSlot.read(settings, control)?.confirmed == confirmed else {
            throw RetriableError(
                "the replication slot \(settings.slot) advanced before streaming started")
        }
        return reader
    }
}

import Iceberg
import KafkaText

/// Remembers which files may have become unreachable, and starts a `FileSweep` when they are due.
///
/// An orphan is deleted by a later pass than the one that found it. In between, a commit sets
/// `TableProperties.fenceName`, after which no writer commits the file. So a wrong clock can
/// make a writer repeat a batch, but cannot delete a file that a commit needs.
final class FileRemoval {
    /// The minimum age of an orphan, in milliseconds.
    static let orphanAge: Int64 = 3 * 86_400_000
    /// The milliseconds between searches for orphans.
    static let orphanInterval: Int64 = 86_400_000
    /// The milliseconds before the first search.
    static let firstOrphanSearch: Int64 = 600_000
    /// The number of snapshots after which old metadata files are deleted in any case.
    static let maxSnapshotsBetweenPasses: Int64 = 500
    /// The maximum number of waiting snapshots. The files of others are left to orphan removal.
    static let maxWaiting = 100_000

    private struct Expired {
        let uptime: Int64
        let id: Int64
        let parentID: Int64?
        let manifestList: String
        var files: [String] = []
    }

    private let table: OpenTable
    private var expired: [Expired] = []
    private var orphans: (uptime: Int64, paths: [String]) = (0, [])
    /// The highest sequence number in the names of `orphans`.
    private var orphanSequenceNumber: Int64?
    private var harmless = UTF8Set()
    private var sweep: FileSweep?
    /// What the running sweep covers.
    private var scope = (expired: 0, deletesOrphans: false, findsOrphans: false)
    private var lastPass: (uptime: Int64, sequenceNumber: Int64)
    private var nextOrphanSearch: Int64

    init(_ table: OpenTable) {
        self.table = table
        lastPass = (table.environment.uptime(), table.metadata.lastSequenceNumber)
        nextOrphanSearch = lastPass.uptime + Self.firstOrphanSearch
    }

    /// Whether a pass has started and not ended.
    var isRunning: Bool { sweep != nil }

    /// Records snapshots, and their statistics files, that a commit may have removed.
    func add(_ snapshots: [IcebergSnapshot], files: [String]) {
        let uptime = table.environment.uptime()
        var files = files
        for snapshot in snapshots.prefix(Self.maxWaiting - expired.count) {
            expired.append(
                Expired(
                    uptime: uptime, id: snapshot.id, parentID: snapshot.parentID,
                    manifestList: snapshot.manifestList, files: files))
            files = []
        }
    }

    /// Ends the running pass. Its candidates remain.
    func abandon() { sweep = nil }

    /// Does at most 64 file operations, or one commit. Returns nil if nothing is due.
    func step(now: Int64) throws -> MaintenanceStep? {
        guard try table.properties.allowsDeletion else {
            sweep = nil
            return nil
        }
        if sweep == nil { return try raiseFence() ?? start(now: now) }
        let deadline = table.environment.uptime() + 50
        for _ in 0..<64 where table.environment.uptime() < deadline {
            guard try sweep?.advance(harmless: &harmless) == true else {
                finish()
                break
            }
        }
        return MaintenanceStep()
    }

    private func raiseFence() throws -> MaintenanceStep? {
        guard let newest = orphanSequenceNumber, try newest >= table.properties.fence,
            newest <= table.metadata.lastSequenceNumber
        else { return nil }
        // A property cannot be asserted, so only a snapshot makes commits in flight fail.
        let pending = PendingSnapshot(table, adding: [])
        var commit = try pending.prepare()
        commit.updates.append(.setProperties([TableProperties.fenceName: String(newest + 1)]))
        try table.commit(commit)
        return MaintenanceStep(snapshot: table.metadata.snapshot(id: pending.id))
    }

    private func start(now: Int64) throws -> MaintenanceStep? {
        let uptime = table.environment.uptime()
        let delay = try table.properties.deleteDelay
        let isRested = uptime - lastPass.uptime >= delay / 4
        let due = isRested ? expired.prefix { uptime - $0.uptime >= delay } : []
        let deletesOrphans = !orphans.paths.isEmpty && uptime - orphans.uptime >= delay
        let findsOrphans = orphans.paths.isEmpty && uptime >= nextOrphanSearch
        let newSnapshots = table.metadata.lastSequenceNumber - lastPass.sequenceNumber
        guard
            !due.isEmpty || deletesOrphans || findsOrphans
                || newSnapshots >= Self.maxSnapshotsBetweenPasses
        else { return nil }
        scope = (due.count, deletesOrphans, findsOrphans)
        let candidates = FileSweep.Candidates(
            manifestLists: due.map(\.manifestList), files: due.flatMap(\.files),
            orphans: deletesOrphans ? orphans.paths : [])
        sweep = try FileSweep(
            table, candidates, protected: Self.ends(of: expired.dropFirst(due.count)),
            orphanCutoff: findsOrphans ? now - Self.orphanAge : nil)
        return MaintenanceStep()
    }

    /// Returns the manifest lists at both ends of each run of snapshots. A file is live in
    /// consecutive snapshots, so one that a run shares with another snapshot is in one of these.
    private static func ends(of waiting: ArraySlice<Expired>) -> [String] {
        let ids = Set(waiting.map(\.id))
        let parents = Set(waiting.compactMap(\.parentID))
        return waiting.filter { !parents.contains($0.id) || $0.parentID.map(ids.contains) != true }
            .map(\.manifestList)
    }

    private func finish() {
        lastPass = (table.environment.uptime(), table.metadata.lastSequenceNumber)
        expired.removeFirst(scope.expired)
        if scope.deletesOrphans || scope.findsOrphans {
            orphans = (lastPass.uptime, sweep?.orphans ?? [])
            orphanSequenceNumber = orphans.paths
                .compactMap { OwnFileName(location: $0)?.sequenceNumber }.max()
        }
        if scope.findsOrphans { nextOrphanSearch = lastPass.uptime + Self.orphanInterval }
        sweep = nil
    }
}

import Iceberg
import IcebergOperations
import KafkaConfig
import TableTestSupport
import TableWriterCore
import Testing

/// Another engine sets the table back to an earlier snapshot while the writer is between two steps.
@Suite struct RollbackTests {
    /// Lets the writer catch up, and returns the update that returns to that snapshot.
    private func checkpoint(_ lake: Lake, _ shell: Shell) throws -> TableUpdate {
        try shell.expectComplete()
        let id = try #require(try lake.table().metadata.currentSnapshot?.id)
        return .setRef("main", SnapshotRef(snapshotID: id))
    }

    /// Adds snapshots of another engine, each of which expires all earlier ones.
    private func commitAndExpire(_ lake: Lake, times: Int) throws {
        for _ in 0..<times {
            let table = try lake.table()
            let old = table.metadata.snapshots.map(\.id)
            try table.commit(PendingSnapshot(table, adding: []).prepare())
            try lake.update(.removeSnapshots(old))
        }
    }

    /// Adds a snapshot with the summary of a cherry-pick, but without its rows.
    private func cherryPick(_ source: Int64, in lake: Lake) throws {
        let table = try lake.table()
        var commit = try PendingSnapshot(table, adding: []).prepare()
        commit.updates = commit.updates.map {
            guard case .addSnapshot(var snapshot) = $0 else { return $0 }
            snapshot.summary["source-snapshot-id"] = "\(source)"
            return .addSnapshot(snapshot)
        }
        try table.commit(commit)
    }

    private func earlierMetadataFiles(_ lake: Lake) throws -> [String] {
        try lake.table().metadata.metadataLog.map(\.file)
    }

    private func forgetHistory(_ lake: Lake, leaving file: [UInt8]? = nil) throws {
        for location in try earlierMetadataFiles(lake) {
            lake.catalog.files.contents[location] = file
        }
    }

    /// Returns a writer whose table has lost its last two records, and all snapshots that show it.
    private func afterExpiredRollback(_ lake: Lake, commits: Int = 2) throws -> Shell {
        lake.produce(0..<2)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(2..<4)
        try shell.expectComplete()
        try lake.update(rollback)
        try commitAndExpire(lake, times: commits)
        return shell
    }

    @Test(arguments: ["append", "upsert"], 1...3)
    func expiryDoesNotHideIt(mode: String, commits: Int) throws {
        let lake = Lake(mode)
        let shell = try afterExpiredRollback(lake, commits: commits)
        lake.produce(4..<5)
        shell.run(6)
        try shell.expectComplete()
        #expect(shell.status.doubt == nil)
    }

    @Test func expiryDoesNotHideItFromTheNextWriter() throws {
        let lake = Lake()
        _ = try afterExpiredRollback(lake)
        try Shell(lake).expectComplete()
    }

    /// pyiceberg's catalogs remove the reference to a parent that expires.
    @Test(arguments: [true, false]) func aClearedParentIsLookedUp(isRolledBack: Bool) throws {
        let lake = Lake()
        lake.produce(0..<2)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(2..<4)
        try shell.expectComplete()
        if isRolledBack { try lake.update(rollback) }
        try commitAndExpire(lake, times: 2)
        let loaded = try lake.table().loaded
        let text = String(decoding: loaded.metadata.bytes, as: UTF8.self)
            .replacing(/"parent-snapshot-id":\d+,/, with: "")
        let metadata = try TableMetadata(parsing: Array(text.utf8))
        try #require(metadata.snapshots.map(\.parentID) == [nil])
        lake.catalog.tables[Lake.name] = LoadedTable(
            metadata: metadata, metadataLocation: loaded.metadataLocation, files: loaded.files)
        lake.produce(4..<5)
        shell.run(6)
        try shell.expectComplete()
        #expect(shell.status.doubt == nil)
    }

    @Test func expiryDoesNotHideAReplacement() throws {
        let lake = Lake()
        lake.produce(0..<2)
        try Shell(lake).expectComplete()
        try lake.update(.removeRef("main"))
        try commitAndExpire(lake, times: 2)
        try Shell(lake).expectStopped("rolled back or replaced")
    }

    @Test func aFailedReadOfTheHistoryIsRepeated() throws {
        let lake = Lake()
        _ = try afterExpiredRollback(lake)
        let files = try earlierMetadataFiles(lake)
        lake.catalog.files.before = { _, location throws(TableFileError) in
            if files.contains(location) { throw TableFileError(.failed, "The store is down.") }
        }
        let shell = try Shell(lake)
        lake.produce(4..<5)
        shell.run(6)
        #expect(try lake.rows().count == 2)
        lake.catalog.files.before = { _, _ in }
        shell.run(6)
        try shell.expectComplete()
    }

    /// Stopping would also stop every table whose catalog keeps no earlier metadata.
    @Test(arguments: [nil, Array("{".utf8)]) func aLostHistoryIsReported(file: [UInt8]?) throws {
        let lake = Lake()
        lake.produce(0..<2)
        let shell = try Shell(lake)
        try shell.expectComplete()
        try commitAndExpire(lake, times: 2)
        try forgetHistory(lake, leaving: file)
        lake.produce(2..<4)
        shell.run(6)
        try shell.expectComplete()
        #expect(shell.status.doubt?.contains("martlet tables verify --topic t") == true)
        let next = try Shell(lake)
        lake.produce(["n": 1], widening: #""w":1"#)
        try next.expectComplete()
        lake.produce(["n": 2], widening: #""w":0.5"#)
        next.run(6)
        try next.expectComplete()
        #expect(next.status.doubt == shell.status.doubt, "after a restart and a widening")
        try next.request(.rebuild(allowsDataLoss: false))
        next.run(20)
        #expect(next.status.doubt == nil)
    }

    @Test(arguments: [true, false]) func aLateCherryPickIsReported(isOurs: Bool) throws {
        let lake = Lake()
        lake.produce(0..<2)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(2..<4)
        try shell.expectComplete()
        if !isOurs {
            let table = try lake.table()
            try table.commit(PendingSnapshot(table, adding: []).prepare())
        }
        let source = try #require(try lake.table().metadata.currentSnapshot?.id)
        try lake.update(rollback)
        try shell.expectComplete()
        try cherryPick(source, in: lake)
        shell.run(6)
        try shell.expectComplete()
        #expect(shell.status.doubt?.contains("cherry-pick") == (isOurs ? true : nil))
        // The topic is idle, and the doubt must still not return.
        try lake.update(.removeProperties(["martlet.doubt"]))
        for writer in [shell, try Shell(lake)] {
            try writer.expectComplete()
            #expect(writer.status.doubt == nil)
        }
    }

    /// An `upsert` table also continues after a rollback to the cherry-pick itself.
    @Test(arguments: [("append", false), ("upsert", false), ("upsert", true)])
    func undoingARebuildRestoresTheDoubt(mode: String, toCherryPick: Bool) throws {
        let lake = Lake(mode)
        lake.produce(0..<2)
        let shell = try Shell(lake)
        try shell.expectComplete()
        try cherryPick(try #require(try lake.table().metadata.currentSnapshot?.id), in: lake)
        let picked = try #require(try lake.table().metadata.currentSnapshot?.id)
        lake.produce(2..<4)
        shell.run(6)
        let doubted = try checkpoint(lake, shell)
        try shell.request(.rebuild(allowsDataLoss: false))
        shell.run(20)
        #expect(shell.status.doubt == nil)
        try lake.update(toCherryPick ? .setRef("main", SnapshotRef(snapshotID: picked)) : doubted)
        shell.run(6)
        try shell.expectComplete()
        #expect(shell.status.doubt?.contains("cherry-pick") == true)
    }

    @Test func aStopOutlivesItsProof() throws {
        let lake = Lake()
        lake.produce(0..<2)
        try Shell(lake).expectComplete()
        try lake.update(.removeRef("main"))
        try Shell(lake).expectStopped("rolled back or replaced", "Setting its current snapshot")
        try commitAndExpire(lake, times: 3)
        try forgetHistory(lake)
        let shell = try Shell(lake)
        shell.expectStopped("rolled back or replaced")
        #expect(!shell.error.contains("Setting its current snapshot"))
        try shell.request(.rebuild(allowsDataLoss: false))
        shell.run(20)
        try shell.expectComplete()
        #expect(try lake.table().metadata.properties["martlet.rolled.back"] == nil)
    }

    @Test func aCherryPickIsNotAppendedTwice() throws {
        let lake = Lake()
        lake.produce(0..<2)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(2..<4)
        let picked = try checkpoint(lake, shell)
        let source = try #require(try lake.table().metadata.currentSnapshot?.id)
        try lake.update(rollback)
        try cherryPick(source, in: lake)
        shell.run(6)
        shell.expectStopped("rolled back or replaced", "current snapshot to \(source)")
        try lake.update(picked)
        shell.run(20)
        try shell.expectComplete()
    }

    @Test func aRollbackPastDeletedRecordsCanBeUndone() throws {
        let lake = Lake()
        lake.produce(0..<2)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(2..<4)
        let undo = try checkpoint(lake, shell)
        let rows = try lake.rows()
        lake.starts[0] = 4
        try lake.update(rollback)
        shell.run(6)
        shell.expectStopped("was rolled back", "Setting its current snapshot")
        try lake.update(undo)
        shell.run(20)
        #expect(try lake.rows() == rows && shell.status.state == .running)
    }

    @Test func anIdleWriterFollowsTheSnapshotsWithoutTheHistory() throws {
        let lake = Lake()
        lake.produce(0..<2)
        let shell = try Shell(lake)
        try shell.expectComplete()
        for _ in 0..<4 {
            try commitAndExpire(lake, times: 1)
            try forgetHistory(lake)
            lake.catalog.now += 10 * 60_000
            shell.run()
        }
        lake.produce(2..<4)
        try shell.expectComplete()
        #expect(shell.status.doubt == nil)
    }

    /// Each argument is the number of polls that precede the rollback.
    @Test(arguments: 0..<6) func aWideningDoesNotHideIt(polls: Int) throws {
        let lake = Lake()
        lake.produce(["n": 1], widening: #""w":1"#)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(["n": 2])
        lake.produce(["n": 3], widening: #""w":0.5"#)
        shell.run(polls)
        try lake.update(rollback)
        shell.run(6)
        try shell.expectComplete()
    }

    @Test(arguments: 0..<6) func aRebuildIsNotRefusedForIt(polls: Int) throws {
        let lake = Lake("upsert")
        lake.produce(0..<2)
        let shell = try Shell(lake)
        let rollback = try checkpoint(lake, shell)
        lake.produce(bad: "?", key: "k0")
        lake.produce(nil, key: "k0")
        try shell.expectComplete()
        try shell.request(.rebuild(allowsDataLoss: false))
        shell.run(polls)
        try lake.update(rollback)
        shell.run(20)
        try shell.expectComplete()
        #expect(shell.status.request?.isRefused == false)
    }

    @Test(arguments: [true, false]) func aTakeoverDoesNotHideIt(keepsSnapshot: Bool) throws {
        let lake = Lake()
        lake.produce(0..<2)
        let first = try Shell(lake)
        let rollback = try checkpoint(lake, first)
        lake.produce(2..<4)
        try first.expectComplete()
        try lake.update(keepsSnapshot ? rollback : .removeRef("main"))
        let restored = try Shell(lake, environment: lake.environment(cluster: "restored"))
        try restored.request(.resume)
        if !keepsSnapshot {
            restored.expectStopped("rolled back or replaced", "martlet tables rebuild")
            #expect(restored.status.request?.result.contains("but stays stopped") == true)
            try restored.request(.rebuild(allowsDataLoss: false))
            restored.run(20)
        }
        try restored.expectComplete()
    }
}

import Foundation
import Iceberg
import IcebergOperations
import TableTestSupport
import TableWriterCore
import Testing

/// Accidents around a commit. The numbers are issues of Apache Iceberg, unless stated otherwise.
@Suite struct CommitTests {
    /// Returns a writer that has committed once, and that holds a batch whose commit is due.
    private func holdingBatch(_ lake: Lake) throws -> Shell {
        let shell = try Shell(lake)
        lake.produce(0..<2)
        shell.run(2)
        lake.produce(1..<4)
        lake.produce(bad: "?")
        shell.poll()
        return shell
    }

    /// Runs `body` in place of the next commit of rows to the topic's table.
    private func atNextCommit(_ lake: Lake, _ body: @escaping () throws -> MemoryCatalog.Fault?) {
        lake.catalog.beforeCommit = { [unowned lake] commit, name in
            guard commit.setsOffsets, name == Lake.name else { return nil }
            lake.catalog.beforeCommit = { _, _ in nil }
            do { return try body() } catch { Issue.record(error) }
            return nil
        }
    }

    /// 16016, 17551, 13763 and 16282: the table moves to another node during a commit.
    @Test(arguments: ["append", "upsert"])
    func aFrozenWriterIsFencedByItsSuccessor(mode: String) throws {
        let lake = Lake(mode)
        let frozen = try holdingBatch(lake)
        atNextCommit(lake) {
            lake.produce(3..<6)
            try Shell(lake).expectComplete()
            return nil
        }
        frozen.poll()
        #expect(
            frozen.status.commits == 1
                && frozen.writer.takeNotices().last?.text.contains("Another writer") == true)
        lake.produce(5..<7)
        try frozen.expectComplete()
    }

    /// 12372: a table has one writer for all partitions, which commits when it loses the table.
    @Test func closingCommitsEveryPartition() throws {
        let lake = Lake(partitions: 2)
        lake.produce(["n": 9], to: 1)
        try holdingBatch(lake).writer.close(committing: true)
        try lake.expectComplete()
        #expect(lake.used.values.allSatisfy { $0 == 0 })
    }

    /// 15050 and 16237. The batch is kept, so each file is written once.
    @Test(arguments: [MemoryCatalog.Fault.unavailable, .lostRequest, .lostResponse, .delayed])
    func aFailedCommitIsReportedAndAppliedOnce(fault: MemoryCatalog.Fault) throws {
        let lake = Lake("upsert")
        let shell = try holdingBatch(lake)
        atNextCommit(lake) { fault }
        shell.poll()
        #expect(shell.status.state == .retrying && shell.error.contains("catalog"))
        #expect(shell.status.commits == 1 && shell.status.lag == 4)
        let files = lake.catalog.files.contents.keys.count { $0.hasSuffix(".parquet") }
        atNextCommit(lake) {
            lake.catalog.deliverDelayed()
            return nil
        }
        try shell.expectComplete()
        #expect(lake.catalog.files.contents.keys.count { $0.hasSuffix(".parquet") } == files)
        #expect(shell.status.commits == 2 && shell.status.badRecords == 1)
    }

    /// 14979.
    @Test func aTableThatIsDroppedBeforeACommitIsFilledAgain() throws {
        let lake = Lake()
        let shell = try holdingBatch(lake)
        atNextCommit(lake) {
            lake.catalog.tables[Lake.name] = nil
            try Shell(lake).poll(0)
            return nil
        }
        try shell.expectComplete()
    }

    /// 15710, and the changes of a key that need more than the last record.
    @Test(arguments: ["upsert", "cdc"]) func aKeyHasOneRow(mode: String) throws {
        let lake = Lake(mode)
        for round in 0..<3 {
            for group in [0, 1, round] { lake.produce(["g": group], key: "moves") }
            lake.produce(round == 1 ? nil : ["g": 0], key: "returns")
            lake.produce(bad: "?", key: "moves")
            try Shell(lake, ["partition.by": "g"]).expectComplete()
        }
        #expect(try lake.rows() == ["0@12 g=2", "0@13 g=0"])
    }

    @Test func betweenPartitionsTheLaterTimestampWins() throws {
        let lake = Lake("upsert", partitions: 2)
        lake.produce(["n": 1], to: 1)
        lake.catalog.now += 1
        lake.produce(["n": 2], to: 0)
        try Shell(lake).run()
        #expect(try lake.rows() == ["0@0 n=2"])
        lake.produce(["n": 3], to: 1)
        lake.log[1][1].record?.timestamp = 5
        try Shell(lake).run()
        #expect(try lake.rows() == ["0@0 n=2"])
        lake.produce(["n": 4], to: 1)
        try Shell(lake).run()
        #expect(try lake.rows() == ["1@2 n=4"])
    }

    /// Redpanda 25038.
    @Test func offsetsSurviveAForeignCommitAndExpiry() throws {
        let lake = Lake("upsert")
        let shell = try holdingBatch(lake)
        for _ in 0..<2 {
            let table = try lake.table()
            let old = table.metadata.snapshots.map(\.id)
            try table.commit(PendingSnapshot(table, adding: []).prepare())
            try lake.update(.removeSnapshots(old))
        }
        try shell.expectComplete()
    }

    @Test(arguments: ["append", "upsert"]) func aRollbackIsReadAgain(mode: String) throws {
        let lake = Lake(mode)
        let shell = try holdingBatch(lake)
        let first = try #require(try lake.table().metadata.currentSnapshot?.id)
        shell.run()
        try lake.update(.setRef("main", SnapshotRef(snapshotID: first)))
        try shell.expectComplete()
        #expect(shell.writer.takeNotices().contains { $0.text.contains("rolled back") })
        try lake.update(.removeRef("main"))
        shell.expectStopped("rolled back or replaced", "martlet.accept.gap")
        try lake.applyRemedy(of: shell)
        lake.produce(1..<2)
        shell.run()
        #expect(try lake.rows() == ["0@6 n=1"] && shell.status.state == .running)
    }

    @Test(arguments: [".parquet", "snapshot.avro"])
    func filesThatVanishedAreNotCommitted(suffix: String) throws {
        let lake = Lake()
        let shell = try holdingBatch(lake)
        let files = lake.catalog.files
        let before = lake.catalog.files.contents
        atNextCommit(lake) { .unavailable }
        shell.poll()
        // Either the batch's files are in another mount, or the table's are.
        files.contents = files.contents.filter {
            !($0.key.contains("kafka/t") && $0.key.hasSuffix(suffix)
                && (before[$0.key] == nil) == (suffix == ".parquet"))
        }
        shell.run(2)
        #expect(shell.status.commits == 1 && shell.error.contains("does not exist"))
        files.contents.merge(before) { old, _ in old }
        try shell.expectComplete()
    }

    @Test(arguments: ["data.parquet", "deletes.parquet"])
    func retriesOnAFullDiskLeaveNoFiles(suffix: String) throws {
        let lake = Lake("upsert")
        let shell = try Shell(lake, ["partition.by": "n"])
        lake.produce(0..<3)
        shell.run()
        let files = lake.catalog.files
        let before = Set(lake.catalog.files.contents.keys)
        files.before = { [unowned files] operation, path throws(TableFileError) in
            let written = files.contents.keys.count { $0.hasSuffix(suffix) && !before.contains($0) }
            if operation == .finish, written == 2 { throw TableFileError(.failed, "It is full.") }
        }
        lake.produce(0..<3)
        shell.run(6)
        #expect(shell.error.contains("full") && Set(files.contents.keys) == before)
        files.before = { _, _ in }
        try shell.expectComplete()
    }

    /// AutoMQ 3006. A stream of new fields causes one change of the schema, and one file.
    @Test func newFieldsAreAddedTogether() throws {
        let lake = Lake()
        let shell = try Shell(lake)
        lake.produce(0..<1)
        shell.run()
        for n in 0..<40 { lake.produce(["f\(n)": n]) }
        try shell.expectComplete()
        let table = try lake.table()
        #expect(try table.metadata.schemas.count == 3 && table.liveFiles().count == 2)
    }

    @Test func aRecordThatIsBadOnlyInTheReplayIsReported() throws {
        let lake = Lake()
        lake.produce(["n": 1])
        lake.produce(bad: "?")
        atNextCommit(lake) { .lostRequest }
        try Shell(lake).run(2)
        #expect(try lake.rows().isEmpty && lake.rows(Lake.errorName) == ["0@1"])
        lake.log[0][0].record?.value = Array(#"{"n":"#.utf8)
        lake.log[0][0].isBad = true
        try Shell(lake).expectComplete()
    }

    @Test func badRecordsStayCountedUntilTheErrorTableIsDropped() throws {
        let lake = Lake()
        try holdingBatch(lake).expectComplete()
        let successor = try Shell(lake)
        successor.run()
        #expect(successor.status.badRecords == 1)
        lake.catalog.tables[Lake.errorName] = nil
        successor.run(6)
        #expect(successor.status.badRecords == 0)
        #expect(successor.status.state == .running)
        lake.produce(bad: "!")
        successor.run()
        #expect(successor.status.badRecords == 1)
    }

    @Test func failingMaintenanceDoesNotStopCommits() throws {
        let lake = Lake()
        let shell = try holdingBatch(lake)
        try lake.update(.setProperties(["martlet.snapshots.max": "many"]))
        try shell.expectComplete()
        #expect(shell.status.maintenanceError?.contains("martlet.snapshots.max") == true)
    }

    /// `TABLE_COMMITS=5000` runs it at full length.
    @Test(arguments: ["append", "upsert"]) func filesAndMetadataStayBounded(mode: String) throws {
        let commits = ProcessInfo.processInfo.environment["TABLE_COMMITS"].flatMap(Int.init) ?? 40
        let lake = Lake(mode)
        let shell = try Shell(lake, ["partition.by": ""])
        shell.poll()
        try lake.update(
            .setProperties([
                "martlet.snapshots.max": "8", "martlet.files.delete-delay-ms": "0",
                "write.metadata.previous-versions-max": "4",
            ]))
        var peak = (live: 0, stored: 0, metadata: 0)
        for n in 0..<commits {
            lake.produce(["n": n], key: "k\(n * 7 % 19)")
            shell.run(3, stepMs: 10_000)
            guard n % 20 == 19 else { continue }
            let table = try lake.table()
            peak.live = max(
                peak.live, try table.liveFiles().reduce(0) { $0 + 1 + $1.deletes.count })
            peak.stored = max(peak.stored, lake.catalog.files.contents.count)
            peak.metadata = max(peak.metadata, table.metadata.bytes.count)
        }
        #expect(peak.live <= 30 && peak.stored <= 200 && peak.metadata <= 20_000, "\(peak)")
        #expect(shell.status.commits == commits && shell.status.maintenanceError == nil)
        // The index follows the writer's own compactions, so the table is never opened again.
        #expect(shell.writer.takeNotices().map(\.text) == ["Created the table kafka.t."])
        try lake.expectComplete()
    }
}

import Iceberg
import TableTestSupport
import Testing

@testable import IcebergOperations

@Suite struct DeletionTests {
    private static let hour: Int64 = 3_600_000

    /// Each case has six snapshots, an hour apart. `expected` lists those that remain.
    @Test(
        arguments: [
            ([:], "", [5, 6]), ([:], "tag", [2, 5, 6]), ([:], "branch", [1, 2, 5, 6]),
            (["history.expire.max-ref-age-ms": "1"], "tag", [5, 6]),
            (["history.expire.min-snapshots-to-keep": "3"], "", [4, 5, 6]),
            (["history.expire.max-snapshot-age-ms": "14400000"], "", [3, 4, 5, 6]),
            (["history.expire.max-snapshot-age-ms": "1"], "branch", [2, 6]),
            (["martlet.snapshots.min-age-ms": "1"], "", [1, 2, 3, 4, 5, 6]),
            (["gc.enabled": "false"], "", [1, 2, 3, 4, 5, 6]),
            (["martlet.maintenance": "false"], "", [1, 2, 3, 4, 5, 6]),
        ] as [([String: String], String, [Int64])])
    func retentionDecidesWhichSnapshotsRemain(
        properties: [String: String], ref: String, expected: [Int64]
    ) throws {
        let t = try KeyedTable(KeyedTable.eager.merging(properties) { $1 })
        for key in 1...6 as ClosedRange<Int64> {
            try t.upsert([key])
            t.catalog.now += Self.hour
        }
        let second = SnapshotRef(snapshotID: t.table.metadata.snapshots[1].id, isTag: ref == "tag")
        if !ref.isEmpty { try t.update(.setRef(ref, second)) }
        try t.maintain(mayMoveRows: false)
        #expect(t.table.metadata.snapshots.map(\.sequenceNumber) == expected)
        t.maintenance.abandon()
        // Only the output of the abandoned compaction is left.
        #expect(try t.garbage().count <= 1 && t.maintenance.problem == nil)
    }

    @Test func replacedFilesOutliveTheirSnapshotByTheDelay() throws {
        let t = try KeyedTable(["martlet.snapshots.max": "1", "martlet.snapshots.min-age-ms": "0"])
        try t.upsert([1])
        try t.upsert([2])
        try t.maintain(mayMoveRows: false)
        let query = try t.otherWriter()
        t.catalog.now += Self.hour / 2
        try t.upsert([1])
        try t.maintain()
        try t.maintain(after: Self.hour - 1)
        #expect(try query.rows().count == 2)
        try t.maintain(after: Self.hour)
        #expect(failure { try query.rows() }.contains("does not exist"))
        try t.verify()
    }

    @Test(arguments: [MemoryCatalog.Fault.unavailable, .lostRequest, .lostResponse, .delayed])
    func filesAreDeletedOnlyOnceTheirSnapshotsAreGone(fault: MemoryCatalog.Fault) throws {
        let t = try expiring()
        t.catalog.beforeCommit = { _, _ in fault }
        try t.maintain()
        #expect(t.table.metadata.snapshots.count == (fault == .lostResponse ? 2 : 4))
        #expect(try t.garbage() == [] && t.maintenance.problem?.contains("catalog") == true)
    }

    @Test(arguments: [
        "manifest", "missing list", "cut list", "restored", "overtaken", "re-created", "mount",
    ])
    func anAccidentHoldsAllDeletion(accident: String) throws {
        let t = try expiring()
        let older = t.table.loaded
        let name = t.table.identifier
        for key in 5...6 as ClosedRange<Int64> { try t.upsert([key]) }
        let snapshot = try #require(t.table.metadata.currentSnapshot)
        switch accident {
        case "manifest": t.files.contents[try t.table.manifests(of: snapshot)[0].path]?.removeLast()
        case "missing list": t.files.contents[snapshot.manifestList] = nil
        case "cut list":
            t.files.contents[snapshot.manifestList] = try ManifestList.write(
                [], snapshotID: snapshot.id, parentID: nil, sequenceNumber: 6)
        case "mount": t.files.contents = t.files.contents.filter { !$0.key.contains("/metadata/") }
        case "re-created":
            t.catalog.tables[name] = nil
            _ = try t.catalog.create(.init(name: "t", schema: KeyedTable.schema), in: ["n"])
        default:
            t.catalog.tables[name] = older
            try t.table.reload()
            for key in 7...9 as ClosedRange<Int64> where accident == "overtaken" {
                try t.upsert([key])
            }
        }
        t.files.before = { operation, path in if operation == .delete { Issue.record("\(path)") } }
        for _ in 0..<3 { try t.maintain(after: 4 * KeyedTable.day, mayMoveRows: false) }
        #expect(t.maintenance.problem?.contains("File deletion is on hold") == true)
        let advisesRegistration = t.maintenance.problem?.contains("Register that file") == true
        #expect(advisesRegistration == (accident == "restored"))
    }

    @Test func onlyOwnOldOrphansAndOldMetadataAreDeleted() throws {
        let t = try KeyedTable(
            KeyedTable.eager.merging(["write.metadata.previous-versions-max": "1"]) { $1 })
        try t.update(.setProperties(["write.data.path": t.table.metadata.location + "2"]))
        try t.upsert([1])
        let outside = try t.table.liveFiles()[0].file.path
        try t.update(.removeProperties(["write.data.path"]))
        try t.upsert([1])
        // A catalog leaves such a file when it loses a race.
        let failed = t.table.metadata.location + "/metadata/failed.metadata.json"
        let foreign = t.table.metadata.location + "/data/00000-0-spark.parquet"
        t.files.contents[failed] = t.table.metadata.bytes
        t.files.contents[foreign] = []
        let otherCluster = try t.stage(in: t.otherWriter(cluster: "other"))[0].path
        _ = try PendingSnapshot(t.table, adding: t.stage()).prepare()
        t.catalog.now += 1
        let young = try t.stage()[0].path
        try t.maintain(after: 3 * KeyedTable.day)
        try t.maintain(after: Self.hour)
        #expect(try t.garbage() == [outside, failed, foreign, otherCluster, young])
        try t.verify()
    }

    @Test(arguments: [true, false])
    func aWrongClockCannotBreakACommitInFlight(jumpsWhileRunning: Bool) throws {
        let t = try KeyedTable(KeyedTable.eager)
        let pending = PendingSnapshot(t.table, adding: try t.stage())
        let commit = try pending.prepare()
        var error = jumpsWhileRunning ? 0 : 1000 * KeyedTable.day
        let environment = WriterEnvironment(
            clusterID: "cluster", createdBy: "", now: { t.catalog.now + error },
            uptime: { t.catalog.now }, random: t.catalog.environment(seed: 9).random)
        t.maintenance = TableMaintenance(
            OpenTable(
                t.table.loaded, named: t.table.identifier, in: t.catalog, environment: environment))
        error = 1000 * KeyedTable.day
        try t.maintain(after: Self.hour)
        if jumpsWhileRunning {
            try t.table.commit(commit)
            #expect(try t.table.rows().count == 1)
        } else {
            #expect(throws: CatalogError.self) { try t.table.commit(commit) }
            try t.table.reload()
            #expect(failure { try pending.prepare() }.contains("Orphan removal"))
            try t.upsert([1])
            try t.verify()
        }
    }

    @Test func unusedSchemasExpireWithTheirSnapshots() throws {
        let t = try expiring()
        var schema = KeyedTable.schema
        schema.fields[1].name = "renamed"
        try t.update(.addSchema(schema), .setCurrentSchema(-1))
        for (key, count) in [(Int64(5), 2), (6, 1)] {
            try t.upsert([key])
            try t.maintain()
            #expect(t.table.metadata.schemas.count == count)
        }
    }

    /// Returns a table with four snapshots, of which two are due to expire.
    private func expiring() throws -> KeyedTable {
        let t = try KeyedTable(KeyedTable.eager)
        for key in 1...4 as ClosedRange<Int64> { try t.upsert([key]) }
        return t
    }
}

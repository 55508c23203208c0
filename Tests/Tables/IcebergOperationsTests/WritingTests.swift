import Iceberg
import MartletParquet
import TableTestSupport
import Testing

@testable import IcebergOperations

@Suite struct WritingTests {
    @Test func statisticsFollowTheMetricsProperties() throws {
        let types: [IcebergType] = [
            .string, .double, .decimal(precision: 20, scale: 2), .decimal(precision: 5, scale: 0),
            .int, .int, .structure([.init(id: 9, name: "x", type: .int)]),
            .list(.init(id: 10, name: "element", type: .int)),
        ]
        let schema = IcebergSchema(
            fields: types.enumerated().map { .init(id: $0 + 1, name: "c\($0 + 1)", type: $1) })
        let modes = ["default": "truncate(2)", "column.c5": "none", "column.c6": "counts"]
        let properties = modes.map { ("write.metadata.metrics.\($0)", $1) }
        let t = try KeyedTable(Dictionary(uniqueKeysWithValues: properties), schema: schema)
        let writer = try DataFileWriter(t.table, schema: t.table.metadata.schema)
        let one = ParquetValue.integer(1)
        let rows: [[ParquetValue]] = [
            [.string("abc"), .double(.nan), .integer(-2), one, one, one, .null, .list([one])],
            [.string("xyz"), .double(2), .integer(256), .null, one, one, .group([one]), .null],
        ]
        for row in rows { try writer.append(ParquetRow(row, t.layout)) }
        let file = try #require(writer.finish().first)
        let two: [UInt8] = [0, 0, 0, 0, 0, 0, 0, 0x40]
        #expect(
            file.lowerBounds == [1: Array("ab".utf8), 2: two, 3: [254], 4: [1], 9: [1, 0, 0, 0]])
        #expect(
            file.upperBounds == [1: Array("xz".utf8), 2: two, 3: [1, 0], 4: [1], 9: [1, 0, 0, 0]])
        #expect(
            file.nullCounts == [1: 0, 2: 0, 3: 0, 4: 1, 6: 0, 9: 1] && file.nanCounts == [2: 1])
        #expect(file.recordCount == 2 && file.size == t.files.contents[file.path]?.count)
    }

    @Test func uuidsHaveNoBounds() throws {
        let t = try KeyedTable(
            schema: IcebergSchema(fields: [.init(id: 1, name: "u", type: .uuid)]))
        let writer = try DataFileWriter(t.table, schema: t.table.metadata.schema)
        try writer.append(ParquetRow([.bytes(Array(0..<16))], t.layout))
        let file = try #require(writer.finish().first)
        #expect(file.lowerBounds.isEmpty && file.upperBounds.isEmpty && file.nullCounts == [1: 0])
    }

    @Test(arguments: [
        ("write.parquet.compression-codec", "brotli"), ("write.format.default", "orc"),
        ("write.metadata.metrics.column.key", "truncate(0)"), ("encryption.key-id", "k"),
        ("write.target-file-size-bytes", "0"),
    ])
    func unsupportedPropertiesAreRejectedByName(name: String, value: String) throws {
        let t = try KeyedTable([name: value])
        #expect(failure { try t.stage() }.contains(name))
    }

    /// The cases: interleaved partitions that fit in memory, ones that do not, and a backfill.
    @Test(arguments: [(100, 1, 1 << 20, 100), (20, 1, 40_000, 300), (10, 200, 40_000, 20)])
    func manyPartitionsShareFewFiles(count: Int, run: Int, memory: Int, maxFiles: Int) throws {
        let t = try KeyedTable(by: .identity)
        let writer = try DataFileWriter(t.table, schema: KeyedTable.schema, memoryLimit: memory)
        var peakMemory = 0
        var peakFiles = 0
        let locations = try (0..<2000).map { number in
            let values = [number / run % count, number].map { ParquetValue.integer(Int64($0)) }
            peakMemory = max(peakMemory, writer.memory)
            peakFiles = max(peakFiles, t.files.openWriters)
            return try writer.append(ParquetRow(values, t.layout))
        }
        let files = try writer.finish()
        #expect(peakMemory <= memory && peakFiles <= DataFileWriter.maxOpenFiles)
        #expect(files.count <= maxFiles && writer.memory == 0 && t.files.openWriters == 0)
        var found = 0
        for (number, file) in files.enumerated() {
            try t.table.scan(LiveFile(file: file, sequenceNumber: 0), as: t.layout) {
                row, position in
                let isPlaced =
                    locations[Int(row.cells[1].integer)] == .init(file: number, position: position)
                if isPlaced, file.partition == [.integer(row.cells[0].integer)] { found += 1 }
            }
        }
        #expect(found == 2000)
    }

    /// Each row is a row group. In the first case files roll, and in the second they stay open.
    @Test(arguments: [(1, "1500", 0...1), (4, "999999", 4...4), (5, "999999", 4...4)])
    func filesRollAndOpenFilesAreLimited(count: Int64, size: String, open: ClosedRange<Int>) throws
    {
        let properties = [
            "write.target-file-size-bytes": size, "write.parquet.row-group-size-bytes": "1",
        ]
        let t = try KeyedTable(properties, by: .identity)
        let writer = try DataFileWriter(t.table, schema: KeyedTable.schema)
        for number in 0..<40 * count {
            try writer.append(ParquetRow([.integer(number / 40), .null], t.layout))
        }
        #expect(open.contains(t.files.openWriters))
        #expect((writer.fileCount > count) == (count != 4))
        writer.abandon()
        #expect(t.files.openWriters == 0)
    }

    @Test func fileNamesStayAsReleased() {
        let name = "1800000000000-7-af63dc4c8601ec8c-00000000000000ff-data.parquet"
        let parsed = OwnFileName(
            time: 1_800_000_000_000, sequenceNumber: 7, owner: "a".stableHash, random: 255,
            kind: .data)
        #expect(OwnFileName(location: "s3://b/" + name) == parsed && parsed.description == name)
        #expect(
            ["0" + name, name + ".bak", "00000-0-a-b.parquet"].compactMap(OwnFileName.init) == [])
    }

    @Test func aSnapshotSurvivesAConflictAndIsCommittedOnce() throws {
        let t = try KeyedTable()
        let other = try t.otherWriter()
        let pending = PendingSnapshot(other, adding: try t.stage(in: other))
        let first = try pending.prepare()
        try t.upsert([1, 1])
        #expect(#expect(throws: CatalogError.self) { try other.commit(first) }?.kind == .conflict)
        try other.reload()
        try other.commit(pending.prepare())
        #expect(try other.rows() == [[.integer(1), .integer(2)], [.integer(-1), .null]])
        #expect(
            other.metadata.snapshots.map { $0.summary["operation"] } == ["overwrite", "append"])
        #expect(throws: StaleChange.self) { try pending.prepare() }
        let stray = try other.writeDeletes([0], of: t.stage()[0])
        #expect(throws: StaleChange.self) { try PendingSnapshot(other, adding: [stray]).prepare() }
    }

    @Test(arguments: [true, false])
    func manifestsAreMergedWithTheirStatistics(isEnabled: Bool) throws {
        let t = try KeyedTable([
            "commit.manifest.min-count-to-merge": "4",
            "commit.manifest-merge.enabled": "\(isEnabled)",
        ])
        for key in 1...4 as ClosedRange<Int64> { try t.upsert([key]) }
        let manifests = try t.table.manifests(of: t.table.metadata.currentSnapshot)
        let entries = try manifests.flatMap { try t.table.readManifest($0, statistics: true) }
        #expect(manifests.count == (isEnabled ? 2 : 4))
        #expect(entries.map(\.sequenceNumber) == [4, 3, 2, 1])
        #expect(entries.map { $0.file.lowerBounds[1]?.first } == [4, 3, 2, 1])
        try t.verify()
    }

    @Test func foreignDeletesApplyByPartitionAndSequenceNumber() throws {
        let t = try KeyedTable(by: .truncate(10))
        try t.upsert([1, 2, 11])
        let live = try t.table.liveFiles()
        let later = try t.stage()
        var deletes = try [live[0].file, live[1].file, later[0]].map {
            var file = try t.table.writeDeletes([0], of: $0)
            file.referencedDataFile = nil
            file.lowerBounds = [:]
            file.upperBounds = [:]
            return file
        }
        deletes[1].partition = live[0].file.partition
        for files in [deletes, later] {
            try t.table.commit(PendingSnapshot(t.table, adding: files).prepare())
        }
        #expect(try t.table.rows().map { $0[0] } == [2, 11, -1].map(ParquetValue.integer))
        try t.maintain()
        #expect(t.table.metadata.currentSnapshot?.summary["total-delete-files"] == "2")
    }

    @Test(arguments: ["equality deletes", "ORC"])
    func unsupportedFilesAreReported(reason: String) throws {
        let t = try KeyedTable()
        var file = try t.stage()[0]
        if reason == "ORC" { file.format = "ORC" } else { file.content = .equalityDeletes }
        try t.table.commit(PendingSnapshot(t.table, adding: [file]).prepare())
        try t.maintain()
        #expect(failure { try t.table.rows() }.contains(reason))
        #expect(t.maintenance.problem?.contains(reason) == true)
    }
}

import Foundation
import Iceberg
import IcebergOperations
import KafkaWire
import RowConversion
import Testing

@testable import TableWriterCore

/// Ownership, gaps in the log, changed configs and limits.
@Suite struct OpeningTests {
    private let lake = Lake()

    private func started(_ configs: [String: String] = [:]) throws -> Shell {
        let shell = try Shell(lake, configs)
        lake.produce(0..<3)
        shell.run(2)
        return shell
    }

    @Test func theStoredOffsetsAreRead() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
        let text = try String(
            contentsOf: file.appending(path: "Golden/offsets-v1.json"), encoding: .utf8)
        let offsets = try #require(TableOffsets(text))
        #expect(offsets.text == text && offsets.origin == .init(id: .max, sequenceNumber: 7))
        #expect(offsets.positions == [.init(offset: 101, leaderEpoch: 3), .init(offset: 0)])
        for (old, new) in [(":1,", ":2,"), ("101,", "-1,"), ("101,3", "101"), ("snapshotId", "x")] {
            #expect(TableOffsets(text.replacing(old, with: new)) == nil)
        }
        let longest = text + String(repeating: " ", count: TableOffsets.maxBytes - text.utf8.count)
        #expect(TableOffsets(longest) != nil && TableOffsets(longest + " ") == nil)
    }

    @Test func onlyItsOwnerWritesToATable() throws {
        _ = try started()
        try Shell(lake, topic: "u").expectStopped("belongs to the topic t", "martlet.table.name")
        try Shell(lake, environment: lake.environment(cluster: "b"))
            .expectStopped("belongs to the cluster cluster")
        try lake.update(.setProperties(["martlet.offsets.t": "{}"]))
        try Shell(lake).expectStopped("invalid or newer format")
        try lake.update(.removeProperties(["martlet.offsets.t"]))
        try Shell(lake).expectStopped("has data, but no property martlet.offsets.t")
        try lake.expectComplete()
    }

    @Test(arguments: [true, false]) func maintenanceFollowsTheCatalog(isBuiltIn: Bool) throws {
        lake.catalog.isBuiltIn = isBuiltIn
        _ = try started()
        #expect(try lake.table().metadata.properties["martlet.maintenance"] == "\(isBuiltIn)")
    }

    @Test func anEmptyTableIsAdopted() throws {
        let field = IcebergField(id: 1, name: "n", type: .int)
        _ = try lake.catalog.create(
            CreateTableRequest(name: "t", schema: IcebergSchema(fields: [field])), in: ["kafka"])
        try started().expectComplete()
        #expect(try lake.table().metadata.spec.fields.isEmpty)
    }

    @Test func theBacklogIsCommittedAtOnceAndLaterRecordsAtTheInterval() throws {
        lake.produce(0..<3)
        let shell = try Shell(lake, ["commit.interval.ms": "60000"])
        shell.run(2, stepMs: 0)
        lake.produce(3..<4)
        shell.run(6)
        #expect(shell.status.commits == 1 && shell.status.lag == 1)
        shell.run(20)
        #expect(shell.status.commits == 2 && shell.writer.nextStepMs > lake.catalog.now - 10_000)
    }

    @Test func markersCauseNoLagAndNoFalseStop() throws {
        let shell = try started()
        lake.epoch += 1
        lake.mark()
        try shell.expectComplete()
        try Shell(lake).expectComplete()
        lake.starts[0] = 4
        try Shell(lake).expectComplete()
        #expect(try lake.table().metadata.snapshots.map(\.offsets) == [[3], [4]])
    }

    @Test func aRecordInPlaceOfALostMarkerIsNotSkipped() throws {
        let shell = try started()
        lake.mark()
        shell.run()
        lake.log[0].removeLast()
        lake.epoch += 1
        lake.produce(3..<5)
        shell.writer.checkLog()
        shell.expectStopped("has offsets 3 to 3")
        try lake.applyRemedy(of: shell)
        try shell.expectComplete()
    }

    @Test(arguments: [true, false]) func aDeletedTopicKeepsItsLastBatch(isRecreated: Bool) throws {
        let shell = try started()
        lake.produce(3..<5)
        shell.poll()
        if isRecreated {
            lake.topicID.low += 1
            shell.expectStopped("created again")
        } else {
            lake.beforeQuery = { throw CatalogError(.unavailable, "The topic does not exist.") }
            shell.writer.close(committing: true)
        }
        try lake.expectComplete()
    }

    @Test func manySmallBatchesDoNotExceedTheMemory() throws {
        let shell = try started(["commit.interval.ms": "600000"])
        let count = lake.catalog.files.contents.count
        for (others, writes) in [(lake.limit / 5, false), (lake.limit / 2, true)] {
            _ = lake.add(others, to: .buffers)
            for n in 0..<3 { lake.produce(["n": n], key: String(repeating: "\(n)", count: 40_000)) }
            shell.poll()
            #expect((lake.catalog.files.contents.count > count) == writes)
        }
    }

    @Test func newPartitionsAreReadFromOffsetZero() throws {
        let shell = try started()
        lake.log.append([])
        lake.produce(["n": 7], to: 1)
        try shell.expectComplete()
        lake.log.append([])
        lake.produce(["n": 8], to: 2)
        lake.starts[2] = 1
        shell.expectStopped("Offsets 0 to 0 of t-2")
    }

    @Test func retentionStopsTheTableUntilEachGapIsAccepted() throws {
        let shell = try started()
        for start in [3, 6] {
            lake.produce(start..<start + 3)
            lake.starts[0] = Int64(start + 2)
            shell.expectStopped("Offsets \(start) to \(start + 1) of t-0")
            try lake.applyRemedy(of: shell)
            shell.run()
        }
        #expect(try lake.rows().suffix(3) == ["0@2 n=2", "0@5 n=5", "0@8 n=8"])
        #expect(shell.status.state == .running)
    }

    @Test(arguments: [true, false]) func aDivergedLogStopsTheTable(isRecreated: Bool) throws {
        let shell = try started()
        lake.log[0].removeLast(isRecreated ? 3 : 1)
        lake.epoch += 1
        if isRecreated { lake.topicID.low += 1 }
        lake.produce(10..<14)
        shell.writer.checkLog()
        shell.expectStopped(isRecreated ? "created again" : "has offsets 2 to 2")
        try lake.applyRemedy(of: shell)
        shell.run()
        #expect(try lake.rows().count == 7 && shell.status.state == .running)
    }

    @Test(arguments: [["mode": "upsert"], ["format": "raw"]])
    func anotherModeOrFormatNeedsAnotherTable(configs: [String: String]) throws {
        let shell = try started()
        shell.writer.reconfigure(try lake.settings(configs))
        shell.expectStopped("Set it back to", "martlet tables rebuild --topic t")
        shell.writer.reconfigure(try lake.settings(configs.merging(["name": "kafka.u"]) { $1 }))
        shell.run()
        #expect(try lake.rows(TableIdentifier(namespace: ["kafka"], name: "u")).count == 3)
        try lake.expectComplete()
    }

    @Test func thePartitioningFollowsTheConfig() throws {
        let shell = try started(["partition.by": "bucket(n,4),late"])
        #expect(shell.status.state == .running && shell.error.contains("column late"))
        lake.produce(["n": 1, "late": 2])
        try shell.expectComplete()
        #expect(try lake.table().metadata.spec.fields.map(\.name) == ["n_bucket_4", "late"])
        #expect(try lake.table().liveFiles().last?.file.partition.last == .integer(2))
        lake.produce(["next": 1])
        for (term, column) in [("day(n)", "n"), ("day(next)", "next")] {
            shell.writer.reconfigure(try lake.settings(["partition.by": term]))
            shell.expectStopped("applies day to the column \(column), whose type long")
        }
        shell.writer.reconfigure(try lake.settings(["partition.by": "late"]))
        try shell.expectComplete()
        #expect(try lake.table().metadata.spec.fields.map(\.fieldID) == [1001])
    }

    @Test(arguments: [
        ("u", true), ("bucket(u,2)", true), ("d", true), ("f", true), ("s.n", true),
        ("bucket(f,2)", false), ("truncate(s.n,1)", false),
    ])
    func partitionsThatReadersMisreadAreRefused(term: String, isRefused: Bool) throws {
        let schema = IcebergSchema(fields: [
            .init(id: 1, name: "u", type: .uuid), .init(id: 2, name: "d", type: .double),
            .init(id: 3, name: "f", type: .fixed(2)),
            .init(id: 4, name: "s", type: .structure([.init(id: 5, name: "n", type: .int)])),
        ])
        let terms = try lake.settings(["partition.by": term]).partitioning
        #expect(((try? Partitioning(terms, schema: schema, table: nil)) == nil) == isRefused)
    }

    @Test func aBadRecordStopsTheTableAfterTheRecordsBeforeIt() throws {
        lake.produce(0..<2)
        lake.produce(bad: "?")
        let shell = try started(["errors": "stop"])
        shell.expectStopped("Offset 2 of t-0", "martlet.table.errors=table")
        #expect(try lake.rows() == lake.expected(upTo: [2]) && shell.status.lag == 4)
        shell.writer.reconfigure(try lake.settings())
        try shell.expectComplete()
    }

    @Test func anUnreachableRegistryMeansWaiting() throws {
        let shell = try started()
        lake.registry = .unavailable("The registry is down.")
        lake.produce(bad: "\0\0\0\0\u{1}x")
        shell.run()
        #expect(shell.status.state == .retrying && shell.error.contains("registry is down"))
        lake.registry = .invalid("There is no such schema.")
        try shell.expectComplete()
    }

    @Test func aTruncateStopsTheTableUntilItIsSkipped() throws {
        let lake = Lake("cdc")
        lake.produce(bad: #"{"op":"t"}"#)
        lake.produce(0..<2)
        let shell = try Shell(lake)
        shell.expectStopped("Offset 0 of t-0", "truncated")
        try lake.applyRemedy(of: shell)
        try shell.expectComplete()
    }

    @Test func anIndexBeyondTheBudgetStopsItsTable() throws {
        let lake = Lake("upsert")
        lake.limit = 15_000
        lake.produce(0..<400)
        let shell = try Shell(lake)
        shell.expectStopped("martlet.table.memory.max, which is 15000")
        #expect(lake.used[.index] == 0 && shell.status.committed[0].offset > 0)
        lake.limit = 1 << 30
        lake.catalog.now += TopicTableWriter.memoryRetryMs
        try shell.expectComplete()
    }

    @Test func tooManyFilesCauseAnEarlyCommit() throws {
        lake.limit = 1 << 16
        let configs = ["partition.by": "n", "commit.interval.ms": "60000"]
        let shell = try started(configs)
        shell.run(6)
        let commits = shell.status.commits
        lake.produce(0..<Ingestion.maxFiles + 600)
        shell.poll()
        #expect(!shell.writer.wantsRecords && shell.status.commits == commits)
        #expect(shell.writer.nextStepMs <= lake.catalog.now)
    }

    /// `TABLE_KEYS=10000000` runs it at full size.
    @Test func theIndexKeepsKeysInAtMost44BytesEach() throws {
        let count = ProcessInfo.processInfo.environment["TABLE_KEYS"].flatMap(Int.init) ?? 20_000
        var index = KeyIndex(seed: 1, memory: lake)
        func hash(_ n: Int) -> KeyIndex.Hash { index.hash(Array("\(n)".utf8), 0..<"\(n)".count) }
        var row = KeyIndex.Row()
        row.file = 1
        for n in 0..<count {
            let hash = hash(n)
            row.position = UInt32(n)
            try index.reserve(hash)
            index.set(row, for: hash)
        }
        #expect(index.count == count && lake.used[.index, default: 0] <= 44 * count)
        for n in stride(from: 0, to: 20_000, by: 2) { index.remove(hash(n)) }
        #expect(
            (0..<20_000).allSatisfy {
                index.row(hash($0))?.position == ($0.isMultiple(of: 2) ? nil : UInt32($0))
            })
    }
}

import Foundation
import Iceberg
import IcebergOperations
import KafkaConfig
import KafkaRecords
import KafkaText
import TableTestSupport
import Testing

@testable import RowConversion
@testable import TableWriterCore

/// Successors, connectors' copies, and the guards against rows that would return or remain.
@Suite struct RebuildTests {
    /// Polls in small steps, and returns the distinct contents that a reader has seen.
    private func watch(_ lake: Lake, _ shell: Shell, polls: Int = 60) throws -> [[String]] {
        var seen = [try lake.rows()]
        for _ in 0..<polls {
            shell.poll(2)
            lake.catalog.now += 3000
            if try lake.rows() != seen.last { seen.append(try lake.rows()) }
        }
        return seen
    }

    @Test func aRebuildIsOneCommit() throws {
        let lake = Lake("upsert")
        lake.produce(0..<9)
        let shell = try Shell(lake)
        try shell.expectComplete()
        let before = try lake.rows()
        lake.produce(nil, key: "k1")
        try shell.request(.rebuild(allowsDataLoss: false))
        for _ in 0..<3 { shell.poll(2) }
        #expect(shell.status.state == .rebuilding)
        #expect(try watch(lake, shell) == [before, lake.expected()])
        #expect(shell.status.request?.isRefused == false)
        lake.produce(["n": 7], key: "k2")
        try shell.expectComplete()
    }

    @Test func aRebuildSurvivesARestartAndRunsOnce() throws {
        let lake = Lake()
        lake.produce(0..<9)
        try Shell(lake).expectComplete()
        let configs = ["request": "5:rebuild"]
        let first = try Shell(lake, configs)
        for _ in 0..<4 {
            first.poll(1)
            lake.catalog.now += 3000
        }
        #expect(first.status.state == .rebuilding)
        let second = try Shell(lake, configs)
        #expect(try watch(lake, second) == [lake.expected()] && second.status.request?.id == 5)
        let snapshot = try lake.table().metadata.currentSnapshot
        try Shell(lake, configs).expectComplete()
        #expect(try lake.table().metadata.currentSnapshot == snapshot)
    }

    @Test func aRebuildThatWouldLoseRowsIsRefused() throws {
        let lake = Lake()
        lake.produce(0..<3)
        let shell = try Shell(lake)
        try shell.expectComplete()
        for (start, retention, lost) in [(1, nil, "1 of its rows"), (0, 1, "compaction")]
            as [(Int64, Int64?, String)]
        {
            lake.starts[0] = start
            lake.deleteRetentionMs = retention
            try shell.request(.rebuild(allowsDataLoss: false))
            try shell.expectComplete()
            #expect(
                shell.status.request?.isRefused == true
                    && shell.status.request?.result.contains(lost) == true)
        }
    }

    @Test func aDeleteIsRememberedAcrossARestart() throws {
        let lake = Lake("upsert", partitions: 2)
        for key in ["a", "b", "c", "gone"] { lake.send(#"{"n":1}"#, key: key) }
        lake.send(nil, key: "gone", to: 1)
        let first = try Shell(lake)
        first.poll(1)
        lake.catalog.now += 3000
        first.writer.step()
        #expect(first.status.committed.map(\.offset) == [1, 1])
        try Shell(lake).run(8)
        #expect(try lake.rows() == ["0@0 n=1", "0@1 n=1", "0@2 n=1"])
    }

    @Test(arguments: [(1000, true), (1 << 40, false)] as [(Int64, Bool)])
    func missedTombstonesStopTheTable(retentionMs: Int64, stops: Bool) throws {
        let lake = Lake("upsert")
        lake.deleteRetentionMs = retentionMs
        lake.produce(0..<2)
        try Shell(lake).expectComplete()
        lake.log[0].append(Lake.Entry(epoch: 0, isCompacted: true))
        lake.produce(2..<3)
        let shell = try Shell(lake)
        if stops {
            shell.expectStopped("delete.retention.ms", "martlet tables rebuild --topic t")
            try Shell(lake).expectStopped("delete.retention.ms")
            try shell.request(.resume)
        }
        try shell.expectComplete()
    }

    @Test func requestsRoundTrip() throws {
        for text in ["1:rebuild", "2:rebuild-with-loss", "3:snapshot:0,7", "4:replay", "5:resume"] {
            #expect(try TableRequest(parsing: text).description == text)
        }
        for text in ["", "rebuild", "0:replay", "1:snapshot:-1", "1:snapshot:a", "1:replay:1"] {
            #expect(throws: ConfigError.self) { try TableRequest(parsing: text) }
        }
    }

    // MARK: Change capture

    private func event(
        _ op: String, _ after: String = "null", fields: [String] = ["id"],
        snapshot: String = "false"
    ) -> String {
        let columns = fields.map { #"{"field":"\#($0)","type":"int32"}"# }.joined(separator: ",")
        return
            #"{"schema":{"type":"struct","fields":[{"field":"after","#
            + #""type":"struct","fields":[\#(columns)]}]},"#
            + #""payload":{"op":"\#(op)","after":\#(after),"#
            + #""source":{"table":"t","snapshot":"\#(snapshot)"}}}"#
    }

    private func mark(_ lake: Lake, _ name: String, fields: [String] = ["id"]) {
        let headers = ["", ".connector", "." + name].map { CopyMarker.header + $0 }
        lake.send(event(name == "copy" ? "t" : "m", fields: fields), key: nil, headers: headers)
    }

    private func row(_ lake: Lake, _ id: Int, op: String = "r") {
        lake.send(event(op, #"{"id":\#(id)}"#), key: "\(id)", headers: [CopyMarker.header])
    }

    private func copy(_ lake: Lake, _ ids: Int...) {
        mark(lake, "copy")
        for id in ids { row(lake, id) }
        mark(lake, "copied")
    }

    @Test func onlyACompleteCopyReplacesTheRows() throws {
        let lake = Lake("cdc")
        let shell = try Shell(lake)
        copy(lake, 1, 2)
        #expect(try watch(lake, shell) == [[], ["0@1 id=1", "0@2 id=2"]])
        mark(lake, "copy")
        row(lake, 3)
        #expect(try watch(lake, shell).count == 1 && shell.status.state == .rebuilding)
        mark(lake, "columns")
        row(lake, 4, op: "c")
        #expect(try watch(lake, shell).last == ["0@1 id=1", "0@2 id=2", "0@7 id=4"])
        mark(lake, "copy")
        row(lake, 5)
        copy(lake, 6, 7, 8)
        #expect(
            try watch(lake, try Shell(lake)).dropFirst() == [
                ["0@11 id=6", "0@12 id=7", "0@13 id=8"]
            ])
    }

    @Test func anAbandonedCopyDoesNotHideARollback() throws {
        let lake = Lake("cdc")
        let shell = try Shell(lake)
        copy(lake, 1)
        _ = try watch(lake, shell)
        let earlier = try #require(try lake.table().metadata.currentSnapshot?.id)
        row(lake, 2, op: "c")
        mark(lake, "copy")
        row(lake, 3)
        _ = try watch(lake, shell)
        try lake.update(.setRef("main", SnapshotRef(snapshotID: earlier)))
        mark(lake, "columns")
        #expect(try watch(lake, shell).last == ["0@1 id=1", "0@3 id=2"])
    }

    @Test func blindSpotsAreKeptApartFromOtherCaveats() throws {
        let names = ["", ".columns"] + Array(repeating: ".caveat", count: 6) + [".blindspot"]
        let headers = names.map {
            RecordHeader(key: CopyMarker.header + $0, value: Array($0.utf8))
        }
        let marker = try #require(CopyMarker(headers))
        #expect(marker.blindSpots == [".blindspot"] && marker.caveats.count == 5)
        let state = CaptureState(json: [
            "copiedMs": .integer(1), "blindSpots": ["rounds"], "caveats": ["omits inherited rows"],
        ])
        #expect(state.undetectableDifferences == ["rounds"])
        #expect(state.differences(topic: "t") == ["omits inherited rows", "rounds"])
    }

    @Test func aProblemStopsTheTableUntilTheConnectorResumes() throws {
        let lake = Lake("cdc")
        let shell = try Shell(lake)
        row(lake, 9, op: "c")
        shell.expectStopped("no longer has the start of the connector's copy", "tables rebuild")
        copy(lake, 1)
        mark(lake, "problem")
        _ = try watch(lake, shell)
        try Shell(lake).expectStopped("does not follow its database: why")
        try shell.request(.awaitSnapshot([Int64(lake.log[0].count)]))
        mark(lake, "problem")
        _ = try watch(lake, shell)
        #expect(shell.status.request?.isRefused == true && shell.status.state == .stopped)
        mark(lake, "columns", fields: ["other"])
        #expect(try watch(lake, shell).last == ["0@2"])
        #expect(shell.status.state == .running && shell.status.caveats.isEmpty)
    }

    @Test(arguments: [1, 2]) func aSnapshotWithoutMarkersIsCompared(partitions: Int) throws {
        let lake = Lake("cdc", partitions: partitions)
        let shell = try Shell(lake)
        func snapshot(_ rows: [(id: Int, part: String)], headers: [String] = []) throws {
            for (id, part) in rows {
                lake.send(
                    event("r", #"{"id":\#(id)}"#, snapshot: part), key: "\(id)", headers: headers,
                    to: id % partitions)
            }
            _ = try watch(lake, shell, polls: 20)
        }
        for _ in 0..<2 { try snapshot([(1, "first"), (2, "true"), (3, "last")]) }
        try snapshot([(1, "first")], headers: ["__martlet.snapshot.partial"])
        #expect(shell.status.state == .running && shell.status.caveats.count == 1)
        try snapshot([(3, "first")])
        shell.expectStopped("lacks 2 of the table's rows")
        try shell.request(.awaitSnapshot(lake.log.map { Int64($0.count) }))
        try snapshot([(2, "first_in_data_collection"), (3, "last_in_data_collection")])
        #expect(
            try lake.rows().map { $0.suffix(4) } == ["id=2", "id=3"]
                || lake.rows().map { $0.suffix(4) } == ["id=3", "id=2"])
        #expect(shell.status.state == .running)
        lake.send(event("t"), key: nil)
        if partitions > 1 { return shell.expectStopped("truncated") }
        #expect(try watch(lake, shell).last == [])
    }

    @Test func aStoredDoubtLoads() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
        let text = try String(
            contentsOf: file.appending(path: "Golden/offsets-with-doubt.json"), encoding: .utf8)
        #expect(TableOffsets(text)?.text == text)
    }

    @Test func theStateOfThisFormatLoads() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
        let text = try String(
            contentsOf: file.appending(path: "Golden/offsets-with-state.json"), encoding: .utf8)
        let offsets = try #require(TableOffsets(text))
        #expect(offsets.text == text)
        #expect(
            offsets.state.capture.problem == "the table has no key" && offsets.state.keptIDs == [12]
        )
    }
}

import BlockingAdmin
import Foundation
import KafkaProtocol
import KafkaRecords
import KafkaWire
import RowConversion
import Testing

@testable import NodeStatus
@testable import TableWriterCore
@testable import TableWriterProcess

/// Tests the parts of the table writer's process that need no cluster.
@Suite struct TopicTablesTests {
    @Test func readsTheStoredReport() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/status-v1.json")
        let text = try String(contentsOf: file, encoding: .utf8)
        let status = try #require(TableStatus(json: text))
        #expect(status.json == text && status.state == .failing && status.badRecords == 3)
        #expect(TableStatus(json: text.replacing(#""version":1"#, with: #""version":2"#)) == nil)
        for excess in 0...1 {
            let padding = String(repeating: " ", count: TableStatus.maxBytes - text.count + excess)
            #expect((TableStatus(json: text + padding) == nil) == (excess == 1))
        }
    }

    @Test func readsAStoredDoubt() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "Golden/status-with-doubt.json")
        let text = try String(contentsOf: file, encoding: .utf8)
        let status = try #require(TableStatus(json: text))
        #expect(status.json == text && status.doubt == "The table's history has expired.")
    }

    @Test(arguments: ["x", "\u{1}", "🐦"]) func aLongErrorLosesItsMiddle(_ unit: String) {
        var status = TableStatus(table: String(repeating: "t", count: 499), node: 1)
        status.note("cause " + String(repeating: unit, count: 5000) + " remedy", atMs: 1)
        let error = TableStatus(json: status.json)?.lastError ?? ""
        #expect(error.hasPrefix("cause ") && error.hasSuffix(" remedy") && error.contains("…"))
    }

    @Test func skipsAbortedRecordsAndMarkersButPassesTheirOffsets() throws {
        // Producer 7 aborts offsets 2 and 3, and commits 7 and 8. The cursor starts inside a batch.
        let batches: [(Int64, producer: Int64, isControl: Bool)] = [
            (0, -1, false), (2, 7, false), (4, 8, false), (6, 7, true), (7, 7, false), (9, 7, true),
        ]
        var bytes: [UInt8] = []
        for (base, producer, isControl) in batches {
            var builder = RecordBatchBuilder(
                .init(
                    baseOffset: Offset(base), partitionLeaderEpoch: LeaderEpoch(Int32(base)),
                    compression: base == 4 ? .zstd : .none, producerID: ProducerID(producer),
                    producerEpoch: 0, baseSequence: 0, isTransactional: producer >= 0,
                    isControl: isControl))
            for _ in 0..<(isControl ? 1 : 2) { builder.append(timestamp: 1, key: nil, value: [1]) }
            bytes += try builder.finish()
        }
        var part = FetchResponse.PartitionData()
        part.abortedTransactions = [.init(producerID: 7, firstOffset: 2)]
        func read(_ bytes: [UInt8], declining: Int64 = -1) throws -> [[Int64]] {
            let start = LogPosition(offset: 1, leaderEpoch: -1)
            var cursor = TopicCursor(topicID: .zero, positions: [start], maxBatchBytes: 1000)
            var taken: [Int64] = []
            var passed: [Int64] = []
            _ = try cursor.read(bytes.span.bytes, of: part) { record, _, _ in
                taken.append(record.offset.rawValue)
                return record.offset.rawValue != declining
            } _: {
                passed.append($1.offset)
            }
            return [taken, passed, [Int64(cursor.positions[0].leaderEpoch)]]
        }
        #expect(try read(bytes) == [[1, 4, 5, 7, 8], [2, 4, 6, 7, 9, 10], [9]])
        #expect(try read(bytes.dropLast(), declining: 5) == [[1, 4, 5], [2, 4], [2]])
        bytes[RecordBatchHeader.byteCount] ^= 1
        #expect(throws: BatchError.self) { try read(bytes) }
    }

    @Test func suspendsOnlyTheTableThatKeepsCrashing() {
        var suspects = CrashSuspects(seed: 1)
        var configs = ["big": ["a": "1"], "busy": [:], "idle": [:]]
        func suspended(at now: Int64) -> [String] {
            suspects.orders(for: configs, now: now).tables.filter { $0.value.suspension != nil }
                .keys.sorted()
        }
        func crash(at now: Int64) {
            let orders = suspects.orders(for: configs, now: now)
            suspects.active = ["big", "busy"]
            suspects.crashed("was killed", orders, now: now)
        }
        crash(at: 0)
        #expect(suspended(at: 0) == [])
        crash(at: 0)
        #expect(suspended(at: 15_000) == ["big", "busy"] && suspended(at: 25_000) == [])
        suspects.committed("busy")
        crash(at: 25_000)
        #expect(suspended(at: 55_000) == ["big"])
        configs["big"] = ["a": "2"]
        #expect(suspended(at: 55_000) == [] && suspects.nextChange == nil)
    }

    @Test func theAgeOfTheLagIsThatOfItsOldestOffset() {
        var progress = TableProgress(table: "t", node: 1)
        var writer = WriterStatus(table: "t")
        func commit(_ offset: Int64) -> [Int64?] {
            writer.committed = [LogPosition(offset: offset, leaderEpoch: 0)]
            _ = progress.update(writer, readError: nil, now: 0)
            return [progress.status.lagRecords, progress.status.behindSinceMs]
        }
        #expect(commit(0) == [0, nil])
        for second in Int64(1)...200 { progress.update(ends: [second * 10], now: second * 1000) }
        progress.update(ends: [nil], now: 300_000)
        #expect(progress.marks.count == TableProgress.maxMarks && commit(5) == [1995, 1000])
        #expect((96_000...101_000).contains(commit(1000)[1] ?? 0) && commit(2000) == [0, nil])
    }

    @Test func failingTablesGetOnlyHalfOfTheThreads() {
        let queue = TableQueue(node: 1, threads: 2)
        var orders = ["a": TableOrders.Order(configs: [:]), "b": .init(configs: [:])]
        queue.assign(orders)
        for entry in [queue.take().entry, queue.take().entry] {
            _ = queue.finish(entry, dueMs: 0) { $0.progress.set(.failing, error: "down", now: 0) }
        }
        orders["c"] = .init(configs: [:])
        queue.assign(orders)
        #expect([queue.take().entry.topic, queue.take().entry.topic].contains("c"))
    }

    @Test func anUnknownSchemaIsLookedUpAgainForTheNextRecords() {
        struct Source: SchemaSource {
            func schema(_ id: SchemaID, of use: SchemaUse, sinceMs: Int64) -> SchemaLookupResult {
                .invalid("\(UUID())")
            }
        }
        let schemas = TableSchemas(topic: "t", GuardedSchemas(Source()))
        let first = "\(schemas.schema(.number(1), isKey: false))"
        #expect("\(schemas.schema(.number(1), isKey: false))" == first)
        schemas.willFetch()
        #expect("\(schemas.schema(.number(1), isKey: false))" != first)
    }

    @Test(arguments: [
        ("url", "user:secret@registry"), ("proxy.host", "secret"),
        ("basic.auth.credentials.source", "SASL_INHERIT"), ("ssl.engine.factory.class", "Own"),
    ])
    func rejectsARegistrySettingByName(key: String, value: String) {
        let failure = #expect(throws: Failure.self) {
            try ExternalSchemas(["url": "https://registry"].merging([key: value]) { $1 })
        }
        let text = failure?.description ?? ""
        #expect(text.contains("martlet.table.schema.registry.\(key)") && !text.contains("secret"))
    }
}

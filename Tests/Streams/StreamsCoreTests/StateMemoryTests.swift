import ClientCore
import KafkaWire
import Testing

@testable import StreamsCore

/// Tests the memory use of state stores, and reading entries after their eviction.
@Suite struct StateMemoryTests {
    private func task(
        _ storage: (any StateStorage)?, memory: Int = 64 << 20, _ build: (Flow) -> Void
    ) throws -> StreamTask {
        let topology = try Topology("app", build)
        return StreamTask(
            topology, topology.parts[0], partition: 0, storage: storage, memory: memory)
    }

    private func process(
        _ records: [(key: String, value: String?, time: Int64)], _ task: StreamTask
    ) throws {
        let records = records.map { key, value, time in
            ProducerRecord(
                topic: "in", key: Array(key.utf8), value: value.map { Array($0.utf8) },
                timestamp: time)
        }
        try task.add(ConsumerBatch(records, of: task.partitions[0], from: Offset(0)))
        _ = try task.process(upTo: .max)
    }

    private func commit(_ task: StreamTask) throws {
        _ = try task.prepareCommit()
        try task.committed()
    }

    private let table = Store("t", key: .utf8, value: .utf8)
    private let windows = Store("n", key: .utf8, value: .int64)

    @Test func expiresWindowsOfInactiveKeys() throws {
        let task = try task(nil) { _ = $0.stream(input).windows(.tumbling(.seconds(1))).count("n") }
        try process((0..<5000).map { ("k\($0)", "v", $0 * 10) }, task)
        let state = try #require(task.states["n"] as? TimeOrderedStore<String, Int64>)
        #expect(state.series.count <= 400, "a window has 100")
        #expect(try task.windows(of: "k4999", in: windows)?.count == 1)
    }

    @Test func newKeyDoesNotReuseLiveEntry() {
        let state = TimeOrderedStore<String, Int64>(.utf8, .int64, .window, retention: 10)
        let held = state.place("held")
        let free = ObjectIdentifier(state.place("free"))
        state.expire(100)
        let new = [state.place("one"), state.place("two")]
        #expect(new.map(\.key) == ["one", "two"] && held.key == "held")
        #expect(new[0] !== held)
        #expect(ObjectIdentifier(new[1]) == free)
    }

    @Test func reusedEntriesAreCleanAndStayWithinMemoryLimit() throws {
        let task = try task(MemoryStorage(), memory: 60_000) { _ = $0.stream(input).count("n") }
        for first in stride(from: 0, to: 3000, by: 300) {
            try process((first..<first + 300).map { ("k\($0)", "v", 0) }, task)
            try commit(task)
        }
        let rows = try #require(task.states["n"] as? KeyValueStore<String, Int64>).rows
        #expect(rows.members.count > rows.count)
        #expect(rows.members.count * rows.sizeOfEach <= 40_000)
        #expect(try (0..<3000).allSatisfy { try task.view(of: windows)?["k\($0)"] == 1 })
    }

    @Test func deferredChangesKeepTheirOrder() throws {
        let task = try task(nil) { _ = $0.table(input, store: "t") }
        try process(["a", "b", "c", "d"].map { ($0, "v", 0) }, task)
        var offered: [[UInt8]?] = []
        _ = try task.prepareCommit { record in
            offered.append(record.key)
            return offered.count != 2
        }
        #expect(offered == ["a", "b"].map { Array($0.utf8) })
        #expect(task.takeOutputs().map(\.key) == ["b", "c", "d"].map { Array($0.utf8) })
    }

    @Test func dropsKeysOfLateRecords() throws {
        let task = try task(nil) { _ = $0.stream(input).windows(.tumbling(.seconds(1))).count("n") }
        try process((0..<5000).map { ("k\($0)", "v", $0 % 10 == 0 ? 5000 + $0 * 10 : 0) }, task)
        let state = try #require(task.states["n"] as? TimeOrderedStore<String, Int64>)
        #expect(task.skipped == [.late: 4500])
        #expect(state.series.count <= 100)
    }

    @Test(arguments: [true, false]) func releasesDeletedRows(hasStorage: Bool) throws {
        let task = try task(hasStorage ? MemoryStorage() : nil) { _ = $0.table(input, store: "t") }
        try process([("stays", "v", 0)], task)
        for round in 0..<20 {
            try process(
                (0..<100).flatMap { [("\(round) \($0)", "v", 0), ("\(round) \($0)", nil, 0)] }, task
            )
            try commit(task)
        }
        let state = try #require(task.states["t"] as? KeyValueStore<String, String>)
        #expect(state.rows.all.map(\.key) == ["stays"])
        #expect(try task.view(of: table)?["stays"] == "v")
    }

    @Test func queryDuringCommitDoesNotResurrectDeletedRow() throws {
        let task = try task(MemoryStorage(), memory: 0) { _ = $0.table(input, store: "t") }
        try process([("a", "v", 0)], task)
        try commit(task)
        try process([("a", nil, 1)], task)
        _ = try task.prepareCommit()
        #expect(try task.view(of: table)?["a"] == nil)
        try task.committed()
        #expect(try task.view(of: table)?["a"] == nil)
    }

    /// The memory has room for a filter of the keys, and for a few hundred of their rows.
    @Test(arguments: [true, false]) func findsEvictedKeys(hasWindows: Bool) throws {
        let storage = MemoryStorage()
        let build = { (flow: Flow) in
            guard hasWindows else { return _ = flow.stream(input).count("n") }
            _ = flow.stream(input).windows(.tumbling(.seconds(60), grace: .seconds(600))).count("n")
        }
        var task = try task(storage, memory: 200_000, build)
        for round in 0..<3 {
            // A storage that already has keys gets no filter.
            if round == 2 { task = try self.task(storage, memory: 200_000, build) }
            for first in stride(from: 0, to: 1500, by: 300) {
                try process((first..<first + 300).map { ("k\($0)", "v", Int64($0 * 300)) }, task)
                try commit(task)
            }
            #expect(task.memory <= 200_000)
            try task.writeCommitted()
        }
        let counts = try (0..<1500).map { number -> Int64? in
            guard hasWindows else { return try task.view(of: windows)?["k\(number)"] }
            return try task.windows(of: "k\(number)", in: windows)?.first?.value
        }
        #expect(counts.allSatisfy { $0 == 3 })
    }

    @Test(arguments: [(600, 6000), (6000, 600)])
    func windowsSurviveGracePeriodChange(before: Int, after: Int) throws {
        let storage = MemoryStorage()
        var counts: [Int64] = []
        for grace in [before, after, after] {
            let task = try task(storage, memory: 0) {
                _ = $0.stream(input).windows(.tumbling(.seconds(60), grace: .seconds(grace)))
                    .count("n")
            }
            for key in ["k", "k", "another"] {
                try process([(key, "v", 1_700_000_000_000)], task)
                try commit(task)
            }
            counts += try task.windows(of: "k", in: windows)?.map(\.value) ?? []
        }
        #expect(counts == [2, 4, 6])
    }

    @Test func bloomFilterHasNoFalseNegativesAndFewFalsePositives() {
        var filter = KeyFilter(isEmpty: true)
        func mayHave(_ number: Int) -> Bool {
            let key = Array("k\(number)".utf8)
            return filter.mayHave(KeyFilter.Mark(key.span))
        }
        func insert(_ numbers: Range<Int>) {
            for key in numbers.map({ Array("k\($0)".utf8) }) {
                filter.insert(key.span, memory: 100_000)
            }
        }
        insert(0..<20_000)
        #expect((0..<20_000).allSatisfy(mayHave))
        #expect((20_000..<30_000).count(where: mayHave) < 200)
        insert(20_000..<50_000)
        #expect(filter.size == 0, "it has outgrown its memory")
        #expect((0..<100_000).allSatisfy(mayHave))
    }
}

import ClientCore
import KafkaWire
import Testing

@testable import StreamsCore

/// Tests committed changes that have not been written to the storage yet.
@Suite struct WriteBufferTests {
    private final class WatchedStorage: StateStorage {
        private let entries = MemoryStorage()
        var writes = 0
        var isFull = false

        func read(_ key: [UInt8], _ body: (Span<UInt8>) throws -> Void) throws {
            try entries.read(key, body)
        }
        func scan(from first: [UInt8], _ body: (Span<UInt8>, Span<UInt8>) throws -> Bool) throws {
            try entries.scan(from: first, body)
        }
        func write(_ changes: StateChanges) throws {
            if isFull { throw StateStorageError("no room") }
            writes += 1
            try entries.write(changes)
        }
        func remove(from first: [UInt8], to end: [UInt8]) throws {
            try entries.remove(from: first, to: end)
        }
        func close() {}
    }

    private let storage = WatchedStorage()
    private let table = Store("t", key: .utf8, value: .utf8)

    private func task(
        memory: Int = 1 << 20, _ build: (Flow) -> Void = { _ = $0.table(input, store: "t") }
    ) throws -> StreamTask {
        let topology = try Topology("app", build)
        defer { storage.writes = 0 }
        return StreamTask(
            topology, topology.parts[0], partition: 0, storage: storage, memory: memory)
    }

    private func prepare(_ records: [(String, String?)], at time: Int64 = 0, _ task: StreamTask)
        throws
    {
        let records = records.map { key, value in
            ProducerRecord(
                topic: "in", key: Array(key.utf8), value: value.map { Array($0.utf8) },
                timestamp: time)
        }
        try task.add(ConsumerBatch(records, of: task.partitions[0], from: Offset(0)))
        _ = try task.process(upTo: .max)
        _ = try task.prepareCommit()
    }

    private func commit(_ records: [(String, String?)], at time: Int64 = 0, _ task: StreamTask)
        throws
    {
        try prepare(records, at: time, task)
        try task.committed()
    }

    private func rows(_ task: StreamTask) throws -> [String: String] {
        var rows: [String: String] = [:]
        try task.view(of: table)?.forEach { rows[$0] = $1 }
        return rows
    }

    @Test func combinesCommitsIntoOneWrite() throws {
        let task = try task()
        try commit([("a", "10")], task)
        let memory = task.memory
        for round in 11...99 { try commit([("a", "\(round)")], task) }
        #expect(storage.writes == 0)
        #expect(task.memory == memory, "a value replaces the previous one")
        try task.writeCommitted()
        try task.writeCommitted()
        #expect(storage.writes == 1)
        #expect(try rows(self.task()) == ["a": "99"])
    }

    @Test func neverWritesUncommittedChanges() throws {
        let task = try task()
        try commit([("a", "1"), ("b", "1")], task)
        try prepare([("a", "2"), ("b", nil), ("c", "2")], task)
        task.close()
        #expect(try rows(self.task()) == ["a": "1", "b": "1"])
    }

    @Test(arguments: [true, false]) func storedPositionIsNeverAheadOfItsRows(isFull: Bool) throws {
        let task = try task()
        let changelog = try #require(task.changelogs.keys.first)
        try commit([("a", "1")], task)
        try task.keep([changelog: Offset(1)])
        try commit([("b", "2")], task)
        storage.isFull = isFull
        let result = Result { try task.keep([changelog: Offset(2)]) }
        let next = try self.task()
        if isFull { #expect(throws: StateStorageError("no room")) { try result.get() } }
        #expect(next.changelogs == [changelog: Offset(isFull ? 1 : 2)])
        #expect(try rows(next) == (isFull ? ["a": "1"] : ["a": "1", "b": "2"]))
    }

    /// The memory has room for a hundred rows, and for twice as many changes.
    @Test func readsEvictedRowsFromWriteBuffer() throws {
        let task = try task(memory: 60_000)
        var expected: [String: String] = [:]
        for round in 0..<100 {
            let changes = (round * 20..<round * 20 + 20).map { number in
                ("k\(number * 7 % 251)", number % 5 == 0 ? nil : "\(number)")
            }
            try commit(changes, task)
            for (key, value) in changes { expected[key] = value }
            let keys = (0..<251).map { "k\($0)" }.dropFirst(round * 2).prefix(50)
            #expect(try keys.map { try task.view(of: table)?[$0] } == keys.map { expected[$0] })
            try task.committed()
            #expect(task.memory <= 60_000)
        }
        #expect((1...20).contains(storage.writes), "for a hundred commits")
        #expect(try rows(task) == expected)
    }

    @Test func readFlushesOnlyForBufferedWindows() throws {
        let store = Store("n", key: .utf8, value: .int64)
        let task = try task(memory: 60_000) {
            _ = $0.stream(input).windows(.tumbling(.seconds(1), grace: .seconds(60))).count("n")
        }
        try commit((0..<120).map { ("k\($0)", "v") }, task)
        try commit([("k0", "v")], at: 1000, task)
        try commit((120..<240).map { ("k\($0)", "v") }, task)
        try commit((240..<300).map { ("k\($0)", "v") }, task)
        let writes = storage.writes
        #expect(try task.windows(of: "other", in: store)?.isEmpty == true)
        #expect(storage.writes == writes)
        let counts = try (0..<300).map { try task.windows(of: "k\($0)", in: store)?.map(\.value) }
        #expect(counts == [[1, 1]] + Array(repeating: [1], count: 299))
    }
}

import ClientCore
import DiskStates
import Foundation
import KafkaWire
import StreamsCore
import Testing

@Suite struct DiskStatesTests {
    private let folder = FileManager.default.temporaryDirectory.appendingPathComponent(
        "states-\(UUID().uuidString)"
    ).path
    private let task = TaskID(part: 0, partition: 1)

    private func open() throws -> any StateStorage {
        try DiskStates(folder).open(task, of: "app")
    }

    private func all(_ storage: any StateStorage, from first: String = "") throws -> [String] {
        var found: [String] = []
        try storage.scan(from: Array(first.utf8)) { key, value in
            found.append("\(try Format.utf8.read(key))=\(try Format.utf8.read(value))")
            return true
        }
        return found
    }

    private func changes(_ all: [(key: String, value: String?)]) -> StateChanges {
        var changes = StateChanges()
        for (key, value) in all { changes.set(Array(key.utf8), value.map { Array($0.utf8) }) }
        return changes
    }

    @Test func persistsWrites() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let storage = try open()
        try storage.write(changes([("b", "2"), ("a", "1"), ("d", "4"), ("c", "3"), ("b", nil)]))
        try storage.write(changes([("bb", nil), ("d", nil), ("e", nil)]))
        #expect(try all(storage) == ["a=1", "c=3"])
        #expect(try all(storage, from: "b") == ["c=3"])
        #expect(throws: StateStorageError.self, "somebody else has it") { try open() }
        storage.close()
        let again = try open()
        #expect(try all(again) == ["a=1", "c=3"])
        try again.remove(from: Array("a".utf8), to: Array("c".utf8))
        #expect(try all(again) == ["c=3"])
        again.close()
    }

    @Test(arguments: [(0, 9000), (2500, 7000), (5000, 9999)])
    func removesRangesOfManyPages(first: Int, end: Int) throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let storage = try open()
        let keys = 1000..<9000
        let value = String(repeating: "v", count: 100)
        try storage.write(changes(keys.map { ("\($0)", value) }))
        try storage.remove(from: Array("\(first)".utf8), to: Array("\(end)".utf8))
        #expect(
            try all(storage) == keys.filter { $0 < first || $0 >= end }.map { "\($0)=\(value)" })
        storage.close()
    }

    /// Writing to a mapped page that has no disk space allocated would crash the process.
    @Test func fileIsPreallocatedAndKeepsItsSize() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        var sizes: Set<Int> = []
        for round in 0..<3 {
            let storage = try open()
            let value = String(repeating: "v", count: 1000)
            if round == 0 { try storage.write(changes((0..<10_000).map { ("\($0)", value) })) }
            storage.close()
            var status = stat()
            try #require(stat("\(folder)/app/0_1/data.mdb", &status) == 0)
            #expect(status.st_blocks * 512 >= status.st_size)
            sizes.insert(status.st_size)
        }
        #expect(sizes.count == 1)
    }

    @Test func failedOpenReleasesTheLock() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        // The marker file cannot replace a directory.
        let marker = "\(folder)/app/0_1/in-use"
        try FileManager.default.createDirectory(
            atPath: "\(marker)/entry", withIntermediateDirectories: true)
        #expect(throws: (any Error).self) { try open() }
        try FileManager.default.removeItem(atPath: marker)
        try open().close()
    }

    @Test func failedChangeRollsBackWholeWrite() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let storage = try open()
        let error = #expect(throws: StateStorageError.self) {
            try storage.write(changes([("a", "1"), (String(repeating: "k", count: 512), "2")]))
        }
        #expect(try #require(error).description.contains("512 bytes exceeds the limit"))
        #expect(try all(storage) == [])
        storage.close()
    }

    @Test func growsWithItsContents() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let storage = try open()
        let value = String(repeating: "v", count: 1 << 20)
        for number in 0..<100 {
            try storage.write(changes([("\(number)", value)]))
        }
        var count = 0
        try storage.scan(from: []) { _, value in
            count += value.count == 1 << 20 ? 1 : 0
            return true
        }
        #expect(count == 100)
        storage.close()
    }

    /// A task with a versioned table that keeps one second of history.
    private final class Prices {
        private let input = Topic("prices", key: .utf8, value: .utf8)
        private let partition = TopicPartition(topic: "prices", partition: 1)
        private let storage: any StateStorage
        let task: StreamTask
        private var next = Offset(0)

        init(_ storage: any StateStorage) throws {
            self.storage = storage
            let topology = try Topology("app") { [input] flow in
                _ = flow.table(input, store: "prices", history: .seconds(1))
            }
            task = StreamTask(
                topology, topology.parts[0], partition: 1, storage: storage, memory: 0)
        }

        func set(_ changes: [(key: String, value: String?, time: Int64)]) throws {
            let records = changes.map { key, value, time in
                ProducerRecord(
                    topic: "prices", key: Array(key.utf8), value: value.map { Array($0.utf8) },
                    timestamp: time)
            }
            try task.add(ConsumerBatch(records, of: partition, from: next))
            next = next + Int64(records.count)
            _ = try task.process(upTo: .max)
            _ = try task.prepareCommit()
            try task.committed()
        }

        func price(of key: String, at time: Int64) throws -> String? {
            try task.value(
                of: key, in: Store("prices", key: .utf8, value: .utf8), asOf: time)
        }

        /// Returns the number of stored entries, excluding internal ones.
        func entries() throws -> Int {
            var count = 0
            try storage.scan(from: [0, 1]) { _, _ in
                count += 1
                return true
            }
            return count
        }
    }

    @Test func findsEarlierVersions() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let before = try Prices(open())
        try before.set([("egg", "1", 100), ("egg", "3", 300), ("tea", "9", 100), ("tea", nil, 200)])
        try before.set([("egg", "2", 200)])
        before.task.close()
        let prices = try Prices(open())
        #expect(
            try [99, 100, 250, 400].map { try prices.price(of: "egg", at: $0) }
                == [nil, "1", "2", "3"])
        #expect(try [150, 200].map { try prices.price(of: "tea", at: $0) } == ["9", nil])
        var latest: [String: String] = [:]
        try prices.task.view(of: Store("prices", key: .utf8, value: .utf8))?.forEach {
            latest[$0] = $1
        }
        #expect(latest == ["egg": "3"])
        // The history's time survives the restart, so a record older than the retention period is
        // rejected.
        try prices.set([("salt", "5", 1300)])
        try prices.set([("egg", "0", 299)])
        #expect(prices.task.skipped == [.late: 1])
        prices.task.close()
    }

    @Test func deletesVersionsOlderThanHistory() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let prices = try Prices(open())
        for time in 0..<50 {
            try prices.set((0..<10).map { ("\($0)", "\(time)", Int64(time * 100 + $0)) })
        }
        // Each key has two entries for each value within the one-second history.
        #expect(try (200...250).contains(prices.entries()))
        try prices.set((0..<10).map { ("\($0)", nil, 10_000) })
        try prices.set([("last", "1", 20_000)])
        try prices.set([])
        #expect(try prices.entries() == 2)
        #expect(try prices.price(of: "last", at: 20_000) == "1")
        prices.task.close()
    }

    /// A standby receives only the changelog, not the input records.
    @Test(arguments: [true, false]) func standbysDropExpiredWindows(isOnDisk: Bool) throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let topology = try Topology("app") { flow in
            _ = flow.stream(Topic("in", key: .utf8, value: .utf8))
                .windows(.tumbling(.seconds(60))).count("n")
        }
        let task = StreamTask(
            topology, topology.parts[0], partition: 1, storage: isOnDisk ? try open() : nil)
        let changelog = TopicPartition(topic: "app-n-changelog", partition: 1)
        let minutes: [Int64] = Array(0..<1000)
        let records = try minutes.map { minute in
            let key = Array("k".utf8) + (try Format.int64.bytes(minute * 60_000)) + [0, 0, 0, 0]
            return ProducerRecord(
                topic: changelog.topic, key: key, value: try Format.int64.bytes(minute),
                timestamp: minute * 60_000)
        }
        for record in ConsumerBatch(records, of: changelog, from: Offset(0)).records {
            try task.restore(record)
        }
        try task.writeRestored()
        let windows = try task.windows(of: "k", in: Store("n", key: .utf8, value: .int64))
        #expect(windows?.last?.value == 999)
        #expect((1...5).contains(windows?.count ?? 0))
        task.close()
    }

    @Test func recreatesFilesAfterPowerLoss() throws {
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let storage = try open()
        try storage.write(changes([("a", "1")]))
        storage.close()
        let mark = "\(folder)/app/0_1/in-use"
        #expect(!FileManager.default.fileExists(atPath: mark))
        try "another boot".write(toFile: mark, atomically: true, encoding: .utf8)
        let again = try open()
        #expect(try all(again) == [])
        again.close()
    }
}

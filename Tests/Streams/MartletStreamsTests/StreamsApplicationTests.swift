import DiskStates
import Foundation
import MartletClient
import MartletStreams
import MartletTesting
import TestSupport
import Testing

/// Applications on a broker.
@Suite struct StreamsApplicationTests {
    private let lines = Topic("lines", key: .utf8, value: .utf8)
    private let counts = Topic("counts", key: .utf8, value: .int64)

    private func counting() throws -> Topology {
        try Topology("word-count") { flow in
            flow.stream(lines)
                .flatMapValues { $0.split(separator: " ").map(String.init) }
                .rekey("by-word", as: .utf8) { $0.value }
                .count("words")
                .to(counts)
        }
    }

    private func broker() async throws -> Martlet {
        let martlet = try await Martlet.run { $0.defaultPartitions = 3 }
        let admin = try Admin(bootstrap: martlet.bootstrap)
        for topic in ["lines", "counts"] { try await admin.createTopic(topic, partitions: 3) }
        await admin.close()
        return martlet
    }

    private func start(
        _ martlet: Martlet, _ guarantee: StreamsSettings.Guarantee
    ) throws -> (StreamsApplication, Task<Void, any Error>) {
        let application = try StreamsApplication(try counting(), bootstrap: martlet.bootstrap) {
            $0.guarantee = guarantee
            $0.commitInterval = .milliseconds(100)
        }
        return (application, Task { try await application.run() })
    }

    private func write(_ texts: [String], _ martlet: Martlet) async throws {
        let producer = try Producer(bootstrap: martlet.bootstrap)
        for (number, text) in texts.enumerated() {
            try await producer.enqueue(
                ProducerRecord(topic: "lines", key: "\(number)", value: text))
        }
        try await producer.close()
    }

    /// Reads `counts` until `isComplete`. Returns the latest count of each word and the number of
    /// records.
    private func read(
        _ martlet: Martlet, _ isComplete: ([String: Int64]) -> Bool
    ) async throws -> (latest: [String: Int64], records: Int) {
        let consumer = try Consumer(bootstrap: martlet.bootstrap) {
            $0.offsetReset = .earliest
            $0.isolation = .readCommitted
        }
        try await consumer.assign(topic: "counts")
        var latest: [String: Int64] = [:]
        var records = 0
        let end = ContinuousClock.now + .seconds(20)
        while !isComplete(latest), ContinuousClock.now < end {
            guard let batch = try await consumer.poll(timeout: .seconds(1)) else { continue }
            for record in batch.records {
                let word = String(decoding: record.key ?? [], as: UTF8.self)
                latest[word] = try Format.int64.value(record.value ?? [])
                records += 1
            }
        }
        await consumer.close()
        return (latest, records)
    }

    @Test(arguments: [StreamsSettings.Guarantee.atLeastOnce, .exactlyOnce])
    func continuesCountingAfterRestart(guarantee: StreamsSettings.Guarantee) async throws {
        let martlet = try await broker()
        for round in 1...2 {
            let (application, work) = try start(martlet, guarantee)
            try await write(["to be or", "not to be"], martlet)
            let expected = ["to": 2, "be": 2, "or": 1, "not": 1].mapValues { Int64($0 * round) }
            let (latest, records) = try await read(martlet) { $0 == expected }
            #expect(latest == expected)
            let words = Store("words", key: .utf8, value: .int64)
            #expect(try application.value(of: "to", in: words) == expected["to"])
            var sum: Int64 = 0
            try application.forEach(in: words) { sum += $1 }
            #expect(sum == Int64(6 * round))
            let lengths = Store("words", key: .utf8, value: .utf8)
            #expect(throws: StateStorageError.self) {
                try application.value(of: "to", in: lengths)
            }
            #expect(records == 6 * round, "each word is counted once")
            application.stop()
            try await work.value
        }
        try await martlet.stop()
    }

    @Test func instancesShareTheWork() async throws {
        let martlet = try await broker()
        let (first, work) = try start(martlet, .exactlyOnce)
        try await write((0..<500).map { "w\($0 % 50)" }, martlet)
        _ = try await read(martlet) { $0.count == 50 }
        let (second, moreWork) = try start(martlet, .exactlyOnce)
        try await write((0..<500).map { "w\($0 % 50)" }, martlet)
        first.stop()
        try await work.value
        try await write((0..<500).map { "w\($0 % 50)" }, martlet)
        let (latest, records) = try await read(martlet) {
            $0.count == 50 && $0.values.allSatisfy { $0 == 30 }
        }
        #expect(latest.values.allSatisfy { $0 == 30 } && records == 1500)
        second.stop()
        try await moreWork.value
        try await martlet.stop()
    }

    /// With a standby, the next owner already has the state. State on disk is reused after a
    /// restart.
    @Test func keepsStateInStandbysAndOnDisk() async throws {
        let martlet = try await broker()
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(
            "states-\(UUID().uuidString)"
        ).path
        defer { try? FileManager.default.removeItem(atPath: folder) }
        func application(_ name: String) throws -> StreamsApplication {
            try StreamsApplication(try counting(), bootstrap: martlet.bootstrap) {
                $0.commitInterval = .milliseconds(100)
                $0.states = DiskStates("\(folder)/\(name)")
            }
        }
        let first = try application("first")
        let second = try application("second")
        let work = Task { try await first.run() }
        try await write(["a b", "c d", "a"], martlet)
        _ = try await read(martlet) { $0 == ["a": 2, "b": 1, "c": 1, "d": 1] }
        let moreWork = Task { try await second.run() }
        let words = Store("words", key: .utf8, value: .int64)
        // Both instances have every task, as active or as standby.
        try await eventually {
            try ["a", "b", "c", "d"].allSatisfy {
                try second.value(of: $0, in: words) == first.value(of: $0, in: words)
                    && second.value(of: $0, in: words) != nil
            }
        }
        first.stop()
        try await work.value
        try await write(["a"], martlet)
        let expected: [String: Int64] = ["a": 3, "b": 1, "c": 1, "d": 1]
        let latest = try await read(martlet) { $0 == expected }.latest
        #expect(latest == expected)
        second.stop()
        try await moreWork.value
        let third = try application("second")
        let lastWork = Task { try await third.run() }
        try await eventually { try third.value(of: "a", in: words) == 3 }
        third.stop()
        try await lastWork.value
        try await martlet.stop()
    }

    @Test func unreadableRecordStopsApplication() async throws {
        let martlet = try await broker()
        let numbers = Topic("lines", key: .utf8, value: .int64)
        let topology = try Topology("numbers") { $0.stream(numbers).to(counts) }
        let application = try StreamsApplication(topology, bootstrap: martlet.bootstrap)
        try await write(["words"], martlet)
        let error = await #expect(throws: TaskFailure.self) { try await application.run() }
        #expect(error?.fault.cause == .unreadable)
        try await martlet.stop()
    }
}

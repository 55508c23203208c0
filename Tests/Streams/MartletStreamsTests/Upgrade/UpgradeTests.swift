import DiskStates
import Foundation
import KafkaWire
import MartletClient
import MartletStreams
import MartletTesting
import TestSupport
import Testing

@testable import StreamsCore

/// The application in `UpgradeFixture` continues from the data that afffd38 stored.
@Suite struct UpgradeTests {
    private typealias Fixture = UpgradeFixture
    private typealias Logs = [TopicPartition: [ProducerRecord]]

    private let resultPartition = TopicPartition(topic: Fixture.results.name, partition: 0)

    /// Runs `body` with a node on a copy of the recorded data, and the path of its disk state.
    private func withRecording(_ body: (Martlet, String) async throws -> Void) async throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "upgrade-\(UUID())")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { #expect(throws: Never.self) { try FileManager.default.removeItem(at: directory) } }
        let archive = URL(filePath: #filePath).deletingLastPathComponent()
            .appending(path: "../Golden/afffd38.tar.gz")
        // With -m the files count as new, so that DiskStates does not discard them for their age.
        let tar = try Process.run(
            URL(filePath: "/usr/bin/env"),
            arguments: ["tar", "-xzmf", archive.path, "-C", directory.path])
        try await eventually { !tar.isRunning }
        try #require(tar.terminationStatus == 0)
        let martlet = try await Martlet.run { $0.directory = "\(directory.path)/node" }
        try await body(martlet, "\(directory.path)/states")
        try await martlet.stop()
    }

    /// Reads topics of one partition to their ends.
    private func read(_ topics: [String], _ martlet: Martlet) async throws -> Logs {
        let consumer = try Consumer(bootstrap: martlet.bootstrap) { $0.offsetReset = .earliest }
        let partitions = topics.map { TopicPartition(topic: $0, partition: 0) }
        let ends = try await consumer.endOffsets(partitions)
        try consumer.assign(partitions)
        var logs: Logs = [:]
        try await eventually {
            while let batch = try await consumer.poll(timeout: .milliseconds(50)) {
                for record in batch.records {
                    let copy = ProducerRecord(
                        topic: record.topic, key: record.key, value: record.value,
                        timestamp: record.timestamp)
                    logs[batch.partition, default: []].append(copy)
                }
            }
            return try ends.allSatisfy {
                try consumer.position(of: $0.key) ?? Offset(0) >= $0.value
            }
        }
        await consumer.close()
        return logs
    }

    private func send(_ batches: [[ProducerRecord]], to test: TopologyTest) throws {
        for record in batches.joined() {
            let topic = Topic(record.topic, key: .bytes, value: .bytes)
            try test.send(record.value, key: record.key, at: record.timestamp, to: topic)
        }
    }

    /// Returns the last result of each key, without deleted keys. Keys are escaped to ASCII.
    private func latest(_ results: [ProducerRecord]?) -> [String: String] {
        var latest: [String: String] = [:]
        for record in results ?? [] {
            let key = String(decoding: record.key ?? [], as: UTF8.self).unicodeScalars
            latest[key.map { $0.escaped(asASCII: true) }.joined()] = record.value.map {
                String(decoding: $0, as: UTF8.self)
            }
        }
        return latest
    }

    /// Returns the results of processing all input with the current version.
    private func expectedResults() throws -> [String: String] {
        let test = TopologyTest(try Fixture.topology())
        try send(Fixture.inputBeforeUpgrade() + Fixture.inputAfterUpgrade(), to: test)
        var expected = latest(test.logs[resultPartition])
        #expect(expected["count ann"] == "9" && expected["rekeyed ann"] == "9")
        #expect(expected["inner o3"] == "o3@21000 Cyd" && expected["left o2"] == "o2@21000 -")
        // afffd38 counted both spellings under the first one. That count stays with it.
        expected[#"words caf\u{00E9}"#] = "4"
        expected[#"words cafe\u{0301}"#] = "1"
        return expected
    }

    private func check(
        _ results: [ProducerRecord]?, recorded: Int, against expected: [String: String]
    ) {
        let actual = latest(results)
        for key in Set(actual.keys).union(expected.keys).sorted() {
            #expect(actual[key] == expected[key], "\(key)")
        }
        let keys = (results ?? []).map { String(decoding: $0.key ?? [], as: UTF8.self) }
        var emitted = Set(keys.prefix(recorded))
        for key in keys.dropFirst(recorded) where key.hasPrefix("final-") {
            let isNew = emitted.insert(key).inserted
            #expect(isNew, "\(key) was emitted again")
        }
    }

    /// The topology gains a repartition topic, which renumbers tasks and their state directories.
    @Test(arguments: [false, true]) func rejoinsGroupAndContinues(usesDisk: Bool) async throws {
        let expected = try expectedResults()
        try await withRecording { martlet, states in
            let topics = [resultPartition.topic]
            let recorded = try await read(topics, martlet)[resultPartition]?.count ?? 0
            try await Fixture.produce(
                Array(Fixture.inputAfterUpgrade().joined()), to: martlet.bootstrap)
            let topology = try Fixture.topology()
            let application = try StreamsApplication(topology, bootstrap: martlet.bootstrap) {
                $0.commitInterval = .milliseconds(100)
                if usesDisk { $0.states = DiskStates(states) }
            }
            let work = Task { try await application.run() }
            try await eventually {
                try await latest(read(topics, martlet)[resultPartition]) == expected
            }
            application.stop()
            try await work.value
            let results = try await read(topics, martlet)[resultPartition]
            check(results, recorded: recorded, against: expected)
        }
    }

    /// Returns a test driver that continues from the recorded topics and offsets.
    private func driver(on martlet: Martlet, usesStorage: Bool) async throws -> TopologyTest {
        let admin = try Admin(bootstrap: martlet.bootstrap)
        let test = TopologyTest(try Fixture.topology(), usesStorage: usesStorage)
        test.committed = try await admin.listGroupOffsets(Fixture.applicationID)
        test.logs = try await read(admin.listTopics().map(\.name), martlet)
        await admin.close()
        // The driver's offsets start at 0, but the application has purged its repartition topics.
        let consumer = try Consumer(bootstrap: martlet.bootstrap)
        for (partition, end) in try await consumer.endOffsets(Array(test.committed.keys)) {
            let purged = Int(end.rawValue) - (test.logs[partition]?.count ?? 0)
            let filler = ProducerRecord(topic: partition.topic, key: [], value: [], timestamp: 0)
            test.logs[partition, default: []].insert(
                contentsOf: repeatElement(filler, count: purged), at: 0)
        }
        await consumer.close()
        return test
    }

    /// Returns the last record of each key, unless it is a tombstone.
    private func compacted(_ log: [ProducerRecord]) -> [ProducerRecord] {
        var seen: Set<[UInt8]?> = []
        return log.reversed()
            .filter { seen.insert($0.key).inserted && $0.value != nil }
            .reversed()
    }

    @Test(arguments: [false, true])
    func deletedKeysStayDeletedAfterCompaction(usesStorage: Bool) async throws {
        let expected = try expectedResults()
        try await withRecording { martlet, _ in
            let test = try await driver(on: martlet, usesStorage: usesStorage)
            let recorded = test.logs[resultPartition]?.count ?? 0
            let customers = TopicPartition(topic: "upgrade-customers-changelog", partition: 0)
            let storedKeys = Set((test.logs[customers] ?? []).map(\.key))
            #expect(storedKeys.count > 4, "the recording has several encodings of its 4 keys")
            try test.restart()
            // With a storage, this restart has to find the aliases there.
            try test.commit()
            try test.restart()
            try send(Fixture.inputAfterUpgrade(), to: test)
            check(test.logs[resultPartition], recorded: recorded, against: expected)

            let reference = TopologyTest(try Fixture.topology())
            try send(Fixture.inputBeforeUpgrade() + Fixture.inputAfterUpgrade(), to: reference)
            let results = try [test, reference].map { try resultsAfterCompaction(of: $0) }
            #expect(results[0] == results[1])
            #expect(results[0]["table-join bob"] == "m -" && results[0]["table-join gone"] == "m -")
            #expect(results[0]["inner o3"] == "o3@21000 Cyrus" && results[0]["inner o5"] == nil)
        }
    }

    /// Restores from compacted changelogs whose tombstones have expired, and uses every key.
    private func resultsAfterCompaction(of source: TopologyTest) throws -> [String: String] {
        let test = TopologyTest(try Fixture.topology())
        test.logs = source.logs
        test.committed = source.committed
        for (partition, log) in test.logs where partition.topic.hasSuffix("-changelog") {
            test.logs[partition] = compacted(log)
        }
        test.logs[resultPartition] = []
        try test.restart()
        let visits = ["ann", "bob", "cy", "dee", "gone"].map { ($0, Optional("m")) }
        let names = [("bob", "Bobby"), ("cy", Optional("Cyrus"))]
        try send(
            [
                Fixture.batch(Fixture.events, visits, from: 300_000),
                Fixture.batch(Fixture.customers, names, from: 301_000),
            ], to: test)
        return latest(test.logs[resultPartition])
    }
}

import ClientCore
import Foundation
import KafkaRecords
import KafkaText
import KafkaWire
import TestSupport
import Testing

@testable import StreamsCore

/// `StoredStateFixture` continues from the state that aa34933 stored. See `Golden/README.md`.
@Suite struct StoredStateTests {
    enum Source: CaseIterable {
        case changelogs, changelogsIntoStorage, storage
    }

    private static let newRecording = ProcessInfo.processInfo.environment["RECORD_STREAMS_STATE"]

    @Test(.enabled(if: newRecording != nil)) func recordsState() throws {
        try (recording().joined(separator: "\n") + "\n")
            .write(toFile: #require(Self.newRecording), atomically: true, encoding: .utf8)
    }

    @Test(arguments: Source.allCases) func continuesFromReleasedState(source: Source) throws {
        let lines = try released()
        let test = TopologyTest(
            try StoredStateFixture.topology(), usesStorage: source != .changelogs)
        for line in lines { try load(line.components(separatedBy: " "), from: source, into: test) }
        try test.restart()
        #expect(try resultsAfterUpgrade(test) == lines.filter { $0.hasPrefix("result ") })
    }

    /// A downgrade depends on this.
    @Test func storesTheSameBytesAsTheRelease() throws {
        #expect(try Set(recording()).symmetricDifference(released()) == [])
    }

    private func released() throws -> [String] {
        let file = Repository.file("Tests/Streams/StreamsCoreTests/Golden/aa34933.txt")
        return try String(contentsOf: file, encoding: .utf8).split(separator: "\n").map(String.init)
    }

    /// Returns the state before the upgrade, and the results of continuing without a restart.
    private func recording() throws -> [String] {
        let test = TopologyTest(try StoredStateFixture.topology(), usesStorage: true)
        try StoredStateFixture.sendInputBeforeUpgrade(to: test)
        test.logs[TopicPartition(topic: StoredStateFixture.results.name, partition: 0)] = nil
        var lines: [String] = []
        for record in test.logs.sorted(by: { $0.key < $1.key }).flatMap(\.value) {
            let fields = [record.topic, "\(record.timestamp ?? -1)", hex(record.key)]
            let headers = record.headers.flatMap { [$0.key, hex($0.value)] }
            lines.append(
                [["record"], fields, [hex(record.value)], headers].joined().joined(separator: " "))
        }
        for (partition, committed) in test.committed.sorted(by: { $0.key < $1.key }) {
            lines.append("offset \(partition.topic) \(committed.offset) \(committed.metadata)")
        }
        for task in test.tasks {
            let changelogs = test.logs.filter { task.changelogs[$0.key] != nil }
            try task.keep(changelogs.mapValues { Offset(Int64($0.count)) })
            let part = task.part.number
            try test.storages?[TaskID(part: part, partition: 0)]?.scan(from: []) { key, value in
                lines.append("entry \(part) \(hex(key.copy(from: 0))) \(hex(value.copy(from: 0)))")
                return true
            }
        }
        return try lines + resultsAfterUpgrade(test)
    }

    private func resultsAfterUpgrade(_ test: TopologyTest) throws -> [String] {
        try StoredStateFixture.sendInputAfterUpgrade(to: test)
        return try test.read(StoredStateFixture.results).map {
            let header = String(decoding: $0.headers.first?.value ?? [0x2d], as: UTF8.self)
            return "result \($0.key ?? "-") \($0.value ?? "-") \($0.timestamp) \(header)"
        }
    }

    private func load(_ words: [String], from source: Source, into test: TopologyTest) throws {
        let partition = TopicPartition(topic: words[1], partition: 0)
        switch words[0] {
        case "record" where source != .storage || !words[1].hasSuffix("-changelog"):
            let headers = stride(from: 5, to: words.count, by: 2).map {
                RecordHeader(key: words[$0], value: Hex.decode(words[$0 + 1].utf8))
            }
            test.logs[partition, default: []].append(
                ProducerRecord(
                    topic: words[1], key: Hex.decode(words[3].utf8),
                    value: Hex.decode(words[4].utf8), headers: headers, timestamp: Int64(words[2])))
        case "offset":
            let offset = Offset(try #require(Int64(words[2])))
            test.committed[partition] = CommittedOffset(offset, metadata: words[3])
        case "entry" where source == .storage:
            var changes = StateChanges()
            changes.set(try #require(Hex.decode(words[2].utf8)), Hex.decode(words[3].utf8))
            let task = TaskID(part: try #require(Int(words[1])), partition: 0)
            try test.storages?[task]?.write(changes)
        default: break
        }
    }

    private func hex(_ bytes: [UInt8]?) -> String { bytes.map { Hex.encode($0) } ?? "-" }
}

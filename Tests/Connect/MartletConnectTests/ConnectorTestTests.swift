import Foundation
import Synchronization
import Testing

@testable import MartletConnect

/// A source that counts in batches of five. `flaw` selects a common source connector bug.
private struct Numbers: SourceConnector {
    static let className = "org.example.NumbersConnector"
    struct Settings: ConnectorSettings {
        var flaw: String
    }
    let flaw: String

    init(_ settings: Settings, _ task: TaskContext) { flaw = settings.flaw }

    static func deliversExactlyOnce(_ settings: Settings) -> Bool? {
        settings.flaw == "exact" || settings.flaw == "claims to be exact"
    }

    func batches(after offsets: SourceOffsets) -> AsyncThrowingStream<[SourceRecord], any Error> {
        let next = Mutex(offsets[["counter": .int32(1)]]?["next"]?.integer ?? 0)
        return AsyncThrowingStream {
            let first = next.withLock { next in
                defer { next += 5 }
                return next
            }
            guard first < 100 else {
                if flaw == "never ends" { try await Task.sleep(for: .seconds(3600)) }
                return nil
            }
            return (first..<min(100, first + 5)).map { number in
                let after =
                    switch flaw {
                    case "the batch's offset": first + 5
                    case "claims to be exact": number
                    default: number + 1
                    }
                return SourceRecord(
                    ConnectRecord(topic: "t", value: SchemaAndValue(.int64, .int64(number))),
                    sourcePartition: ["counter": .int32(1)], sourceOffset: ["next": .int64(after)])
            }
        }
    }
}

/// A sink that buffers records. The flawed variant empties its buffer only when it is stopped.
private actor Buffering: SinkConnector {
    static let className = "org.example.BufferingConnector"
    static let systems = Mutex<[String: [ConnectValue]]>([:])
    struct Settings: ConnectorSettings {
        var system: String
        var flushes: Bool
    }
    let settings: Settings
    private var buffer: [ConnectValue] = []

    init(_ settings: Settings, _ task: TaskContext) { self.settings = settings }

    func write(_ records: [SinkRecord]) {
        buffer += records.map(\.value.value)
        if buffer.count > 6 { empty() }
    }
    func flush() { if settings.flushes { empty() } }
    func stop() { empty() }

    private func empty() {
        let name = settings.system
        let values = buffer
        Self.systems.withLock { $0[name, default: []] += values }
        buffer = []
    }
}

/// Tests that the test kit passes correct connectors and detects faulty ones.
@Suite struct ConnectorTestTests {
    private let numbers = (0..<100).map { ConnectValue.int64($0) }

    @Test(arguments: 1...10) func passesCorrectSources(seed: UInt64) async throws {
        let again = try await ConnectorTest(["flaw": "none"], seed: seed)
            .read(Numbers.self, expecting: numbers)
        #expect(again.kills > 0 && again.repeated > 0)
        let exact = try await ConnectorTest(["flaw": "exact"], seed: seed)
            .read(Numbers.self, expecting: numbers)
        #expect(exact.kills > 0 && exact.repeated == 0)
    }

    @Test(arguments: [
        ("the batch's offset", "first missing value"), ("claims to be exact", "duplicate values"),
    ])
    func detectsFaultySources(flaw: String, words: String) async {
        let failure = await #expect(throws: ConnectorTest.Failure.self) {
            var test = ConnectorTest(["flaw": flaw])
            test.kills = 40
            _ = try await test.read(Numbers.self, expecting: numbers)
        }
        #expect(failure?.description.contains(words) == true)
    }

    @Test func reportsMissingValue() async {
        let failure = await #expect(throws: ConnectorTest.Failure.self) {
            var test = ConnectorTest(["flaw": "never ends"])
            test.timeout = .milliseconds(100)
            _ = try await test.read(Numbers.self, expecting: [.int64(-7)])
        }
        #expect(failure?.description.contains("the first missing value: int64(-7)") == true)
    }

    private func write(flushes: Bool) async throws -> ConnectorTest.Outcome {
        let system = UUID().uuidString
        let records = numbers.map { ConnectRecord(topic: "t", value: SchemaAndValue(.int64, $0)) }
        return try await ConnectorTest(["system": system, "flushes": "\(flushes)"])
            .write(records, to: Buffering.self) { Buffering.systems.withLock { $0[system] ?? [] } }
    }

    @Test func detectsSinkThatLosesFlushedRecords() async throws {
        let outcome = try await write(flushes: true)
        #expect(outcome.kills > 0 && outcome.uncommitted == 0)
        await #expect(throws: ConnectorTest.Failure.self) { try await write(flushes: false) }
    }

    @Test func fileSourceResumesAtExactOffset() async throws {
        let path = FileManager.default.temporaryDirectory.path + "/lines-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: path) }
        let lines = (0..<200).map { "line \($0)" }
        try lines.map { $0 + "\n" }.joined().write(toFile: path, atomically: true, encoding: .utf8)
        let outcome = try await ConnectorTest(["file": path, "topic": "t", "batch.size": "7"])
            .read(FileSource.self, expecting: lines.map { .string($0) })
        #expect(outcome.kills > 0 && outcome.repeated == 0)
    }
}

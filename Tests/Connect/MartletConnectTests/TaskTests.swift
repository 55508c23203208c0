import ConnectCore
import ConnectWorkerCore
import Foundation
import MartletClient
import MartletTesting
import Synchronization
import TestSupport
import Testing

@testable import MartletConnect

/// The writes that a test sink has received, and its scripted results.
private final class Target: Sendable {
    struct State {
        var writes: [[String]] = []
        /// The errors of the next writes, with `nil` for a success.
        var replies: [(any Error)?] = []
        var flushFailures = 0
    }
    let state = Mutex(State())

    func write(_ values: [String]) throws {
        let reply = state.withLock { state in
            state.writes.append(values)
            return state.replies.isEmpty ? nil : state.replies.removeFirst()
        }
        if let reply { throw reply }
    }

    /// All targets, by the name used in configs.
    static let all = Mutex<[String: Target]>([:])
}

private struct TestSink: SinkConnector {
    static let className = "org.example.TestSinkConnector"
    struct Settings: ConnectorSettings {
        var target: String
    }
    let target: Target

    init(_ settings: Settings, _ task: TaskContext) throws {
        guard let target = Target.all.withLock({ $0[settings.target] }) else {
            throw RunFailure("no target \(settings.target)")
        }
        self.target = target
    }
    func write(_ records: [SinkRecord]) throws {
        try target.write(records.map { $0.value.value.string ?? "" })
    }
    func flush() throws {
        let fails = target.state.withLock { state in
            defer { state.flushFailures = max(0, state.flushFailures - 1) }
            return state.flushFailures > 0
        }
        if fails { throw RetriableError("not yet") }
    }
}

/// Counts from the stored offset. Every fifth batch is a transient failure.
private struct TestSource: SourceConnector {
    static let className = "org.example.TestSourceConnector"
    struct Settings: ConnectorSettings {
        var topic: String
        var count: Int
    }
    let settings: Settings

    init(_ settings: Settings, _ task: TaskContext) { self.settings = settings }

    func batches(after offsets: SourceOffsets) -> AsyncThrowingStream<[SourceRecord], any Error> {
        let start = offsets[["counter": "a"]]?["next"]?.integer ?? 0
        let next = Mutex(start)
        return AsyncThrowingStream {
            let number = next.withLock { next in
                defer { next += 1 }
                return next
            }
            guard number < settings.count else { return nil }
            if number > start, number % 5 == 0 { throw RetriableError("try \(number) again") }
            let record = ConnectRecord(
                topic: settings.topic, value: SchemaAndValue(.string, .string("\(number)")))
            return [
                SourceRecord(
                    record, sourcePartition: ["counter": "a"],
                    sourceOffset: ["next": .int64(number + 1)])
            ]
        }
    }
}

@Suite struct TaskTests {
    private static func worker(
        _ bootstrap: String, _ folder: URL,
        sourceEnded: @escaping @Sendable (TaskID) -> Void = { _ in }
    ) async throws -> StandaloneWorker {
        let converter = "org.apache.kafka.connect.json.JsonConverter"
        return try await StandaloneWorker.start(
            properties: [
                "bootstrap.servers": bootstrap, "key.converter": converter,
                "value.converter": converter, "offset.flush.interval.ms": "20",
                "offset.storage.file.filename": folder.appendingPathComponent("offsets").path,
            ],
            connectors: [
                ConnectorPlugin(sink: TestSink.self), ConnectorPlugin(source: TestSource.self),
            ],
            hasAPI: false, sourceEnded: sourceEnded)
    }

    private static func folder() throws -> URL {
        let folder = FileManager.default.temporaryDirectory
            .appendingPathComponent("connect-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        return folder
    }

    private static func file(_ folder: URL, _ config: [String: String]) throws -> String {
        let path = folder.appendingPathComponent("\(config["name"] ?? "").properties")
        let text = config.map { "\($0.key)=\($0.value)\n" }.joined()
        try text.write(to: path, atomically: true, encoding: .utf8)
        return path.path
    }

    private static func produce(_ bootstrap: String, _ texts: [String]) async throws {
        let producer = try Producer(bootstrap: bootstrap)
        for text in texts {
            let value = #"{"schema":{"type":"string","optional":false},"payload":"\#(text)"}"#
            _ = try await producer.send(value, to: "in")
        }
        try await producer.close()
    }

    @Test(.martlet) func retriesBatchAndRoutesRejectedRecords() async throws {
        let martlet = try #require(Martlet.current)
        let folder = try Self.folder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let target = Target()
        target.state.withLock {
            $0.replies = [
                RetriableError("busy"), RetriableError("busy"), RejectedRecords([1: "odd"]),
            ]
        }
        Target.all.withLock { $0["a"] = target }
        try await Self.produce(martlet.bootstrap, ["1", "2", "3"])
        let worker = try await Self.worker(martlet.bootstrap, folder)
        try await worker.add(
            file: try Self.file(
                folder,
                [
                    "name": "s", "connector.class": "TestSink", "topics": "in", "target": "a",
                    "errors.tolerance": "all", "errors.deadletterqueue.topic.name": "letters",
                    "errors.deadletterqueue.topic.replication.factor": "1",
                ]))
        try await eventually { target.state.withLock { $0.writes.count } == 3 }
        let writes = target.state.withLock { $0.writes }
        #expect(writes == Array(repeating: ["1", "2", "3"], count: 3))
        let admin = try Admin(bootstrap: martlet.bootstrap)
        let place = TopicPartition(topic: "in", partition: 0)
        try await eventually {
            try await admin.listGroupOffsets("connect-s")[place]?.offset == Offset(3)
        }
        let letters = TopicPartition(topic: "letters", partition: 0)
        let end = try await admin.listOffsets([letters: .latest])[letters]
        #expect(try end?.get().offset == Offset(1))
        await admin.close()
        await worker.stop()
    }

    @Test(.martlet) func redeliversRecordsAfterFailedFlush() async throws {
        let martlet = try #require(Martlet.current)
        let folder = try Self.folder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let target = Target()
        target.state.withLock { $0.flushFailures = 1 }
        Target.all.withLock { $0["b"] = target }
        try await Self.produce(martlet.bootstrap, ["1", "2"])
        let worker = try await Self.worker(martlet.bootstrap, folder)
        try await worker.add(
            file: try Self.file(
                folder,
                ["name": "s", "connector.class": "TestSink", "topics": "in", "target": "b"]))
        try await eventually { target.state.withLock { $0.writes.flatMap { $0 }.count } == 4 }
        #expect(target.state.withLock { $0.writes.flatMap { $0 } } == ["1", "2", "1", "2"])
        await worker.stop()
    }

    @Test(.martlet) func commitsTheOffsetsOfARecreatedTopic() async throws {
        let martlet = try #require(Martlet.current)
        let folder = try Self.folder()
        defer { try? FileManager.default.removeItem(at: folder) }
        Target.all.withLock { $0["recreated"] = Target() }
        try await Self.produce(martlet.bootstrap, ["1", "2", "3"])
        let worker = try await Self.worker(martlet.bootstrap, folder)
        let config = [
            "name": "s", "connector.class": "TestSink", "topics": "in", "target": "recreated",
        ]
        try await worker.add(file: try Self.file(folder, config))
        let admin = try Admin(bootstrap: martlet.bootstrap)
        func committed() async throws -> Offset? {
            try await admin.listGroupOffsets("connect-s").values.first?.offset
        }
        try await eventually { try await committed() == Offset(3) }
        try await admin.deleteTopic("in")
        try await Self.produce(martlet.bootstrap, ["4"])
        try await eventually { try await committed() == Offset(1) }
        await worker.stop()
    }

    @Test(.martlet) func sourceResumesAfterRetriableErrors() async throws {
        let martlet = try #require(Martlet.current)
        let folder = try Self.folder()
        defer { try? FileManager.default.removeItem(at: folder) }
        let isEnded = Mutex(false)
        let worker = try await Self.worker(martlet.bootstrap, folder) { _ in
            isEnded.withLock { $0 = true }
        }
        try await worker.add(
            file: try Self.file(
                folder,
                ["name": "c", "connector.class": "TestSource", "topic": "out", "count": "12"]))
        try await eventually { isEnded.withLock { $0 } }
        await worker.stop()
        let consumer = try Consumer(bootstrap: martlet.bootstrap) { $0.offsetReset = .earliest }
        try await consumer.assign(topic: "out")
        var found: [String] = []
        for try await record in consumer.records {
            let value = PlainJSON.value(record.value ?? [])
            found.append(value?.map?["payload"]?.string ?? "")
            if found.count == 12 { break }
        }
        #expect(found == (0..<12).map { "\($0)" })
        await consumer.close()
    }
}

/// Tests the errors for a `connector.class` that selects no connector.
@Suite struct ConnectorLookupTests {
    @Test(arguments: [
        ("TwinConnector", "ambiguous; use one of the full names a.TwinConnector, b.TwinConnector"),
        ("Twin", "ambiguous; use one of the full names a.TwinConnector, b.TwinConnector"),
        ("Other", "the available classes are OnlyConnector, a.TwinConnector, b.TwinConnector."),
    ])
    func listsUsableNames(name: String, expected: String) {
        let connector = ConnectorPlugin(sink: TestSink.self)
        let plugins = ["b.TwinConnector", "a.TwinConnector", "a.OnlyConnector"].map { className in
            Plugin<ConnectorPlugin>(className) { _ in connector }
        }
        let table = PluginTable(plugins, suffix: "Connector")
        let error = #expect(throws: (any Error).self) {
            try table.connector(["connector.class": name])
        }
        #expect(String(describing: error).contains(expected))
    }
}

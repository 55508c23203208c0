import DiskStates
import Foundation
import MartletClient
import MartletStreams
import MartletTesting
import MetricsTestKit
import TestSupport
import Testing

/// Tests how operators control and observe a running application.
@Suite(.martlet) struct OperatingTests {
    private let words = Topic("words", key: .utf8, value: .utf8)
    private let counts = Store("counts", key: .utf8, value: .int64)

    private func application(
        state: String = "counts", _ log: LogLines = LogLines(), metrics: TestMetrics = .init(),
        _ configure: (inout StreamsSettings) -> Void = { _ in }
    ) throws -> StreamsApplication {
        let topology = try Topology("app") { _ = $0.stream(words).count(state) }
        return try StreamsApplication(
            topology, bootstrap: try bootstrap, logger: log.logger, metrics: metrics
        ) {
            $0.commitInterval = .milliseconds(50)
            configure(&$0)
        }
    }

    private var bootstrap: String { get throws { try #require(Martlet.current).bootstrap } }

    private func create(
        _ topic: String, partitions: Int32, _ configs: [String: String] = [:]
    ) async throws {
        let admin = try Admin(bootstrap: try bootstrap)
        try await admin.createTopic(topic, partitions: partitions, configs: configs)
        await admin.close()
    }

    private func write(_ keys: [String?], value: String = "x") async throws {
        let producer = try Producer(bootstrap: try bootstrap)
        for key in keys {
            try await producer.enqueue(ProducerRecord(topic: "words", key: key, value: value))
        }
        try await producer.close()
    }

    private func sum(_ application: StreamsApplication) throws -> Int64 {
        var sum: Int64 = 0
        try application.forEach(in: counts) { sum += $1 }
        return sum
    }

    @Test func pauseHoldsRecordsAndAppearsInMetrics() async throws {
        try await create("words", partitions: 2)
        let metrics = TestMetrics()
        let application = try application(metrics: metrics)
        let work = Task { try await application.run() }
        try await write(["a", "b", nil])
        try await eventually { application.status.map(\.processed).reduce(0, +) == 3 }
        application.pause()
        try await eventually { application.status.map(\.role) == [.paused, .paused] }
        try await write(["a", "c"])
        // The next report shows that the worker has looped for a second.
        let name = [("application-id", "app")]
        let gauge = try metrics.expectGauge("kafka.stream.active.tasks", name)
        let reports = gauge.values.count
        try await eventually { gauge.values.count >= reports + 2 }
        #expect(try sum(application) == 2 && gauge.lastValue == 2)
        application.resume()
        try await eventually { try sum(application) == 4 }
        #expect(application.status.map(\.role) == [.running, .running])
        #expect(application.status.compactMap { $0.skipped[.noKey] } == [1])
        application.stop()
        try await work.value
        #expect(try metrics.expectCounter("kafka.stream.process.total", name).totalValue == 5)
        let dropped = try metrics.expectCounter(
            "kafka.stream.dropped.records.total", name + [("cause", "noKey")])
        #expect(dropped.totalValue == 1)
    }

    @Test func addsAndRemovesWorkers() async throws {
        try await create("words", partitions: 4)
        let log = LogLines()
        let application = try application(log) { $0.guarantee = .exactlyOnce }
        #expect(!application.removeWorker())
        let work = Task { try await application.run() }
        let keys = (0..<40).map { "k\($0)" }
        try await write(keys)
        try await eventually { try sum(application) == 40 }
        application.addWorker()
        try await eventually { log.contain("released tasks") }
        try await write(keys)
        try await eventually { try sum(application) == 80 }
        #expect(application.workers == 2 && application.removeWorker())
        try await write(keys)
        try await eventually { try sum(application) == 120 && application.status.count == 4 }
        application.stop()
        try await work.value
    }

    @Test func newInstanceCopiesStateFromPeerWithinMemoryLimit() async throws {
        try await create("words", partitions: 1)
        let folder = FileManager.default.temporaryDirectory.path + "/states-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let log = LogLines()
        let metrics = TestMetrics()
        func onDisk(_ name: String) -> (inout StreamsSettings) -> Void {
            {
                $0.states = DiskStates("\(folder)/\(name)")
                $0.stateMemory = 100_000
                $0.commitInterval = .seconds(3600)
                $0.server = QueryServer(host: "127.0.0.1", port: 0, secret: "s")
            }
        }
        let first = try application(metrics: metrics, onDisk("first"))
        let work = Task { try await first.run() }
        try await write((0..<2000).map { "k\($0)" })
        let commits = try metrics.expectCounter(
            "kafka.stream.commit.total", [("application-id", "app")])
        try await eventually { try sum(first) == 2000 && commits.totalValue > 0 }
        let second = try application(log, onDisk("second"))
        let moreWork = Task { try await second.run() }
        try await eventually { log.contain("bytes of task 0_0 from 127.0.0.1") }
        first.stop()
        try await work.value
        try await write(["k7"])
        try await eventually { try second.value(of: "k7", in: counts) == 2 }
        #expect(try sum(second) == 2001)
        #expect((1...100_000).contains(second.status[0].memory))
        second.stop()
        try await moreWork.value
    }

    @Test func differentTopologyWaitsForEmptyGroup() async throws {
        try await create("words", partitions: 1)
        let old = try application()
        let work = Task { try await old.run() }
        try await write(["a"])
        try await eventually { try sum(old) == 1 }
        let error = await #expect(throws: ClientError.self) {
            try await application(state: "others").run()
        }
        #expect(error?.description.contains("the group app runs a topology with different") == true)
        old.stop()
        try await work.value
        let new = try application(state: "others")
        let moreWork = Task { try await new.run() }
        try await write(["b"])
        let others = Store("others", key: .utf8, value: .int64)
        try await eventually { try new.value(of: "b", in: others) == 1 }
        #expect(try new.value(of: "a", in: others) == nil, "the group's offsets stay")
        new.stop()
        try await moreWork.value
    }

    @Test func reportsIncompatibleTopics() async throws {
        let log = LogLines()
        let topology = try Topology("app") { flow in
            let table = flow.table(Topic("rows", key: .utf8, value: .utf8), store: "t")
            _ = flow.stream(words).join(table) { $0 + $1 }
        }
        try await create("words", partitions: 2)
        let application = try StreamsApplication(
            topology, bootstrap: try bootstrap, logger: log.logger)
        let work = Task { try await application.run() }
        try await eventually { log.contain("Source topics rows are missing") }
        try await create("rows", partitions: 3)
        try await eventually { log.contain("same number of partitions") }
        application.stop()
        try await work.value
    }

    @Test func taskRestoresRecordsCommittedAfterOpenTransaction() async throws {
        try await create("words", partitions: 1)
        try await create("app-counts-changelog", partitions: 1, ["cleanup.policy": "compact"])
        func change(_ count: Int64) throws -> ProducerRecord {
            ProducerRecord(
                topic: "app-counts-changelog", key: Array("k".utf8),
                value: try Format.int64.bytes(count))
        }
        let killed = try Producer(bootstrap: try bootstrap) { $0.transactionalID = "killed" }
        _ = try await killed.beginTransaction()
        _ = try await killed.send(try change(100))
        let next = try Producer(bootstrap: try bootstrap)
        _ = try await next.send(try change(5))
        try await next.close()
        try await write(["k"])
        let application = try application { $0.guarantee = .exactlyOnce }
        let work = Task { try await application.run() }
        try await eventually {
            [.restoring(remaining: 2), .running].contains(application.status.first?.role)
        }
        try await killed.close()
        try await eventually { application.status.first?.processed == 1 }
        #expect(try application.value(of: "k", in: counts) == 6)
        application.stop()
        try await work.value
    }

    /// Each worker could block a thread while it waits for its offsets.
    @Test func startsStatelessTasksWithMoreWorkersThanCores() async throws {
        let workers = 2 * ProcessInfo.processInfo.activeProcessorCount
        try await create("words", partitions: Int32(workers))
        try await write((0..<100).map { "\($0)" })
        let topology = try Topology("app") { flow in
            flow.stream(words).to(Topic("copy", key: .utf8, value: .utf8))
        }
        let application = try StreamsApplication(topology, bootstrap: try bootstrap) {
            $0.workers = workers
        }
        let work = Task { try await application.run() }
        try await eventually { application.status.count { $0.role == .running } == workers }
        application.stop()
        try await work.value
    }

    /// - Parameter isOfTopic: Whether the size limit is the topic's rather than the producer's.
    @Test(arguments: [false, true], [StreamsSettings.Guarantee.atLeastOnce, .exactlyOnce])
    func oversizedResultFollowsFaultRule(
        isOfTopic: Bool, guarantee: StreamsSettings.Guarantee
    ) async throws {
        for topic in ["words", "letters"] { try await create(topic, partitions: 1) }
        try await create("long", partitions: 1, isOfTopic ? ["max.message.bytes": "1500"] : [:])
        let topology = try Topology("app") { flow in
            flow.stream(words).mapValues { String(repeating: $0, count: 1000) }
                .to(Topic("long", key: .utf8, value: .utf8))
        }
        let application = try StreamsApplication(topology, bootstrap: try bootstrap) {
            $0.faults = FaultDecision.send(to: "letters")
            $0.guarantee = guarantee
            if !isOfTopic { $0.producer = { $0.maxRequestSize = 1500 } }
        }
        try await write(["large"], value: "xx")
        try await write(["small"], value: "x")
        let work = Task { try await application.run() }
        try await eventually { application.status.first?.processed == 2 }
        #expect(application.status.first?.skipped == [.unsendable: 1])
        application.stop()
        try await work.value
        for (topic, key) in [("long", "small"), ("letters", "large")] {
            let consumer = try Consumer(bootstrap: try bootstrap) { $0.offsetReset = .earliest }
            try await consumer.assign(topic: topic)
            let batch = try await consumer.poll(timeout: .seconds(30))
            #expect(batch?.records.map(\.key) == [Array(key.utf8)])
            await consumer.close()
        }
    }
}

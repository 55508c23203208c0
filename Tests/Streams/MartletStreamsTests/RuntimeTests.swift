import Logging
import MartletClient
import MartletStreams
import MartletTesting
import ServiceLifecycle
import Synchronization
import TestSupport
import Testing

/// Async steps, subscriptions and the life cycle of applications on a broker.
@Suite(.martlet) struct RuntimeTests {
    private let log = LogLines()

    private func topic(_ name: String) -> Topic<String, String> {
        Topic(name, key: .utf8, value: .utf8)
    }

    private func record(_ value: String, to topic: String, _ partition: Int32) -> ProducerRecord {
        ProducerRecord(
            topic: topic, partition: partition, key: Array(value.utf8), value: Array(value.utf8))
    }

    private func application(
        _ configure: (inout StreamsSettings) -> Void = { _ in }, _ build: (Flow) -> Void
    ) throws -> StreamsApplication {
        try StreamsApplication(
            try Topology("app", build), bootstrap: try #require(Martlet.current).bootstrap,
            logger: log.logger
        ) {
            $0.commitInterval = .milliseconds(50)
            configure(&$0)
        }
    }

    @Test(arguments: [StreamsSettings.Guarantee.atLeastOnce, .exactlyOnce])
    func stuckCallBlocksOnlyItsTaskAndIsCancelled(guarantee: StreamsSettings.Guarantee) async throws
    {
        let node = try #require(Martlet.current)
        try await node.create("in", "out", partitions: 2)
        try await node.write([record("stuck", to: "in", 0), record("after", to: "in", 0)])
        let calls = Mutex((isStuck: true, started: 0, cancelled: 0))
        func start() throws -> (StreamsApplication, Task<Void, any Error>) {
            let application = try application {
                $0.guarantee = guarantee
                $0.callDrainTimeout = .milliseconds(50)
            } _: { flow in
                flow.stream(topic("in")).mapValues(concurrency: 10, timeout: .seconds(600)) {
                    value in
                    calls.withLock { $0.started += 1 }
                    guard value == "stuck", calls.withLock({ $0.isStuck }) else { return value }
                    defer { calls.withLock { $0.cancelled += 1 } }
                    try await Task.sleep(for: .seconds(600))
                    return "not cancelled"
                }.to(topic("out"))
            }
            return (application, Task { try await application.run() })
        }
        let (first, work) = try start()
        try await eventually { calls.withLock { $0.started > 0 } }
        try await node.write([record("other", to: "in", 1)])
        #expect(try await node.values("out", count: 1) == ["other"])
        first.stop()
        try await work.value
        try await eventually { calls.withLock { $0.cancelled == 1 } }
        #expect(log.contain("cancelling the calls of task 0_0"))
        calls.withLock { $0.isStuck = false }
        let (second, moreWork) = try start()
        #expect(try await node.values("out", count: 3) == ["after", "other", "stuck"])
        second.stop()
        try await moreWork.value
    }

    @Test func tasksWithCallsMoveBetweenWorkersExactlyOnce() async throws {
        let node = try #require(Martlet.current)
        try await node.create("in", "out", partitions: 4)
        let application = try application {
            $0.guarantee = .exactlyOnce
        } _: { flow in
            flow.stream(topic("in")).mapValues(concurrency: 8) { value in
                try await Task.sleep(for: .milliseconds(10))
                return value
            }.to(topic("out"))
        }
        let work = Task { try await application.run() }
        var written: [String] = []
        try await eventually { application.status.count == 4 }
        application.addWorker()
        try await eventually {
            let values = (0..<8).map { "\(written.count + $0)" }
            try await node.write(values.enumerated().map { record($1, to: "in", Int32($0 % 4)) })
            written += values
            return log.contain("released tasks")
        }
        #expect(try await node.values("out", count: written.count) == written.sorted())
        application.stop()
        try await work.value
    }

    @Test func patternFindsNewTopicsOfAnySize() async throws {
        let node = try #require(Martlet.current)
        try await node.create("out", "other")
        let application = try application {
            $0.patternRefreshInterval = .milliseconds(100)
        } _: {
            $0.stream(matching: "in-.*", key: .utf8, value: .utf8).to(topic("out"))
        }
        let work = Task { try await application.run() }
        try await eventually { log.contain("no topic matches the pattern in-.*") }
        try await node.create("in-a")
        try await node.write([record("a", to: "in-a", 0), record("no", to: "other", 0)])
        #expect(try await node.values("out", count: 1) == ["a"])
        try await node.create("in-b", partitions: 3)
        try await node.write([record("b", to: "in-b", 2), record("c", to: "in-a", 0)])
        #expect(try await node.values("out", count: 3) == ["a", "b", "c"])
        application.stop()
        try await work.value
    }

    @Test func theOffsetOfADeletedTopicDoesNotReachItsSuccessor() async throws {
        let node = try #require(Martlet.current)
        func start() throws -> (StreamsApplication, Task<Void, any Error>) {
            let application = try application {
                $0.commitInterval = .seconds(600)
            } _: {
                $0.stream(topic("in")).to(topic("out"))
            }
            return (application, Task { try await application.run() })
        }
        let old = (0..<5).map { "a\($0)" }
        let new = (0..<8).map { "b\($0)" }
        try await node.create("in", "out")
        try await node.write(old.map { record($0, to: "in", 0) })
        let (first, work) = try start()
        #expect(try await node.values("out", count: old.count) == old)

        let admin = try Admin(bootstrap: node.bootstrap)
        try await admin.deleteTopic("in")
        try await admin.createTopic("in", partitions: 1)
        await admin.close()
        try await eventually { log.contain("belongs to a deleted topic with the same name") }
        first.stop()
        try await work.value

        try await node.write(new.map { record($0, to: "in", 0) })
        let (second, moreWork) = try start()
        try await eventually { try await node.values("out", count: old.count + 1).last == new.last }
        #expect(try await node.values("out", count: old.count + new.count) == old + new)
        second.stop()
        try await moreWork.value
    }

    @Test func gracefulShutdownOfAServiceGroupCommits() async throws {
        let node = try #require(Martlet.current)
        try await node.create("in", "out")
        try await node.write([record("a", to: "in", 0)])
        let application = try application {
            $0.commitInterval = .seconds(600)
        } _: {
            $0.stream(topic("in")).count("n", emit: .onCommit).changes()
                .mapValues(as: .utf8) { "\($0)" }.to(topic("out"))
        }
        let group = ServiceGroup(services: [application], logger: log.logger)
        let work = Task { try await group.run() }
        try await eventually { application.status.first?.processed == 1 }
        await group.triggerGracefulShutdown()
        try await work.value
        #expect(try await node.values("out", count: 1) == ["1"])
    }
}

import Foundation
import KafkaProtocol
import KafkaWire
import MartletClient
import MartletStreams
import MartletTesting
import TestSupport
import Testing

/// Applications that replace one of Kafka Streams on a broker.
@Suite(.martlet) struct ChangeOverTests {
    private static let classPath = ProcessInfo.processInfo.environment["KAFKA_STREAMS_CLASSPATH"]
    private let log = LogLines()

    private func application(
        _ job: String, _ configure: (inout StreamsSettings) -> Void = { _ in }
    ) throws -> StreamsApplication {
        try StreamsApplication(
            try TakeOverJobs.topology(job), bootstrap: try #require(Martlet.current).bootstrap,
            logger: log.logger, configure: configure)
    }

    @Test func needsAChangelogForEachStoreAndWaitsForTheClassicGroup() async throws {
        let node = try #require(Martlet.current)
        try await node.create("count-a", "count-out", "count-old-changelog")
        let admin = try Admin(bootstrap: node.bootstrap)
        var join = JoinGroupRequest()
        join.groupID = "count"
        join.protocolType = "stream"
        join.sessionTimeoutMs = 600_000
        join.rebalanceTimeoutMs = 600_000
        join.protocols = [.init(name: "stream")]
        var member = JoinGroupResponse()
        try await eventually("the coordinator has loaded") {
            member = try await admin.send(join, to: .group("count"), versions: 3...3).response
            return member.errorCode != KafkaError.coordinatorLoadInProgress.rawValue
                && member.errorCode != KafkaError.notCoordinator.rawValue
        }
        try #require(member.errorCode == 0)

        let error = await #expect(throws: TopologyError.self) {
            try await self.application("count").run()
        }
        #expect(error?.problems.first?.hasPrefix("cannot take over the store s from") == true)
        #expect(error?.problems.last?.contains("count-old-changelog") == true)

        let application = try application("count") { $0.newStores = ["s"] }
        let work = Task { try await application.run() }
        try await eventually { log.contain("the members of the group count use another protocol") }
        var leave = LeaveGroupRequest()
        leave.groupID = "count"
        leave.memberID = member.memberID
        _ = try await admin.send(leave, to: .group("count"), versions: 2...2)
        try await node.write([ProducerRecord(topic: "count-a", key: "k", value: "v")])
        #expect(try await node.values("count-out", count: 1) == ["1"])
        application.stop()
        try await work.value
        await admin.close()
    }

    @Test func rejectsAnEmptyStoreInPlaceOfAGeneratedOneOfAStreamsGroup() async throws {
        let node = try #require(Martlet.current)
        try await node.create("generated-in", "generated-out")
        func counting(in store: String) throws -> StreamsApplication {
            let topology = try Topology("generated") { flow in
                flow.stream(Topic("generated-in", key: .utf8, value: .utf8)).count(store)
                    .to(Topic("generated-out", key: .utf8, value: .int64))
            }
            return try StreamsApplication(topology, bootstrap: node.bootstrap, logger: log.logger)
        }
        let first = try counting(in: "KSTREAM-AGGREGATE-STATE-STORE-0000000001")
        let work = Task { try await first.run() }
        try await node.write([ProducerRecord(topic: "generated-in", key: "k", value: "v")])
        _ = try await node.read("generated-out", count: 1)
        first.stop()
        try await work.value

        let second = try counting(in: "s")
        let error = await #expect(throws: TopologyError.self) { try await second.run() }
        #expect(error?.problems.first?.hasPrefix("cannot take over the store s from") == true)
    }

    @Test(.enabled(if: classPath != nil, "needs KAFKA_STREAMS_CLASSPATH"))
    func continuesRunningJavaApplications() async throws {
        let node = try #require(Martlet.current)
        let jobs = [
            "unnamed", "left-join", "outer-join", "suppress", "tumbling-suppressed",
            "sessions-final",
        ]
        let cases = try JavaCase.all.get().filter { jobs.contains($0.job) && $0.seed == 0 }
        // Java's retention applies to wall-clock time, so the records must be recent. Whole
        // multiples of the window size keep them in their windows.
        let shift = Int64(Date().timeIntervalSince1970) * 1000
        func write(_ records: [ProducerRecord]) async throws {
            try await node.write(
                records.map {
                    ProducerRecord(
                        topic: $0.topic, key: $0.key, value: $0.value,
                        timestamp: ($0.timestamp ?? 0) + shift)
                })
        }
        for java in cases {
            try await node.create("\(java.job)-a", "\(java.job)-b", "\(java.job)-out")
            try await write(java.firstHalf)
        }
        try await runJava(jobs, node)
        for java in cases { try await write(java.secondHalf) }
        let applications = try jobs.map { job in
            try application(job) { $0.javaStores = TakeOverJobs.javaStores(job) }
        }
        let work = applications.map { application in Task { try await application.run() } }
        for java in cases {
            let found = try await node.read("\(java.job)-out", count: java.whole.count).map {
                JavaCase.line(key: $0.key, value: $0.value, $0.timestamp - shift)
                    .replacing(/\d{13}/) { "\((Int64($0.output) ?? 0) - shift)" }
            }
            #expect(found.sorted() == java.whole.sorted(), "\(java.job)")
        }
        for application in applications { application.stop() }
        for task in work { try await task.value }
    }

    private func runJava(_ jobs: [String], _ node: Martlet) async throws {
        let java = Process()
        java.executableURL = URL(filePath: "/usr/bin/env")
        let source = Repository.root.appending(
            path: "Tests/Streams/MartletStreamsTests/Golden/TakeOver.java")
        java.arguments =
            [
                "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", Self.classPath ?? "",
                source.path, node.bootstrap,
            ] + jobs
        try java.run()
        defer { if java.isRunning { java.terminate() } }
        try await eventually("Kafka Streams to commit its input") { !java.isRunning }
        try #require(java.terminationStatus == 0)
    }
}

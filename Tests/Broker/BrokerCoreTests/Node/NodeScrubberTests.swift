import KafkaProtocol
import KafkaSecurity
import KafkaWire
import LogStorage
import MetadataQuorum
import Testing

@testable import BrokerCore
@testable import PartitionCells

/// A node with the topics `a` and `b`, whose scrubber runs in virtual time.
private final class ScrubbedNode {
    private(set) var node: TestNode
    private var scrubber: NodeScrubber
    static let segment = "/data/b-0/00000000000000000000.log"

    init(_ configs: [String: String] = [:], valueBytes: Int = 10) throws {
        var access = Authorizer.Settings()
        access.allowsWithoutRules = true
        node = try TestNode(authorization: access) { $0.snapshotBytes = 300 }
        scrubber = NodeScrubber(environment: node.controller.environment, now: node.clock.now)
        let client = node.connect()
        for topic in ["a", "b"] {
            try client.createTopic(topic, configs: ["retention.ms": "-1"])
            for _ in 0..<4 {
                _ = try client.produce([String(repeating: "v", count: valueBytes)], to: topic)
            }
        }
        for (key, value) in configs { try set(key, value) }
    }

    var status: ScrubProgress.Status { node.view.scrub?.status ?? .init() }
    var waitMs: Int64 { scrubber.waitMs(node.view, now: node.clock.now) }
    func logged(_ text: String) -> Int { node.reports.all.count { $0.contains(text) } }

    func set(_ key: String, _ value: String?) throws {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "",
                configs: [
                    .init(
                        name: "martlet.scrub." + key, configOperation: value == nil ? 1 : 0,
                        value: value)
                ])
        ])
        try #require(try node.connect().call(request).responses.first?.errorCode == 0)
    }

    func restart() throws {
        node = try node.restartedAfterKill()
        scrubber = NodeScrubber(environment: node.controller.environment, now: node.clock.now)
    }

    /// Runs the scrubber until `isDone`. Returns the time that this took, in ms.
    @discardableResult
    func run(until isDone: (ScrubProgress.Status) -> Bool) throws -> Int64 {
        let start = node.clock.now.monotonicMs
        for _ in 0..<1000 where !isDone(status) {
            try #require(waitMs < .max, "nothing is scheduled")
            node.advance(ms: waitMs)
            node.carryOut(scrubber.step(node.view, now: node.clock.now) { $0(node.controller) })
        }
        try #require(isDone(status))
        return node.clock.now.monotonicMs - start
    }

    @discardableResult
    func scrub(_ request: String) throws -> Int64 {
        try set("request", request)
        return try run { $0.request == request && !$0.isRequestPending }
    }

    func flip(_ path: String, at position: Int) throws {
        let file = try node.fileSystem.open(path, .readWrite)
        let bytes = [try file.readBytes(at: position, count: 1)[0] ^ 1]
        try file.write(bytes.span.bytes, at: position)
    }
}

/// Tests the schedule, the rate and the reports of a node's scrubber.
@Suite struct NodeScrubberTests {
    @Test func startsAfterAnHourAndThenWeeklyAcrossRestarts() throws {
        let test = try ScrubbedNode()
        #expect(test.waitMs == NodeScrubber.resumeDelayMs)
        try test.run { $0.verifiedMs > 0 }
        let first = test.status.verifiedMs
        #expect(first == VirtualClock.startMs + 3_600_000 && test.status.totals.findings == 0)
        try test.restart()
        try test.run { $0.verifiedMs > first }
        #expect(test.status.verifiedMs == first + 604_800_000)
    }

    @Test(arguments: ["1", "1:b"]) func servesARequestOnce(_ request: String) throws {
        let test = try ScrubbedNode(["interval.ms": "0"])
        #expect(test.waitMs == .max)
        #expect(try test.scrub(request) < 1000 && test.status.requested.bytes > 0)
        #expect((test.status.verifiedMs > 0) == (request == "1"))
        try test.restart()
        try test.run { $0.request == request }
        #expect(test.waitMs == .max && test.status.totals.bytes == 0)
    }

    @Test(arguments: [("partition.metadata", 30), ("leader-epoch-checkpoint", 4)], [false, true])
    func rewritesAStateFile(file: (name: String, position: Int), isMissing: Bool) throws {
        let test = try ScrubbedNode()
        let files = test.node.fileSystem
        let path = "/data/b-0/\(file.name)"
        let original = try #require(try files.readFile(path, limit: 99))
        if isMissing { try files.remove(path) } else { try test.flip(path, at: file.position) }
        for request in ["1", "2"] { try test.scrub(request) }
        #expect(test.logged("\(path) failed verification") == 1)
        #expect(try files.afterPowerCut().readFile(path, limit: 99) == original)
    }

    @Test func keepsToTheRateAndAppliesAChangeAtOnce() throws {
        let test = try ScrubbedNode(["bytes.per.second": "100000"], valueBytes: 100_000)
        // The pass ends before the pause that follows its last read.
        #expect((5400..<9000).contains(try test.scrub("1")))
        try test.set("request", "2:a")
        try test.run { $0.request == "2:a" && $0.requested.bytes > 0 }
        #expect(test.waitMs >= 1000, "the first batch takes a second at this rate")
        try test.set("bytes.per.second", "\(Int64.max)")
        #expect(test.waitMs == 0)
    }

    @Test func pausesAndResumesFromTheStoredPosition() throws {
        let configs = ["bytes.per.second": "1024", "interval.ms": "1000"]
        let test = try ScrubbedNode(configs, valueBytes: 50_000)
        try test.run { $0.totals.bytes > 200_000 }
        #expect(test.status.isOverdue)
        try test.set("interval.ms", "0")
        try test.run { $0.remainingBytes == nil }
        #expect(test.waitMs == .max && !test.status.isOverdue)
        try test.restart()
        try test.set("interval.ms", "1000")
        try test.run { $0.verifiedMs > 0 }
        #expect((200_000..<220_000).contains(test.status.totals.bytes))
        #expect(test.status.verifiedMs == VirtualClock.startMs + 1000)
    }

    @Test func aTopicRequestInterruptsThePass() throws {
        let test = try ScrubbedNode()
        try test.run { $0.totals.bytes > 0 }
        try test.flip(ScrubbedNode.segment, at: 70)
        try test.scrub("1:a")
        try test.scrub("2:unknown")
        #expect(test.status.totals.findings == 0 && test.status.verifiedMs == 0)
        try test.run { $0.verifiedMs > 0 }
        #expect(test.status.totals.findings == 1 && test.status.requested.findings == 0)
    }

    @Test func handsDamageToTheRepairAndReportsIt() throws {
        let test = try ScrubbedNode()
        try test.flip(ScrubbedNode.segment, at: 70)
        try test.scrub("1")
        test.node.run(ms: 2000)
        let request = DescribeConfigsRequest(resources: [
            .init(resourceType: 4, resourceName: "1", configurationKeys: ["martlet.scrub.status"])
        ])
        let values = try test.node.connect().call(request).results[0].configs.compactMap(\.value)
        try #require(values.count == 2)
        #expect(values[0].contains(#""requestFindings":1"#))
        #expect(values[1].contains(#""offsets":"0-0","state":"blocked""#))
        // An ACL for another user hides first the topic, and then the cluster.
        for (type, name, entries) in [(Int8(2), "b", 1), (4, "kafka-cluster", 0)] {
            let rules = CreateAclsRequest(creations: [
                .init(
                    resourceType: type, resourceName: name, resourcePatternType: 3,
                    principal: "User:bob", host: "*", operation: 2, permissionType: 3)
            ])
            _ = try test.node.connect().call(rules)
            let configs = try test.node.connect().call(request).results[0].configs
            #expect(configs.count == entries)
            #expect(configs.allSatisfy { $0.value?.contains(#""hidden":1"#) == true })
        }
    }

    @Test func aSegmentThatIsRepairedMeanwhileIsNotReported() throws {
        let test = try ScrubbedNode(["request": "1:b"], valueBytes: 100_000)
        let cell = try #require(test.node.view.topic(named: "b")?[0])
        try test.flip(ScrubbedNode.segment, at: 400_000)
        // The next step reads the last of the four batches.
        try test.run { $0.totals.bytes > 300_000 }
        // The scrubber keeps reading the damaged file, whereas the repair finds an intact one.
        let files = test.node.fileSystem
        var bytes = try #require(try files.readFile(ScrubbedNode.segment, limit: 1 << 20))
        bytes[400_000] ^= 1
        try files.replaceFile(ScrubbedNode.segment, with: bytes)
        var outcome = MaintenanceOutcome()
        outcome.wakes = cell.locked { replica in
            replica.log.closeIdleFiles()
            return test.node.view.damage?.suspect(
                replica.log, at: .zero, reason: "", rewrites: true) ?? []
        }
        test.node.carryOut(outcome)
        test.node.run(ms: 2000)
        try test.run { !$0.isRequestPending }
        #expect(test.status.totals.findings == 0 && test.status.totals.bytes > 800_000)
    }

    @Test(arguments: [false, true]) func handsMetadataDamageToTheQuorum(snapshot: Bool) throws {
        let test = try ScrubbedNode(["request": "1"])
        let quorum = test.node.controller.quorum
        let segment = quorum.directory + "/00000000000000000000.log"
        let path = try #require(snapshot ? quorum.snapshotPaths.last : segment)
        try test.flip(path, at: 70)
        try test.scrub("1")
        #expect(test.logged("\(path) failed verification") == 1 && test.logged(path) > 1)
        try test.scrub("2")
        #expect(test.status.totals.findings == 1 && test.node.failure == nil)
    }

    @Test func aTopicThatIsReplacedMeanwhileIsNotReported() throws {
        let test = try ScrubbedNode(["request": "1:b"], valueBytes: 100_000)
        try test.run { $0.totals.bytes > 0 }
        let client = test.node.connect()
        _ = try client.call(DeleteTopicsRequest(topicNames: ["b"]), version: 5)
        try client.createTopic("b")
        _ = try client.produce(["v"], to: "b")
        try test.run { !$0.isRequestPending }
        #expect(test.status.totals.findings == 0 && test.status.totals.failures == 0)
    }

    @Test(arguments: ["00000000000000000000.log", "partition.metadata"], [false, true])
    func retriesAFailedRead(file: String, isPermanent: Bool) throws {
        let test = try ScrubbedNode(["request": "1"])
        test.node.fileSystem.fail(
            .init(
                operation: "read", prefix: "/data/a-0/" + file, code: 12, isPermanent: isPermanent))
        try test.run { $0.request == "1" && !$0.isRequestPending }
        #expect(test.status.requested.failures == (isPermanent ? 1 : 0))
        #expect(test.status.totals.findings == 0)
    }

    @Test func continuesWithoutItsCheckpoint() throws {
        let test = try ScrubbedNode(["request": "1"])
        try test.node.fileSystem.replaceFile("/data/martlet-scrub-checkpoint", with: [0, 0])
        test.node.fileSystem.fail(.init(suffix: "scrub-checkpoint.tmp", code: 28))
        try test.run { $0.verifiedMs > 0 }
        #expect(test.logged("martlet-scrub-checkpoint") == 2 && test.node.failure == nil)
    }
}

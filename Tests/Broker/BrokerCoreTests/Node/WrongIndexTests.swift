import KafkaProtocol
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore
@testable import PartitionCells

/// Tests nodes that start with a wrong time index for a segment that ends with a late record.
@Suite struct WrongIndexTests {
    private static let weekMs: Int64 = 7 * 86_400_000
    private static let index = "/data/t-0/00000000000000000000.timeindex"
    private static let configs = [
        "internal.segment.bytes": "300", "index.interval.bytes": "1", "retention.ms": "\(weekMs)",
    ]
    private let values = (0..<6).map { "v\($0)" }

    /// Returns a request for each value. The fourth, which ends the segment, is past retention.
    private func requests(now: Int64) throws -> [ProduceRequest] {
        try values.enumerated().map { number, value in
            let timestamp = number == 3 ? now - 2 * Self.weekMs : now
            return TestClient.produceRequest(
                try TestRecords.batch([(key: "k", value: value)], timestamp: timestamp), to: "t")
        }
    }

    /// Returns a node that has restarted with the index emptied, and whose store is down.
    private func tieredNode(_ configs: [String: String]) throws -> UploadingNode {
        let test = try UploadingNode(Self.configs.merging(configs) { $1 })
        test.stores.fails = { _ in TestStores.down }
        for request in try requests(now: VirtualClock.startMs) {
            _ = try test.node.connect().call(request, version: 12)
        }
        test.node.stop()
        try test.node.fileSystem.replaceFile(Self.index, with: [])
        try test.roll(backTo: test.node.fileSystem)
        return test
    }

    @Test func leaderKeepsTheRecordsOnAllReplicas() throws {
        let topic = try ReplicatedTopic(replicas: [2, 3], configs: Self.configs) { TestStores() }
        let cluster = topic.cluster
        for request in try requests(now: cluster.clock.now.wallMs) {
            _ = try cluster.ask(2, request, version: 12)
        }
        try topic.stop(2)
        let intact = try cluster.disks[2]?.readFile(Self.index, limit: 999)
        try cluster.disks[2]?.replaceFile(Self.index, with: [])
        try cluster.start(2)
        try topic.electPreferred(among: [2, 3])
        cluster[2].maintain { $0.applyRetention(now: cluster.clock.now.wallMs) }
        try topic.run(ms: 1000)
        #expect(try topic.values(0..<6) == values && topic.log(3).logStartOffset == .zero)
        #expect(topic.hasReported(Self.index, on: 2))
        #expect(try cluster[2].fileSystem.readFile(Self.index, limit: 999) == intact)
    }

    @Test(arguments: ["\(weekMs)", "-1"]) func storeGetsTheRightTimestamp(retention: String) throws
    {
        let test = try tieredNode(["retention.ms": retention])
        test.stores.fails = { _ in nil }
        test.run(seconds: 10)
        #expect(try test.starts == [0, 4] && test.hasReported(Self.index))
        #expect(try test.catalog.segments.map(\.maxTimestamp) == [VirtualClock.startMs])
    }

    @Test func compactionLagStillApplies() throws {
        let configs = ["cleanup.policy": "compact", "min.compaction.lag.ms": "\(Self.weekMs)"]
        var node = try TestNode()
        try node.connect().createTopic("t", configs: Self.configs.merging(configs) { $1 })
        for request in try requests(now: node.clock.now.wallMs) {
            _ = try node.connect().call(request, version: 12)
        }
        node.stop()
        try node.fileSystem.replaceFile(Self.index, with: [])
        node = try node.again(on: node.fileSystem.afterKill())
        node.cleanLogs()
        #expect(try node.connect().fetch("t").first?.text == "v0")
        #expect(node.reports.all.contains { $0.contains(Self.index) })
    }

    @Test func followerDoesNotCompactByItsCheckpointedHighWatermark() throws {
        let configs = Self.configs.merging(["cleanup.policy": "compact"]) { $1 }
        let topic = try ReplicatedTopic(replicas: [2, 3], configs: configs) { TestStores() }
        let cluster = topic.cluster
        for request in try requests(now: cluster.clock.now.wallMs) {
            _ = try cluster.ask(2, request, version: 12)
        }
        try topic.run(ms: 600)
        try topic.stop(3)
        cluster.isUnreachable = { $0 == 3 && !$1.to.isController }
        try cluster.start(3)
        try cluster.run { topic.cell(3)?.locked { $0.currentEpoch } != nil }
        let size = try topic.log(3).sizeInBytes
        cluster[3].cleanLogs()
        #expect(try topic.log(3).sizeInBytes == size)
        cluster.isUnreachable = { _, _ in false }
        try topic.awaitSync(of: [2, 3])
        try topic.run(ms: 600)
        cluster[3].cleanLogs()
        #expect(try topic.log(3).sizeInBytes < size)
    }

    @Test(arguments: [0, 1]) func roundOfRetentionReadsALimitedAmount(left: Int) throws {
        var node = try TestNode()
        try node.connect().createTopic("t", configs: Self.configs)
        for value in values { try node.connect().produce([value], to: "t") }
        node = try node.restarted()
        let cell = try #require(node.view.topic(named: "t")?[0])
        let later = node.clock.now.wallMs + 2 * Self.weekMs
        node.maintain {
            var outcome = MaintenanceOutcome()
            outcome.verifiedBytes = MaintenanceOutcome.maxVerifiedBytes - left
            $0.applyRetention(to: cell, now: later, &outcome)
            #expect(outcome.isRetentionUnfinished)
            return outcome
        }
        #expect(cell.locked { $0.log.logStartOffset.rawValue } == Int64(4 * left))
        node.maintain { $0.applyRetention(now: later) }
        #expect(cell.locked { $0.log.logStartOffset } == Offset(6))
    }
}

extension TestNode {
    fileprivate func cleanLogs() {
        let cleaner = NodeCleaner(environment: controller.environment, seed: 1)
        carryOut(cleaner.round(view, now: clock.now.wallMs))
    }
}

extension ReplicatedTopic {
    /// Shuts a node down cleanly.
    func stop(_ node: Int32) throws {
        cluster[node].leave()
        try cluster.run { cluster[node].controller.hasLeft }
        cluster[node].stop()
        cluster.kill(node)
    }

    /// Waits until all `replicas` are in sync, and makes the first one the leader.
    func electPreferred(among replicas: [Int32]) throws {
        try awaitSync(of: replicas)
        var request = ElectLeadersRequest()
        request.topicPartitions = nil
        _ = try cluster.ask(1, request)
        try cluster.run { leader == replicas[0] }
        try awaitSync(of: replicas)
        try run(ms: 600)
    }
}

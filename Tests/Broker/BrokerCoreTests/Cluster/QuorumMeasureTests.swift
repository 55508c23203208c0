import KafkaProtocol
import Testing

@testable import BrokerCore

/// Tests the metrics of the metadata quorum.
@Suite struct QuorumMeasureTests {
    /// A voter remembers its leader's id for as long as no election succeeds.
    @Test func nodesReportLosingAndRegainingTheController() throws {
        let cluster = try TestCluster()
        try cluster.runUntilServing()
        func count() -> Int { [1, 2, 3].count { cluster[$0].controller.report().hasController } }
        try cluster.run { count() == 3 }
        cluster.isolated = [1, 2, 3]
        try cluster.run { count() == 0 }
        let end = cluster.clock.now.monotonicMs + 10_000
        try cluster.run { count() > 0 || cluster.clock.now.monotonicMs >= end }
        #expect(count() == 0)
        cluster.isolated = []
        try cluster.run { count() == 3 }
    }

    @Test func leaderReportsCommitLatency() throws {
        let cluster = try TestCluster()
        try cluster.runUntilServing()
        let active = try #require(cluster.active)
        let before = cluster[active].controller.report()
        #expect(before.quorum.commits.count > 0)
        cluster.isolated = Set([1, 2, 3]).subtracting([active])
        let client = cluster[active].connect(listener: "CONTROLLER", serves: .controller)
        let version = CreateTopicsRequest.apiKey.validVersions.upperBound
        try client.send(
            CreateTopicsRequest(
                topics: [.init(name: "words", numPartitions: 1, replicationFactor: 1)],
                timeoutMs: 30_000), version: version)
        let reconnection = cluster.clock.now.monotonicMs + 100
        try cluster.run { cluster.clock.now.monotonicMs >= reconnection }
        cluster.isolated = []
        try cluster.run { try client.receive(CreateTopicsResponse.self, version: version) != nil }
        let after = cluster[active].controller.report()
        #expect(after.quorum.commits.count > before.quorum.commits.count)
        #expect((100..<2000).contains(ControllerReport.commitLatency(of: [before, after])))
        #expect(ControllerReport.commitLatency(of: [after]) == 0)
    }
}

import ClusterController
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests the backoff of no-op records and of a broker's metadata fetches (ADR 49). Node 4 is the
/// only broker, and nodes 1 to 3 are the controllers.
@Suite struct IdleQuorumTests {
    private func idleCluster(_ configs: [String: String] = [:]) throws -> TestCluster {
        let cluster = try TestCluster(nodes: 4) { id, options in
            options.isBroker = id == 4
            for (key, value) in configs { options.staticConfigs[key] = value }
        }
        try cluster.runUntilServing()
        try cluster.run(for: 3000)
        return cluster
    }

    /// Runs the cluster for `ms`. Returns the broker's fetches and the records written meanwhile.
    private func traffic(
        of cluster: TestCluster, ms: Int64
    ) throws -> (fetches: Int, records: Int64) {
        let fetches = cluster.requestCounts[4]?[.fetch] ?? 0
        let end = cluster[4].controller.committedEnd.rawValue
        try cluster.run(for: ms)
        return (
            (cluster.requestCounts[4]?[.fetch] ?? 0) - fetches,
            cluster[4].controller.committedEnd.rawValue - end
        )
    }

    @Test func idleBrokerFetchesRarelyAndReportsNoLag() throws {
        let cluster = try idleCluster()
        let before = cluster.requestCounts[4]?[.fetch] ?? 0
        let end = cluster[4].controller.committedEnd
        for _ in 0..<200 {
            try cluster.run(for: 100)
            let report = cluster[4].controller.report()
            try #require(report.hasController)
            try #require(cluster.clock.now.wallMs - report.quorum.upToDateMs <= 2010)
        }
        #expect(cluster.requestCounts[4]?[.fetch] == before + 2)
        #expect(cluster[4].controller.committedEnd == end)
        // A change arrives without delay, in one response, and is not flushed.
        cluster[4].fileSystem.fail(.init(operation: "sync", prefix: "/data/__cluster_metadata"))
        let start = cluster.clock.now.monotonicMs
        let active = try #require(cluster.active)
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "t", numPartitions: 1, replicationFactor: 1)
        _ = try cluster.ask(active, CreateTopicsRequest(topics: [topic]), controller: true)
        #expect(cluster[4].view.image.topics["t"] != nil && cluster[4].failure == nil)
        #expect(cluster.clock.now.monotonicMs == start)
        #expect(cluster.requestCounts[4]?[.fetch] == before + 3)
        cluster.isolated = [4]
        try cluster.run(ms: 3010) { !cluster[4].controller.report().hasController }
    }

    @Test func explicitIdleIntervalIsHonoured() throws {
        let cluster = try idleCluster(["metadata.max.idle.interval.ms": "500"])
        #expect(try traffic(of: cluster, ms: 4000) == (8, 8))
    }

    @Test(arguments: [
        ("controller.quorum.fetch.timeout.ms", "2000", 4),
        ("controller.quorum.request.timeout.ms", "2000", 4),
        ("broker.heartbeat.interval.ms", "2001", 8),
    ])
    func explicitTimeoutsLimitLongPolls(key: String, value: String, fetches: Int) throws {
        #expect(try traffic(of: try idleCluster([key: value]), ms: 4000) == (fetches, 0))
    }

    @Test func noOpRecordsContinueForOtherSoftware() throws {
        let cluster = try idleCluster()
        let active = try #require(cluster.active)
        let request = BrokerRegistrationRequest(broker: 9, of: cluster[active])
        #expect(try cluster.ask(active, request, controller: true).errorCode == 0)
        #expect(try traffic(of: cluster, ms: 4000).records == 8)
    }

    /// The cluster never times out a request, so only the broker's checks can find the successor.
    @Test(arguments: [Int64(0), 700, 1400])
    func brokerFindsSuccessorOfHungController(phase: Int64) throws {
        let cluster = try idleCluster()
        try cluster.run(for: phase)
        let hung = try #require(cluster.active)
        cluster.hung = [hung]
        let start = cluster.clock.now.monotonicMs
        try cluster.run(ms: 2500) { cluster[4].controller.lastContactMs > start }
        #expect(cluster[4].view.activeControllerID != hung)
    }

    @Test func brokerFindsSuccessorOfKilledController() throws {
        let cluster = try idleCluster()
        cluster.kill(try #require(cluster.active))
        let start = cluster.clock.now.monotonicMs
        try cluster.run(ms: 300) { cluster[4].controller.lastContactMs > start }
    }

    /// The event loops of a controller whose thread is hung stop responding on its behalf.
    @Test func heartbeatsWaitOnceLeadershipIsInDoubt() throws {
        let cluster = try idleCluster()
        let node = cluster[try #require(cluster.active)]
        node.holdsControllerJobs = true
        let client = node.connect(listener: "CONTROLLER", serves: .controller)
        let heartbeat = BrokerHeartbeatRequest(
            brokerID: 4, brokerEpoch: cluster[4].controller.brokerEpoch)
        #expect(try client.call(heartbeat).errorCode == 0)
        cluster.clock.advance(ms: 1000)
        try client.send(heartbeat, version: 1)
        #expect(node.controllerJobs.map(\.isUrgent) == [false])
        let voter = node.connect(listener: "CONTROLLER", serves: .controller)
        var fetch = FetchRequest()
        fetch.replicaState.replicaID = node.options.nodeID.rawValue % 3 + 1
        try voter.send(fetch, version: 18)
        #expect(node.controllerJobs.map(\.isUrgent) == [false, true])
    }
}

extension BrokerRegistrationRequest {
    /// Creates the registration of a broker that has only Apache Kafka's features.
    init(broker id: Int32, of node: TestNode) {
        self.init()
        brokerID = id
        clusterID = node.clusterID
        incarnationID = KafkaUUID(high: 1, low: UInt64(id))
        logDirs = [KafkaUUID(high: 2, low: UInt64(id))]
        listeners = [.init(name: "PLAINTEXT", host: "node-\(id)", port: 9092)]
        features = SupportedFeatures.ranges(allowUnstable: true).map {
            .init(
                name: $0.key, minSupportedVersion: $0.value.min, maxSupportedVersion: $0.value.max)
        }
    }
}

import BrokerMetrics
import KafkaProtocol
import KafkaWire
import Testing

@testable import BrokerCore
@testable import ClusterPeers

/// Checks a node's metrics against the activity of its clients.
@Suite struct NodeMetricsTests {
    /// Returns a node's samples, keyed by name and labels as in `/metrics`.
    private func samples(
        _ node: TestNode, groups: [GroupLag] = [], _ scheme: NamingScheme = .strimzi
    ) -> [String: Double] {
        let metrics = NodeMetrics(
            view: node.view,
            loops: node.loops.map { $0.report(now: node.clock.now.monotonicNs) },
            controllers: [node.controller.report()], quorumTraffic: QuorumTraffic(), cleaner: nil,
            groups: groups, scheme: scheme, now: node.clock.now)
        let text = String(
            decoding: Array(MetricsText(metrics.families(), .text, scheme).joined()), as: UTF8.self)
        var samples: [String: Double] = [:]
        for line in text.split(separator: "\n") where !line.hasPrefix("#") {
            guard let space = line.lastIndex(of: " ") else { continue }
            let name = String(line[..<space])
            #expect(samples[name] == nil, "duplicate metric \(name)")
            samples[name] = Double(line[space...].dropFirst())
        }
        return samples
    }

    private let traffic = "kafka_server_brokertopicmetrics_"

    @Test func countsTheErrorOfEachItem() throws {
        let node = try TestNode()
        let client = node.connect()
        _ = try client.call(
            CreateTopicsRequest(
                topics: ["a/b", "c/d", "good"].map {
                    .init(name: $0, numPartitions: 1, replicationFactor: 1)
                }, timeoutMs: 30_000))
        _ = try client.call(
            ListOffsetsRequest(
                replicaID: -1,
                topics: [.init(name: "none", partitions: [.init(partitionIndex: 0)])]))
        let found = samples(node)
        func errors(_ request: String, _ error: String) -> Double? {
            found[
                "kafka_network_requestmetrics_errors_total"
                    + "{request=\"\(request)\",error=\"\(error)\"}"]
        }
        #expect(errors("CreateTopics", "INVALID_TOPIC_EXCEPTION") == 2)
        #expect(errors("ListOffsets", "UNKNOWN_TOPIC_OR_PARTITION") == 1)
    }

    @Test func countsClientTraffic() throws {
        let node = try TestNode(loops: 2)
        let client = node.connect()
        try client.createTopic("words", partitions: 2)
        try client.createTopic("others")
        try client.produce(["a", "b", "c"], to: "words", partition: 1)
        try client.produce(["d"], to: "words")
        try node.connect(loop: 1).produce(["e"], to: "others", acks: 1)
        let sent = try client.fetch("words", partition: 1)
        #expect(sent.count == 3)
        let found = samples(node)
        #expect(found[traffic + "messagesin_total"] == 5)
        #expect(found[traffic + #"messagesin_total{topic="words"}"#] == 4)
        #expect(found[traffic + #"messagesin_total{topic="others"}"#] == 1)
        #expect(found[traffic + #"totalproducerequests_total{topic="words"}"#] == 2)
        // Bytes in equal the size of both logs; bytes out equal the size of the fetched partition.
        let logs = [0, 1].compactMap {
            found["kafka_log_log_size{topic=\"words\",partition=\"\($0)\"}"]
        }
        #expect(found[traffic + #"bytesin_total{topic="words"}"#] == logs.reduce(0, +))
        #expect(found[traffic + #"bytesout_total{topic="words"}"#] == logs.last)
    }

    @Test func countsFailedRequests() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words")
        let nowhere = TestClient.produceRequest(
            try TestRecords.batch(["a"]), to: "words", partition: 7)
        _ = try client.call(nowhere, version: 12)
        _ = try client.exchange(TestClient.fetchRequest("words", from: 99), version: 12)
        let found = samples(node)
        #expect(found[traffic + "failedproducerequests_total"] == 1)
        #expect(found[traffic + #"failedfetchrequests_total{topic="words"}"#] == 1)
        #expect(found[traffic + "messagesin_total"] == 0)
    }

    /// A long poll that is still below `minBytes` counts no bytes out, however often it reads the
    /// log.
    @Test func waitingFetchesCountNoBytes() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words")
        try client.produce(["a"], to: "words")
        try client.send(
            TestClient.fetchRequest("words", maxWaitMs: 500, minBytes: 10_000), version: 12)
        #expect(samples(node)[traffic + "bytesout_total"] == 0)
        let delayed =
            #"kafka_server_delayedoperationpurgatory_purgatorysize{delayedOperation="Fetch"}"#
        #expect(samples(node)[delayed] == 1)
        node.advance(ms: 500)
        let found = samples(node)
        #expect(found[delayed] == 0)
        #expect(
            found[traffic + "bytesout_total"]
                == found[#"kafka_log_log_size{topic="words",partition="0"}"#])
    }

    /// Time spent waiting for the disk is attributed to that phase of the request.
    @Test func requestsAreTimedByPhase() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words")
        node.holdsFlushes = true
        let request = TestClient.produceRequest(try TestRecords.batch(["a"]), to: "words")
        try client.send(request, version: 12)
        node.clock.advance(ms: 3)
        node.loops[0].worked(until: node.clock.now.monotonicNs)
        node.clock.advance(ms: 40)
        node.flush()
        node.clock.advance(ms: 2)
        node.loops[0].worked(until: node.clock.now.monotonicNs)
        node.clock.advance(ms: 1)
        node.loops[0].sent(now: node.clock.now.monotonicNs)
        func sum(_ phase: String) -> Double? {
            samples(node)["kafka_network_requestmetrics_\(phase)timems_sum{request=\"Produce\"}"]
        }
        #expect(sum("remote") == 40)
        #expect(sum("local") == 5)
        #expect(sum("responsesend") == 1)
        #expect(sum("total") == 46)
        let count = #"kafka_network_requestmetrics_requests_total{request="Produce",version="12"}"#
        #expect(samples(node)[count] == 1)
    }

    @Test func totalsSurviveTopicRemoval() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words")
        try client.produce(["a", "b"], to: "words")
        _ = try client.call(DeleteTopicsRequest(topics: [.init(name: "words")], timeoutMs: 1000))
        let found = samples(node)
        #expect(found[traffic + "messagesin_total"] == 2)
        #expect(found[traffic + #"messagesin_total{topic="words"}"#] == nil)
    }

    @Test func countsConnectionsByListener() throws {
        let node = try TestNode()
        let first = node.connect()
        _ = try first.call(
            ApiVersionsRequest(clientSoftwareName: "sparrow", clientSoftwareVersion: "1.2"),
            version: 3)
        node.connect().disconnect()
        let found = samples(node)
        let of = #"{listener="PLAINTEXT",networkProcessor="0"}"#
        let name = "kafka_server_socket_server_metrics_"
        #expect(found[name + "connection_count" + of] == 1)
        #expect(found[name + "connection_creation_total" + of] == 2)
        #expect(found[name + "connection_close_total" + of] == 1)
        let client =
            #"connections_software{clientSoftwareName="sparrow",clientSoftwareVersion="1.2","#
            + #"listener="PLAINTEXT",networkProcessor="0"}"#
        #expect(found[name + client] == 1)
    }

    @Test func reportsControllerMetrics() throws {
        let node = try TestNode()
        try node.connect().createTopic("words", partitions: 3)
        let found = samples(node)
        #expect(found["kafka_controller_kafkacontroller_activecontrollercount"] == 1)
        #expect(found["kafka_controller_kafkacontroller_globalpartitioncount"] == 3)
        #expect(found["kafka_controller_kafkacontroller_offlinepartitionscount"] == 0)
        #expect(found["kafka_server_replicamanager_leadercount"] == 3)
        #expect(found["kafka_server_replicamanager_underreplicatedpartitions"] == 0)
        #expect(found[#"kafka_server_raftmetrics_current_state{current_state="leader"}"#] == 1)
        #expect(found["kafka_server_raftmetrics_current_leader"] == 1)
    }

    /// Every metric has a unique name in both schemes and a consistent set of labels.
    @Test(arguments: NamingScheme.allCases)
    func namesAreUnique(scheme: NamingScheme) throws {
        let node = try TestNode()
        try node.connect().createTopic("words")
        #expect(samples(node, scheme).count > 50)
        let metrics = NodeMetrics(
            view: node.view, loops: [], controllers: [node.controller.report()],
            quorumTraffic: QuorumTraffic(), cleaner: nil, groups: [], scheme: scheme,
            now: node.clock.now)
        let names = metrics.families().map { $0.name.text(scheme) }
        #expect(Set(names).count == names.count)
    }

    // MARK: Groups

    @Test func reportsLagInRecordsAndSeconds() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        let lags = GroupLags()
        func look() -> [GroupLag] {
            #expect(lags.sample(node.view, now: node.clock.now).queries.isEmpty)
            return lags.scrape(node)
        }
        try client.produce(["a", "b"], to: "words")
        try client.commit(2, group: "g-1")
        #expect(look().first?.positions.map(\.lag) == [0])
        node.advance(ms: 60_000)
        _ = look()
        try client.produce(["c", "d", "e"], to: "words")
        node.advance(ms: 1_000)
        _ = look()
        node.advance(ms: 9_000)
        let late = try #require(look().first)
        #expect(late.groupID == "g-1" && late.state == "Empty")
        #expect(late.positions.map(\.lag) == [3])
        // The record was written 10 s ago, and the lag is sampled once per second.
        #expect((9_000...10_000).contains(try #require(late.positions.first).lagMs))
        let name = #"{consumergroup="g-1",topic="words",partition="0"}"#
        #expect(samples(node, groups: [late])["kafka_consumergroup_lag" + name] == 3)
        try client.commit(5, group: "g-1")
        #expect(look().first?.positions.map(\.lagMs) == [0])
    }

    /// The age of a record written before the first sample is derived from its timestamp.
    @Test func reportsLagOnFirstSample() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try client.produce(["a"], to: "words")
        node.advance(ms: 5_000)
        try client.produce(["b", "c"], to: "words")
        try client.commit(1, group: "g-1")
        node.advance(ms: 3_600_000)
        let lags = GroupLags()
        let positions = lags.scrape(node).first?.positions
        #expect(positions?.map(\.lag) == [2])
        #expect(positions?.map(\.lagMs) == [3_600_000])
    }
}

extension NodeMetricsTests {
    private func samples(_ node: TestNode, _ scheme: NamingScheme) -> [String: Double] {
        samples(node, groups: [], scheme)
    }
}

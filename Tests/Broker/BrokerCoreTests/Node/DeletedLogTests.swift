import KafkaProtocol
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore
@testable import PartitionCells

/// Other threads keep references to a topic for a while after its deletion. By then its directory
/// has been renamed or belongs to a new topic.
@Suite struct DeletedLogTests {
    private let node: TestNode
    private let client: TestClient

    init() throws {
        node = try TestNode()
        client = node.connect()
    }

    /// Deletes the topic and optionally recreates it. Returns the view from before the deletion.
    @discardableResult
    private func delete(recreated: Bool) throws -> BrokerView {
        let view = node.view
        let response = try client.call(
            DeleteTopicsRequest(topics: [.init(name: "words")], timeoutMs: 1000), version: 6)
        #expect(response.responses.map(\.errorCode) == [0])
        if recreated {
            try client.createTopic("words")
            try client.produce(["new"], to: "words")
        }
        return view
    }

    private func expectNoHarm(recreated: Bool) throws {
        #expect(node.failure == nil)
        #expect(
            node.reports.all.filter { $0.contains("retention") || $0.contains("compact") } == [])
        let next = try node.restartedAfterKill()
        if recreated { #expect(try next.connect().fetch("words").map(\.text) == ["new"]) }
    }

    @Test(arguments: [false, true]) func retentionSkipsDeletedLog(recreated: Bool) throws {
        try client.createTopic("words", configs: ["retention.ms": "1000"])
        try client.produce(["old"], to: "words")
        let view = try delete(recreated: recreated)
        let maintenance = NodeMaintenance(view: view, environment: node.controller.environment)
        let outcome = maintenance.applyRetention(now: node.clock.now.wallMs + 60_000)
        #expect(outcome.failures.isEmpty && outcome.deletions.isEmpty)
        node.carryOut(outcome)
        try expectNoHarm(recreated: recreated)
    }

    @Test(arguments: [false, true]) func redirectsReadersOfDeletedLog(recreated: Bool) throws {
        try client.createTopic("words")
        try client.produce(["old"], to: "words")
        try #require(node.view.topic(named: "words")?[0]).locked { $0.log.closeIdleFiles() }
        node.loops[0].published(try delete(recreated: recreated))
        let response = try client.call(TestClient.fetchRequest("words"), version: 12)
        let error = KafkaError(rawValue: response.responses[0].partitions[0].errorCode)
        #expect(error == .notLeaderOrFollower)
        try expectNoHarm(recreated: recreated)
    }

    @Test(arguments: 1...14, [false, true])
    func compactionOfDeletedLogStops(afterSteps steps: Int, recreated: Bool) throws {
        try client.createTopic(
            "words", configs: ["cleanup.policy": "compact", "segment.ms": "1000"])
        for _ in 0..<3 {
            node.advance(ms: 2000)
            let batch = try TestRecords.batch(
                [(key: "k", value: "old")], timestamp: node.clock.now.wallMs)
            _ = try client.call(TestClient.produceRequest(batch, to: "words"), version: 12)
        }
        let cleaner = NodeCleaner(environment: node.controller.environment, seed: 1)
        var outcome = MaintenanceOutcome()
        #expect(cleaner.begin(node.view, now: node.clock.now.wallMs))
        for _ in 0..<steps { _ = cleaner.step(&outcome) }
        try delete(recreated: recreated)
        let files = { recreated ? try node.fileSystem.list("/data/words-0").sorted() : [] }
        let before = try files()
        while cleaner.step(&outcome) { #expect(try files() == before) }
        node.carryOut(outcome)
        let name = TopicPartition(topic: "words", partition: 0)
        #expect(node.view.directories.cleanedOffset(of: name, in: "/data") == nil)
        try expectNoHarm(recreated: recreated)
    }
}

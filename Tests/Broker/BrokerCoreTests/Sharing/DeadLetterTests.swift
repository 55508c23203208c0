import KafkaProtocol
import KafkaRecords
import KafkaWire
import NodeStatus
import Testing

@testable import BrokerCore

@Suite struct DeadLetterTests {
    private static let configs = [
        "errors.deadletterqueue.topic.name": "dlq.jobs",
        "errors.deadletterqueue.copy.record.enable": "true",
    ]
    private static let enabled = ["errors.deadletterqueue.group.enable": "true"]

    private func reject(_ values: [String], in queue: ShareFixture) throws {
        try queue.produce(batch: TestRecords.batch(values.map { (key: "k", value: $0) }))
        let member = queue.member()
        try member.fetch()
        #expect(try member.acknowledge(0...Int64(values.count - 1), 3) == "")
    }

    @Test func keepsTheRecordUntilItsTopicIsFit() throws {
        let queue = try ShareFixture(Self.configs)
        try reject(["a"], in: queue)
        var status = try #require(try queue.status())
        #expect(status.deadLettersPending == 1 && status.blockingOffset == 0)
        #expect(status.deadLetterError?.contains("'dlq.jobs' does not exist") == true)
        try queue.admin.createTopic("dlq.jobs")
        queue.node.advance(ms: 1000)
        #expect(try queue.status()?.deadLetterError?.contains("does not accept") == true)
        try queue.configure(Self.enabled, type: 2, name: "dlq.jobs")
        queue.node.advance(ms: 1000)
        status = try #require(try queue.status())
        #expect(
            status.deadLettered == 1 && status.startOffset == 1 && status.deadLetterError == nil)
        let letter = try #require(try queue.admin.fetch("dlq.jobs").first)
        #expect(letter.text == "a" && letter.timestamp == queue.node.clock.now.wallMs)
        #expect(queue.node.reports.all.count { $0.contains("keeps its dead letters") } == 2)
    }

    @Test func resumesAfterAPowerCut() throws {
        let queue = try ShareFixture(Self.configs)
        try reject(["a", "b"], in: queue)
        let restarted = try queue.node.restartedAfterPowerCut()
        let client = restarted.connect()
        try client.createTopic("dlq.jobs", configs: Self.enabled)
        #expect(try ShareMember(client, id: "m", queue.topicID).fetch() == "")
        #expect(try client.fetch("dlq.jobs").map(\.text) == ["a", "b"])
    }

    @Test func createsItsTopicIfAllowed() throws {
        let queue = try ShareFixture(
            Self.configs, broker: ["errors.deadletterqueue.auto.create.topics.enable": "true"])
        try reject(["a"], in: queue)
        queue.node.advance(ms: 100)
        #expect(try queue.admin.fetch("dlq.jobs").map(\.text) == ["a"])
    }

    @Test func removingTheTopicFromTheGroupArchivesTheRecords() throws {
        let queue = try ShareFixture(Self.configs)
        try reject(["a"], in: queue)
        try queue.configure(["errors.deadletterqueue.topic.name": ""])
        queue.node.advance(ms: 1000)
        #expect(try queue.status()?.startOffset == 1 && queue.status()?.deadLettered == 0)
    }

    @Test func givesKeysToTheLettersOfACompactedTopic() throws {
        let queue = try ShareFixture(Self.configs)
        try queue.admin.createTopic(
            "dlq.jobs", configs: Self.enabled.merging(["cleanup.policy": "compact"]) { $1 })
        try queue.produce(
            batch: TestRecords.batch([(key: nil, value: "a"), (key: "k", value: "b")]))
        let member = queue.member()
        try member.fetch()
        #expect(try member.acknowledge(0...1, 3) == "")
        let keys = try queue.admin.fetch("dlq.jobs").map {
            String(decoding: $0.key ?? [], as: UTF8.self)
        }
        #expect(keys == ["jobs:0:0", "k"])
    }

    /// KAFKA-20771
    @Test func compressesOrOmitsValuesThatAreTooLarge() throws {
        let queue = try ShareFixture(Self.configs)
        try queue.admin.createTopic(
            "dlq.jobs", configs: Self.enabled.merging(["max.message.bytes": "1000"]) { $1 })
        var random = SplitMix64(seed: 1)
        let values = [
            "a", String(repeating: "b", count: 5000),
            (0..<300).map { _ in "\(random.next())" }.joined(), "d",
        ]
        try reject(values, in: queue)
        let letters = try queue.admin.fetch("dlq.jobs")
        #expect(letters.map(\.text) == [values[0], values[1], nil, values[3]])
        #expect(
            letters.map { $0.headers.last?.key == "martlet.dlq.omitted" } == [
                false, false, true, false,
            ])
    }
}

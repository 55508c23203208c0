import KafkaProtocol
import KafkaWire
import Testing

@testable import ClientCore

/// Tests topics that a client no longer uses. Requesting metadata for a deleted one would recreate
/// it.
@Suite struct IdleTopicTests {
    private let cluster = ScriptedCluster()

    /// The topics that the brokers auto-created, as with `auto.create.topics.enable`, and those
    /// last requested.
    private final class Questions {
        var created: [String] = []
        var last: [String] = []
    }
    private let offsetQueries = Questions()

    init() {
        cluster.serveConsumers()
        cluster.on(InitProducerIDRequest.self) { _, _ in InitProducerIDResponse(producerID: 7) }
        cluster.on(ProduceRequest.self) { [unowned cluster = self.cluster] request, _ in
            ProduceResponse(
                responses: request.topicData.map { topic in
                    let isThere = cluster.topics.contains { $0.topicID == topic.topicID }
                    let code = isThere ? KafkaError.none : .unknownTopicID
                    return .init(
                        topicID: topic.topicID,
                        partitionResponses: topic.partitionData.map {
                            .init(index: $0.index, errorCode: code.code)
                        })
                })
        }
        cluster.on(MetadataRequest.self) {
            [unowned cluster = self.cluster, offsetQueries] request, _ in
            let names = request.topics?.compactMap(\.name)
            offsetQueries.last = names ?? []
            for name in names ?? [] where !cluster.topics.contains(where: { $0.name == name }) {
                guard request.allowAutoTopicCreation else { continue }
                offsetQueries.created.append(name)
                cluster.add(
                    name, leaders: [0],
                    id: KafkaUUID(high: 1, low: UInt64(offsetQueries.created.count)))
            }
            var answer = cluster.metadata
            answer.topics.removeAll { names?.contains($0.name ?? "") == false }
            for name in names ?? [] where !answer.topics.contains(where: { $0.name == name }) {
                let code = KafkaError.unknownTopicOrPartition.code
                answer.topics.append(.init(errorCode: code, name: name))
            }
            return answer
        }
    }

    private func producer(
        _ configure: (inout ProducerSettings) -> Void = { _ in }
    ) throws -> ScriptedDriver<ProducerCore> {
        var settings = ProducerSettings(network: .init(bootstrap: ScriptedCluster.bootstrap))
        settings.network.pushesMetrics = false
        settings.linger = .zero
        configure(&settings)
        return ScriptedDriver(cluster, try ProducerCore(settings, seed: 1))
    }

    /// Sends a record as `Producer` does, retrying once the topic's metadata is known.
    private func send(
        to topic: String, _ driver: ScriptedDriver<ProducerCore>,
        within limit: Duration = .seconds(5)
    ) throws {
        let record = ProducerRecord(topic: topic, value: "x")
        let handler = RecordHandler { _ in }
        let before = driver.outputs.count
        var isTaken = false
        while !isTaken {
            switch driver.core.append(record, handler: handler, timestamp: 1, now: driver.now) {
            case .appended: isTaken = true
            case .topicUnknown:
                let waits = driver.outputs.count
                driver.core.waitForTopic(topic, waiter: 1, now: driver.now)
                try driver.run(for: limit) { driver.outputs.count > waits }
            case let other:
                Issue.record("\(other)")
                return
            }
        }
        try driver.run(for: limit) {
            driver.outputs.dropFirst(before).contains {
                if case .delivered = $0 { true } else { false }
            }
        }
        guard case .delivered? = driver.outputs.last else {
            Issue.record("\(String(describing: driver.outputs.last))")
            return
        }
    }

    @Test func idleProducerDoesNotRecreateDeletedTopic() throws {
        let driver = try producer { $0.network.metadataMaxAge = .seconds(60) }
        try send(to: "t", driver)
        try send(to: "u", driver)
        #expect(offsetQueries.created == ["t", "u"])
        cluster.topics.removeAll { $0.name == "t" }
        let asked = cluster.count(.metadata)
        try driver.run(for: .seconds(3_600)) { false }
        #expect(offsetQueries.created == ["t", "u"] && offsetQueries.last == [])
        // Expects one request per minute, plus a few for the deleted topic.
        #expect(cluster.count(.metadata) - asked < 80)
        // Sending to the topic again recreates it.
        try send(to: "t", driver)
        #expect(offsetQueries.created == ["t", "u", "t"] && offsetQueries.last == ["t"])
        try send(to: "u", driver)
        #expect(offsetQueries.created == ["t", "u", "t"])
    }

    @Test func keepsRefreshingTopicInUse() throws {
        let driver = try producer {
            $0.network.metadataMaxAge = .seconds(60)
            $0.metadataMaxIdle = .seconds(100)
        }
        try send(to: "idle", driver)
        for _ in 0..<10 {
            try send(to: "used", driver)
            try driver.run(for: .seconds(50)) { false }
        }
        #expect(offsetQueries.last == ["used"])
    }

    /// The broker still expects the next sequence number after the client has evicted the topic's
    /// metadata.
    @Test func sequencesSurviveMetadataExpiry() throws {
        let driver = try ProducerDriver(ModelCluster(partitions: 2))
        try driver.open()
        driver.append("a", partition: 1)
        try driver.run { driver.delivered.count == 1 }
        try driver.run(for: .seconds(1_000)) { false }
        #expect(driver.core.network.refresh.topics.isEmpty && driver.core.recent == nil)
        driver.append("b", partition: 1)
        try driver.run { driver.delivered.count == 2 }
        #expect(driver.cluster.logs[1].map(\.values) == [["a"], ["b"]])
        #expect(driver.cluster.logs[1].map(\.sequence) == [0, 1])
    }

    /// The producer uses the current partition count of a recreated topic.
    @Test func sendsRecordsToExistingPartitions() throws {
        cluster.add("t", leaders: [0, 0, 0, 0], id: KafkaUUID(high: 2, low: 2))
        let driver = try producer { $0.network.metadataMaxAge = .seconds(5) }
        for _ in 0..<9 { try send(to: "t", driver) }
        cluster.add("t", leaders: [0], id: KafkaUUID(high: 2, low: 3))
        try driver.run(for: .seconds(10)) { false }
        for _ in 0..<9 { try send(to: "t", driver) }
    }

    /// When a lookup completes, the consumer stops requesting metadata for its topic.
    @Test(arguments: [false, true])
    func consumerRequestsMetadataOnlyForItsTopics(isMember: Bool) throws {
        let driver = ConsumerDriver(cluster) {
            $0.network.metadataMaxAge = .seconds(60)
            if isMember { $0.group = GroupSettings(id: "g") }
        }
        if isMember { try driver.core.subscribe(.topics(["read"]), now: driver.now) }
        driver.core.findPartitions(of: "asked", waiter: 1, now: driver.now)
        var found: Result<[Int32], ClientError>?
        try driver.run {
            for case .partitions(1, let result) in driver.outputs { found = result }
            return found != nil
        }
        #expect(found == .success([0]))
        cluster.topics.removeAll { $0.name == "asked" }
        // Fetches return immediately, so simulating ten minutes of them would be slow with a short
        // round trip.
        driver.roundTrip = .milliseconds(200)
        try driver.run(for: .seconds(600)) { false }
        #expect(offsetQueries.created.count { $0 == "asked" } == 1)
        #expect(offsetQueries.last == (isMember ? ["read"] : []))
    }
}

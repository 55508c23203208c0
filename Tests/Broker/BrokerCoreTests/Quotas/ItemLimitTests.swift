import BrokerMetrics
import KafkaProtocol
import KafkaRecords
import KafkaSecurity
import KafkaWire
import Testing

@testable import BrokerCore

/// Tests the counts of the state that clients create, and each limit at and beyond its value.
@Suite struct ItemLimitTests {
    private static let rejected = KafkaError.policyViolation.rawValue

    private func limit(_ key: String, to value: Int, _ client: TestClient) throws {
        let response = try client.call(
            IncrementalAlterConfigsRequest(resources: [
                .init(
                    resourceType: 4, resourceName: "",
                    configs: [.init(name: key, configOperation: 0, value: "\(value)")])
            ]))
        #expect(response.responses.map(\.errorCode) == [0])
    }

    private func metrics(_ node: TestNode) -> [String] {
        let families = node.view.itemFamilies(memoryBytes: 1 << 30, now: node.clock.now)
        let bytes = Array(MetricsText(families, .text, .strimzi).joined())
        return String(decoding: bytes, as: UTF8.self)
            .split(separator: "\n").map(String.init)
    }

    private func hasLogged(_ text: String, _ node: TestNode) -> Bool {
        node.reports.all.contains { $0.contains(text) }
    }

    private func produce(as id: Int64, partition: Int32 = 0, _ client: TestClient) throws {
        var options = RecordBatchBuilder.Options()
        options.producerID = ProducerID(id)
        options.producerEpoch = 0
        options.baseSequence = 0
        let batch = try TestRecords.batch(["x"], timestamp: client.node.clock.now.wallMs, options)
        let response = try client.call(
            TestClient.produceRequest(batch, to: "words", partition: partition), version: 12)
        #expect(response.responses[0].partitionResponses.map(\.errorCode) == [0])
    }

    @Test func producerIDsAreCountedUntilTheyExpireOrTheirTopicIsDeleted() throws {
        var node = try GroupNodeTests.node()
        for id: Int64 in [1, 2, 3, 3] { try produce(as: id, node.connect()) }
        let creator = #"{kind="producer-ids",principal="User:ANONYMOUS",client_id="test"} 3"#
        #expect(metrics(node).contains("martlet_items_by_creator" + creator))
        #expect(metrics(node).contains("kafka_server_replicamanager_produceridcount 3"))
        node = try node.restartedAfterKill()
        #expect(node.view.count(of: .producerIDs) == 3)
        let cell = try #require(node.view.topic(named: "words")?[0])
        cell.locked { $0.log.expireProducers(now: node.clock.now.wallMs + 2 * 86_400_000) }
        #expect(node.view.count(of: .producerIDs) == 0)
        try produce(as: 4, partition: 1, node.connect())
        #expect(node.view.count(of: .producerIDs) == 1)
        // Something may still refer to a deleted log.
        try withExtendedLifetime(node.view) {
            _ = try node.connect().call(DeleteTopicsRequest(topics: [.init(name: "words")]))
            #expect(node.view.count(of: .producerIDs) == 0)
        }
    }

    @Test func onlyNewProducersAreRejected() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try limit("martlet.producer.ids.max", to: 2, client)
        let new = InitProducerIDRequest(transactionalID: nil)
        for _ in 0..<2 { try produce(as: try client.call(new, version: 5).producerID, client) }
        #expect(try client.call(new, version: 5).errorCode == Self.rejected)
        #expect(hasLogged("martlet.producer.ids.max=2 was reached: rejected a new producer", node))
        #expect(metrics(node).contains(#"martlet_items_rejected_total{kind="producer-ids"} 1"#))
        try produce(as: 0, partition: 1, client)
        let renewal = InitProducerIDRequest(transactionalID: nil, producerID: 0, producerEpoch: 0)
        #expect(try client.call(renewal, version: 5).errorCode == 0)
    }

    @Test func onlyNewTransactionalIDsAreRejected() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try limit("martlet.transactional.ids.max", to: 2, client)
        for id in ["a", "b"] { _ = try TestProducer(client, id) }
        let third = InitProducerIDRequest(transactionalID: "c", transactionTimeoutMs: 1000)
        #expect(try client.call(third, version: 5).errorCode == Self.rejected)
        #expect(hasLogged("martlet.transactional.ids.max=2", node))
        try limit("martlet.transactional.ids.max", to: 1, client)
        let restarted = try node.restarted()
        #expect(restarted.view.count(of: .transactionalIDs) == 2)
        var producer = try TestProducer(restarted.connect(), "b")
        #expect(try producer.produce(["x"], to: "words") == KafkaError.none)
    }

    @Test func onlyNewGroupsAreRejected() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        try limit("martlet.groups.max", to: 2, client)
        func heartbeat(_ group: String) throws -> ConsumerGroupHeartbeatResponse {
            var request = ConsumerGroupHeartbeatRequest(
                groupID: group, memberID: "m", memberEpoch: 0, rebalanceTimeoutMs: 60_000)
            request.subscribedTopicNames = ["words"]
            request.topicPartitions = []
            return try client.call(request)
        }
        for group in ["g-0", "g-1"] { try client.commit(1, group: group) }
        let consumer = try heartbeat("g-2")
        #expect(consumer.errorCode == Self.rejected)
        #expect(consumer.errorMessage?.contains("martlet.groups.max=2") == true)
        let join = JoinGroupRequest(groupID: "g-2", sessionTimeoutMs: 10_000)
        #expect(try client.call(join).errorCode == Self.rejected)
        let share = ShareGroupHeartbeatRequest(groupID: "g-2", memberID: "m", memberEpoch: 0)
        #expect(try client.call(share).errorCode == Self.rejected)
        let streams = StreamsGroupHeartbeatRequest(groupID: "g-2", memberID: "m", memberEpoch: 0)
        #expect(try client.call(streams).errorCode == Self.rejected)
        let reset = AlterShareGroupOffsetsRequest(groupID: "g-2")
        #expect(try client.call(reset).errorCode == Self.rejected)
        let commit = try client.call(TestClient.commitRequest(1, group: "g-2"), version: 9)
        #expect(commit.topics[0].partitions.map(\.errorCode) == [Self.rejected])
        #expect(try heartbeat("g-1").errorCode == 0)
        #expect(metrics(node).contains(#"martlet_items{kind="groups"} 2"#))
        _ = try client.call(DeleteGroupsRequest(groupsNames: ["g-0"]))
        #expect(try heartbeat("g-2").errorCode == 0)
        let creator = #"{kind="groups",principal="User:ANONYMOUS",client_id="test"} 3"#
        #expect(metrics(node).contains("martlet_items_by_creator" + creator))
    }

    @Test func aRequestThatWouldExceedTheACLLimitCreatesNone() throws {
        let guarded = try GuardedNode()
        try limit("martlet.acls.max", to: 2, guarded.admin)
        func create(_ names: String...) throws -> [CreateAclsResponse.AclCreationResult] {
            try guarded.admin.call(
                CreateAclsRequest(
                    creations: names.map {
                        .init(
                            resourceType: 2, resourceName: $0, resourcePatternType: 3,
                            principal: "User:a", host: "*", operation: 3, permissionType: 3)
                    })
            ).results
        }
        #expect(try create("a").map(\.errorCode) == [0])
        #expect(try create("b", "c").map(\.errorCode) == [Self.rejected, Self.rejected])
        #expect(try create("a", "b").map(\.errorCode) == [0, 0])
        #expect(try create("c")[0].errorMessage?.contains("martlet.acls.max=2") == true)
        #expect(try create("a").map(\.errorCode) == [0])
        let creator = #"{kind="acls",principal="User:admin",client_id="test"} 2"#
        #expect(metrics(guarded.node).contains("martlet_items_by_creator" + creator))
        #expect(guarded.node.view.count(of: .acls) == 2)
    }

    @Test func newClientIDsShareOneQuotaAtTheLimit() throws {
        let node = try TestNode()
        let client = node.connect()
        try limit("martlet.client.ids.max", to: 2, client)
        try client.setQuota("producer_byte_rate", to: 7)
        _ = try client.call(
            AlterClientQuotasRequest(entries: [
                .init(
                    entity: [.init(entityType: "client-id", entityName: nil)],
                    ops: [.init(key: "producer_byte_rate", value: 1000)])
            ]))
        let quotas = try #require(node.view.clientQuotas)
        func bucket(_ id: String) throws -> ObjectIdentifier {
            let limit = quotas.limit(
                .produce, of: "a", id, node.view.image.quotas, now: node.clock.now)
            return ObjectIdentifier(try #require(limit).bucket)
        }
        let buckets = try ["a", "b", "c", "d", "a", "test"].map(bucket)
        #expect(buckets.map { buckets.firstIndex(of: $0) } == [0, 1, 2, 2, 0, 5])
        #expect(node.view.count(of: .clientIDs) == 4)
        #expect(hasLogged("martlet.client.ids.max=2", node))
        node.clock.advance(ms: 60_000)
        #expect(try bucket("e") != bucket("f"), "idle client ids make room")
    }

    @Test func theLimitBehindAnErrorIsLogged() throws {
        let node = try GroupNodeTests.node()
        let client = node.connect()
        var commit = TestClient.commitRequest(1, group: "g-0")
        commit.topics[0].partitions[0].committedMetadata = String(repeating: "x", count: 4097)
        _ = try client.call(commit, version: 9)
        #expect(hasLogged("offset.metadata.max.bytes=4096 was reached", node))
        try client.createTopic("small", configs: ["max.message.bytes": "64"])
        let request = TestClient.produceRequest(try TestRecords.batch(["large"]), to: "small")
        _ = try client.call(request, version: 12)
        #expect(hasLogged("max.message.bytes=64 was reached", node))
    }

    @Test func aFullFetchSessionCacheIsLogged() throws {
        var limits = LoopLimits()
        limits.fetchSessions = 1
        let node = try TestNode(limits: limits)
        let client = node.connect()
        try client.createTopic("words")
        var fetch = TestClient.fetchRequest("words")
        fetch.sessionEpoch = 0
        for isFull in [false, true] {
            _ = try client.call(fetch, version: 12)
            node.loops[0].ageMetrics(now: 0)
            node.runTimers()
            #expect(hasLogged("max.incremental.fetch.session.cache.slots=", node) == isFull)
        }
    }
}

import KafkaProtocol
import NodeStatus
import Testing

/// Tests the status of tiered partitions that `doctor`, `rebalance` and the console query.
@Suite struct TierStatusTests {
    private func statuses(_ client: TestClient) throws -> [PartitionTierStatus] {
        let request = DescribeConfigsRequest(resources: [
            .init(
                resourceType: 4, resourceName: "1",
                configurationKeys: StatusKey.tier.keys())
        ])
        let result = try #require(try client.call(request).results.first)
        #expect(result.errorCode == 0)
        return result.configs.compactMap { $0.value.flatMap(PartitionTierStatus.init) }
    }

    @Test func lagRisesWhileTheStoreIsDown() throws {
        let stores = TestStores()
        let node = try TestNode(stores: stores)
        let client = node.connect()
        try client.createTopic("local")
        try client.createTieredTopic("t")
        try client.produceSegments(2, to: "t")
        node.run(ms: 3000)
        let before = try #require(try statuses(client).first)
        let segmentBytes = try #require(before.remoteBytes)
        #expect(segmentBytes > 600 && before.lagBytes == 0 && before.lagMs == 0)
        stores.fails = { _ in TestStores.down }
        try client.produceSegments(2, to: "t")
        node.run(ms: 310_000, step: 5000)
        let during = try statuses(client)
        #expect(during.map(\.partition.topic) == ["t"])
        #expect(during.allSatisfy { $0.lagBytes == 2 * segmentBytes && $0.lagMs >= 300_000 })
    }

    @Test func nodeWithoutAStoreReportsNothing() throws {
        let node = try TestNode()
        try node.connect().createTopic("local")
        #expect(try statuses(node.connect()).isEmpty)
    }
}

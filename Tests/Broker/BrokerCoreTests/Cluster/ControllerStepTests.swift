import ClusterController
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import Testing

@testable import BrokerCore

/// Large tasks of the controller's thread run in bounded steps, with other requests in between.
@Suite struct ControllerStepTests {
    private let limit = Controller.maxItemsPerSlice

    private func creation(_ count: Int) -> CreateTopicsRequest {
        CreateTopicsRequest(
            topics: (0..<count).map {
                .init(name: "t\(1000 + $0)", numPartitions: 1, replicationFactor: 1)
            })
    }

    @Test func brokersAreServedBetweenSlicesAndClientsKeepTheirOrder() throws {
        let node = try TestNode()
        let client = node.connect()
        node.holdsSteps = true
        let id = try client.send(creation(2 * limit + 1), version: 7)
        #expect(node.view.image.topics.count == limit)
        let later = try client.send(
            DeleteTopicsRequest(topicNames: ["t\(1000 + 2 * limit)"]), version: 5)
        let allocation = AllocateProducerIDsRequest(
            brokerID: 1, brokerEpoch: node.controller.brokerEpoch)
        #expect(try node.connect(serves: .controller).call(allocation).errorCode == 0)
        node.runTimers()
        #expect(node.view.image.topics.count == 2 * limit)
        node.runTimers()
        let response = try #require(
            try client.receive(CreateTopicsResponse.self, version: 7, correlation: id)
        ).message
        #expect(
            response.topics.count == 2 * limit + 1
                && response.topics.allSatisfy { $0.errorCode == 0 })
        let ordered = try client.receive(DeleteTopicsResponse.self, version: 5, correlation: later)
        #expect(ordered?.message.responses.map(\.errorCode) == [0] && !node.controller.hasDueStep)
        node.holdsSteps = false
        let deleted = try client.call(
            DeleteTopicsRequest(topicNames: response.topics.map(\.name)), version: 5)
        #expect(deleted.responses.map(\.name) == response.topics.map(\.name))
        #expect(node.view.image.topics.count == 0)
    }

    @Test func unfinishedRequestFailsWithTheController() throws {
        let node = try TestNode()
        let client = node.connect()
        node.holdsSteps = true
        let id = try client.send(creation(limit + 1), version: 7)
        node.controller.failNode("a test")
        node.runControllerTimers()
        node.runTimers()
        let response = try #require(
            try client.receive(CreateTopicsResponse.self, version: 7, correlation: id)
        ).message
        #expect(
            response.topics.count == limit + 1 && response.topics.allSatisfy { $0.errorCode != 0 })
    }

    @Test func brokerConfigReachesTheLogsInSteps() throws {
        let node = try TestNode()
        let client = node.connect()
        let step = PartitionReconciler.maxRefreshedTopics
        _ = try client.call(creation(2 * step + 1))
        node.holdsSteps = true
        func setRetention(_ ms: Int64) throws {
            let config = IncrementalAlterConfigsRequest.AlterableConfig(
                name: "log.retention.ms", value: "\(ms)")
            _ = try client.call(
                IncrementalAlterConfigsRequest(resources: [
                    .init(resourceType: 4, resourceName: "", configs: [config])
                ]))
        }
        func logs(withRetention ms: Int64) -> Int {
            node.view.allCells.count { $0.locked { $0.log.config.retentionMs } == ms }
        }
        try setRetention(7_000_000)
        #expect(logs(withRetention: 7_000_000) == step)
        try setRetention(8_000_000)
        #expect(logs(withRetention: 8_000_000) == step)
        while node.controller.hasDueStep { node.runTimers() }
        #expect(logs(withRetention: 8_000_000) == 2 * step + 1)
    }

    @Test func largeListingAndDeletionOfACLsComplete() throws {
        let guarded = try GuardedNode()
        try guarded.set((0..<3000).map { ACL(.allow, "User:a", .read, .topic, "t\($0)") })
        var request = DescribeAclsRequest(
            resourceTypeFilter: 1, resourceNameFilter: nil, patternTypeFilter: 1,
            principalFilter: "User:a", hostFilter: nil, operation: 1, permissionType: 1)
        let image = guarded.node.view.image
        #expect(image.examinesMoreACLs(than: 2999, for: request))
        #expect(!image.examinesMoreACLs(than: 3000, for: request))
        #expect(try guarded.admin.call(request).resources.count == 3000)
        request.resourceNameFilter = "t7"
        #expect(!image.examinesMoreACLs(than: 1, for: request))
        let filters = (Array(repeating: "10.0.0.1", count: 10) + ["*"]).map {
            DeleteAclsRequest.DeleteAclsFilter(
                resourceTypeFilter: 1, resourceNameFilter: nil, patternTypeFilter: 1,
                principalFilter: nil, hostFilter: $0, operation: 1, permissionType: 1)
        }
        let deleted = try guarded.admin.call(DeleteAclsRequest(filters: filters))
        #expect(deleted.filterResults.last?.matchingAcls.count == 3000)
        #expect(guarded.node.view.authorizer?.count == 0)
    }
}

import ClusterController
import KafkaProtocol
import KafkaRecords
import KafkaWire
import RemoteLog
import Testing

@testable import BrokerCore

/// Tests the deletion of a topic that has a grace period (ADR 84).
@Suite struct DeferredDeletionTests {
    private static let graceKey = "martlet.remote.deleted.topic.retention.ms"
    private static let forced = ["remote.log.copy.disable": "true", "local.retention.bytes": "-2"]

    /// Returns a node that has uploaded 4 of the 5 records of `t`.
    private func node(_ configs: [String: String] = [:]) throws -> UploadingNode {
        let test = try UploadingNode(configs, broker: [Self.graceKey: "600000"])
        try test.write(0..<5)
        test.run(seconds: 4)
        try #require(try test.uploaded == 0..<4)
        return test
    }

    private func exists(_ test: UploadingNode) -> Bool { test.node.view.image.topics["t"] != nil }

    @Test(arguments: ["delete", "compact"])
    func waitsForTheStoreAcrossARestart(policy: String) throws {
        let test = try node(["cleanup.policy": policy])
        test.stores.fails = { _ in TestStores.down }
        try test.delete("t", expecting: .requestTimedOut)
        try test.kill()
        test.run(seconds: 60)
        #expect(exists(test) && test.hasReported("the deletion of topic t waits"))
        let batch = try TestRecords.batch([(key: "k", value: "v")])
        let response = try test.node.connect().call(
            TestClient.produceRequest(batch, to: "t"), version: 12)
        #expect(
            response.responses[0].partitionResponses[0].errorCode
                == KafkaError.notEnoughReplicas.rawValue)
        test.stores.fails = { _ in nil }
        test.run(seconds: 90)
        try #require(!exists(test))
        #expect(try test.restore("t").partitions[0].lostOffsets == nil)
        #expect(try test.numbers() == Array(0..<5))
    }

    @Test func forcedDeletionRecordsTheLostOffsets() throws {
        let test = try node()
        test.stores.fails = { $0.writes(".log") ? TestStores.down : nil }
        try test.delete("t", expecting: .requestTimedOut)
        try test.alter(Self.forced)
        test.run(seconds: 10)
        try #require(!exists(test))
        #expect(try test.restore("t", as: "a").partitions[0].lostOffsets == Offset(4)..<Offset(5))
        #expect(try test.restore("t", as: "b", until: 1).partitions[0].lostOffsets == nil)
    }

    @Test(arguments: ["forced", "1", "0", "expired"])
    func waitEndsWithoutAResponseOfTheStore(cause: String) throws {
        let test = try node()
        test.stores.holds = { _ in true }
        try test.delete("t", expecting: .requestTimedOut)
        if cause == "forced" { try test.alter(Self.forced) }
        if Int(cause) != nil { try test.alterBrokers(Self.graceKey, cause) }
        test.run(seconds: 580)
        #expect(exists(test) == ["0", "expired"].contains(cause))
        test.run(seconds: 30)
        #expect(!exists(test))
    }

    @Test(arguments: ["waiting", "deleted", "forced"], ["0", "1"])
    func onlyAPositivePeriodChangesARequestedDeletion(state: String, period: String) throws {
        let test = try node()
        test.stores.fails = { state != "deleted" || $0.writes("retained/") ? TestStores.down : nil }
        let request = DeleteTopicsRequest(topics: [.init(name: "t")], timeoutMs: 0)
        _ = try test.node.connect().send(request, version: 6)
        test.run(seconds: 1)
        if state == "forced" { try test.alter(Self.forced) }
        test.run(seconds: 10)
        try #require(exists(test) == (state == "waiting"))
        try test.alterBrokers(Self.graceKey, period)
        try test.kill()
        test.run(seconds: 10)
        test.stores.fails = { _ in nil }
        test.run(seconds: 200)
        try #require(!exists(test))
        if period == "1" {
            let survey = try #require(test.stores.own).survey()
            #expect(survey.restorableTopics(named: "t").isEmpty)
        } else {
            let end = try test.restore("t").partitions[0].endOffset
            #expect(end == Offset(state == "forced" ? 4 : 5))
        }
    }

    @Test func markCannotBeSetOrRemoved() throws {
        let test = try node()
        func alter(to value: String) throws -> Int16 {
            let config = IncrementalAlterConfigsRequest.AlterableConfig(
                name: "martlet.remote.deleting", configOperation: 0, value: value)
            let request = IncrementalAlterConfigsRequest(resources: [
                .init(resourceType: 2, resourceName: "t", configs: [config])
            ])
            return try test.node.connect().call(request).responses[0].errorCode
        }
        #expect(try alter(to: "1") == KafkaError.invalidConfig.rawValue)
        test.stores.fails = { _ in TestStores.down }
        try test.delete("t", expecting: .requestTimedOut)
        #expect(try alter(to: "0") == KafkaError.invalidConfig.rawValue)
    }

    @Test func transactionThatEndsInTimeIsRestoredWhole() throws {
        let test = try node()
        var end = try test.openTransaction()
        end.committed = true
        let request = DeleteTopicsRequest(topics: [.init(name: "t")], timeoutMs: 0)
        _ = try test.node.connect().send(request, version: 6)
        test.run(seconds: 3)
        try #require(exists(test))
        try #require(try test.node.connect().call(end, version: 3).errorCode == 0)
        test.run(seconds: 10)
        let restored = try test.restore("t", until: 60_000).partitions[0]
        #expect(restored.endOffset == Offset(7) && restored.openTransactions.isEmpty)
    }

    @Test func transactionThatStaysOpenDoesNotPreventTheDeletion() throws {
        let test = try node()
        _ = try test.openTransaction()
        try test.delete("t", expecting: .requestTimedOut)
        test.run(seconds: 10)
        let restored = try test.restore("t").partitions[0]
        #expect(restored.endOffset == Offset(6) && restored.openTransactions.count == 1)
    }

    @Test func nodeOfAnEarlierReleaseMakesTheDeletionImmediate() throws {
        let test = try node()
        var controller = test.node.controller.controller
        func isDeferred() -> Bool {
            let decision = controller.deleteTopics(DeleteTopicsRequest(topics: [.init(name: "t")]))
            return controller.deferringDeletions(in: decision).records != decision.records
        }
        #expect(isDeferred())
        try controller.image.replay([.registerBrokerRecord(.init(brokerID: 9, brokerEpoch: 99))])
        #expect(!isDeferred())
    }
}

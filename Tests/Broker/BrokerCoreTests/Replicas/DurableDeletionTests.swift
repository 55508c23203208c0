import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests that no clean election undoes a confirmed DeleteRecords request.
@Suite struct DurableDeletionTests {
    private let topic: ReplicatedTopic

    /// Writes four records. Broker 2 leads.
    init() throws {
        topic = try ReplicatedTopic(
            replicas: [2, 3, 1], configs: [:], nodeConfigs: ["broker.session.timeout.ms": "3000"]
        ) { TestStores() }
        for sequence in 0..<Int32(4) { try topic.produce(sequence) }
    }

    private func deleteRecords(before offset: Int64) throws -> KafkaError? {
        let request = DeleteRecordsRequest(
            topics: [.init(name: "t", partitions: [.init(partitionIndex: 0, offset: offset)])],
            timeoutMs: 2000)
        return KafkaError(
            rawValue: try topic.cluster.ask(2, request).topics[0].partitions[0].errorCode)
    }

    @Test(arguments: [3, 4] as [Int64]) func survivesACrashOfAllNodes(start: Int64) throws {
        #expect(try deleteRecords(before: start) == KafkaError.none)
        let cluster = topic.cluster
        for node: Int32 in [1, 2, 3] { cluster.kill(node) }
        // Without the former leader, a follower could not adopt its start again.
        for node: Int32 in [1, 3] { try cluster.start(node) }
        try cluster.run { topic.cell(1) != nil && topic.cell(3) != nil }
        #expect(try [1, 3].map { try topic.log($0).logStartOffset.rawValue } == [start, start])
        try cluster.start(2)
        try topic.awaitSync(of: [1, 2, 3])
        #expect(try topic.fetch(from: 0).error == .offsetOutOfRange)
    }

    @Test func returningReplicaStoresTheStartBeforeItJoinsTheISR() throws {
        try topic.stop(3)
        try topic.cluster.run { topic.cluster[2].view.image.brokers[3]?.isFenced == true }
        #expect(try deleteRecords(before: 3) == KafkaError.none)
        let cell = try #require(topic.cell(2))
        func proposes(start: Int64) -> Bool {
            let fetch = FollowerFetch(
                broker: BrokerID(3), brokerEpoch: -1, offset: Offset(4),
                logStartOffset: Offset(start))
            return cell.locked {
                $0.followerFetched(
                    fetch, isEligible: true, now: 0, maxLagMs: 1, durability: .flushed)
            }.proposal != nil
        }
        #expect(!proposes(start: 2))
        #expect(proposes(start: 3))
    }

    @Test func isNotConfirmedWithoutAnEligibleLeaderReplica() throws {
        try topic.alter(["min.insync.replicas": "3"])
        try topic.stop(3)
        try topic.cluster.run { topic.cluster[2].view.image.brokers[3]?.isFenced == true }
        try #require(topic.cluster[2].view.image.topics["t"]?[0]?.eligibleLeaderReplicas == [3])
        #expect(try deleteRecords(before: 3) == .requestTimedOut)
        try topic.cluster.start(3)
        try topic.awaitSync(of: [1, 2, 3])
        #expect(try deleteRecords(before: 3) == KafkaError.none)
    }
}

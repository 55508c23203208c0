import ClusterController
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

extension ReplicatedTopic {
    fileprivate var replicas: [Int32]? { cluster[1].view.image.topics["t"]?[0]?.replicas }

    /// Flips a bit in the record at `offset`, which no check notices.
    fileprivate func spoil(_ offset: Int, on node: Int32) throws {
        let file = try cluster[node].fileSystem.open(Self.path(offset), .readWrite)
        let position = offset % 4 * 71 + 68
        let byte = [try file.readBytes(at: position, count: 1)[0] ^ 16]
        try file.write(byte.span.bytes, at: position)
    }
}

/// Tests that a reassignment does not remove the last intact replica.
@Suite struct ReductionTests {
    /// Node 1 is the controller, so it reports without a request.
    @Test(arguments: [[1], [3], [3, 1]] as [[Int32]], [0, 9])
    func unknownDamageIsRepairedFirst(remaining: [Int32], offset: Int) throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2, 3, 1])
        let expected = topic.segmentBytes(2)
        for node in remaining { try topic.spoil(offset, on: node) }
        try topic.reassign(to: remaining)
        try topic.awaitSync(of: remaining)
        #expect(topic.replicas == remaining && topic.segmentBytes(remaining[0]) == expected)
        #expect(try topic.values(0..<10) == ReplicatedTopic.tenValues)
    }

    @Test func reassignmentWaitsForTheIntactReplica() throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2, 3])
        let expected = topic.segmentBytes(2)
        try topic.spoil(5, on: 3)
        topic.cluster.kill(2)
        try topic.awaitSync(of: [3])
        try topic.reassign(to: [3])
        try topic.run(ms: 3000)
        // The wait survives a restart of the broker that verifies.
        topic.cluster.kill(3)
        try topic.cluster.start(3)
        try topic.run(ms: 5000)
        #expect(topic.replicas == [3, 2])
        try topic.cluster.start(2)
        try topic.cluster.run(ms: 60_000) { topic.replicas == [3] }
        #expect(topic.segmentBytes(3) == expected)
    }

    @Test func intactReplicaNeedsNoOther() throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2, 3])
        topic.cluster.kill(2)
        try topic.awaitSync(of: [3])
        try topic.reassign(to: [3])
        try topic.cluster.run(ms: 2000) { topic.replicas == [3] }
    }

    @Test func lostReportIsRepeated() throws {
        let topic = try ReplicatedTopic(withTenRecordsOn: [2, 3])
        topic.cluster.isUnreachable = { $1.apiKey == .assignReplicasToDirs }
        try topic.reassign(to: [3])
        try topic.run(ms: 1500)
        #expect(topic.replicas == [3, 2])
        topic.cluster.isUnreachable = { _, _ in false }
        try topic.cluster.run(ms: 1500) { topic.replicas == [3] }
    }
}

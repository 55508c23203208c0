import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests the checkpoints that a follower's truncation must write.
@Suite struct FollowerTruncationTests {
    /// After an unclean election, the leader's log may end below the follower's log start offset.
    /// Recovery would discard the records that the follower then replicates.
    @Test func lowersCheckpointedLogStartOffset() throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("words", partitions: 1)
        let batch = try TestRecords.batch(
            Array(repeating: (key: "k", value: "v"), count: 4), timestamp: node.clock.now.wallMs)
        let request = TestClient.produceRequest(batch, to: "words", partition: 0)
        #expect(
            try client.call(request, version: 12).responses[0].partitionResponses[0].errorCode == 0)
        let cell = try #require(node.view.topic(named: "words")?[0])
        let leader = BrokerID(2)
        let epoch = LeaderEpoch(1)
        do {
            let replica = cell.enter()
            defer { cell.leave() }
            _ = try replica.log.deleteRecords(before: Offset(3))
            _ = replica.becomeFollower(of: leader, epoch: epoch)
        }
        try node.view.directories.checkpoint(.logStartOffset, of: cell.logDirectory)
        let file = OffsetCheckpoint(
            .logStartOffset, in: cell.logDirectory, fileSystem: node.fileSystem)
        #expect(try file.read()[cell.topicPartition] == Offset(3))

        let result = FollowerTruncation(
            cell: cell, leader: leader, epoch: epoch, target: .init(kind: .end, offset: .zero),
            view: node.view
        ).run()
        #expect(result.failures.isEmpty)
        #expect(try file.read()[cell.topicPartition] == nil)
    }
}

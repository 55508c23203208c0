import KafkaProtocol
import KafkaRecords
import KafkaWire
import LogStorage
import PartitionCells
import Testing

@testable import BrokerCore

/// Tests a partition with more producers than one step of the node handles.
@Suite struct ProducerListingTests {
    @Test(arguments: [999, 1000, 4200]) func listsAndExpiresAllProducers(count: Int) throws {
        let node = try TestNode()
        let client = node.connect()
        try client.createTopic("t")
        let cell = try #require(node.view.topic(named: "t")?[0])
        let now = node.clock.now.wallMs
        for id in 0..<Int64(count) {
            let replica = cell.enter()
            defer { cell.leave() }
            let batch = try TransactionMarker(isCommit: false, coordinatorEpoch: 0).batch(
                producerID: ProducerID(id), producerEpoch: 0, timestamp: now,
                baseOffset: Offset(id), partitionLeaderEpoch: LeaderEpoch(0))
            // Bytes have no padding.
            _ = try unsafe replica.log.appendReplicated(batch.span.bytes)
        }
        func listed() throws -> [Int64] {
            let request = DescribeProducersRequest(topics: [.init(name: "t", partitionIndexes: [0])]
            )
            return try client.call(request).topics[0].partitions[0].activeProducers.map(
                \.producerID)
        }
        #expect(try listed() == Array(0..<Int64(count)))
        let states = cell.locked { $0.log.producerStates }
        let errors = [count, count - 1].map {
            DescribeProducersResponse.PartitionResponse().listing(states, limit: $0).errorCode
        }
        #expect(errors == [0, KafkaError.messageTooLarge.rawValue])
        cell.expireProducers(now: now + LogConfig().producerIDExpirationMs)
        #expect(try listed().isEmpty)
    }
}

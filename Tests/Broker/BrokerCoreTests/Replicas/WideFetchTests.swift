import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import Testing

@testable import BrokerCore

/// Tests a follower whose Fetch responses have more partitions than one slice takes.
@Suite struct WideFetchTests {
    private static let partitions: Range<Int32> = 0..<600

    @Test(arguments: [1, 2] as [UInt64])
    func everyPartitionIsCopiedWhileLeadersChangeBetweenSlices(seed: UInt64) throws {
        let cluster = try ReplicaCluster(seed: seed, brokers: 2, durability: .replicated)
        try cluster.createTopic("wide", assignments: Self.partitions.map { _ in [1, 2] })
        try cluster.run(forMs: 1000)
        let follower = try #require(cluster.brokers[2])
        func copied() throws -> Int {
            try Self.partitions.count { partition in
                try cluster.withReplica(2, "wide", partition) { $0.log.logEndOffset > .zero }
            }
        }
        let batch = try TestRecords.batch(["x"])
        var request = TestClient.produceRequest(batch, to: "wide", acks: 1)
        request.topicData[0].partitionData = Self.partitions.map {
            .init(index: $0, records: .bytes(batch))
        }
        // The follower's next response then has every partition.
        cluster.isCut = { $0 == .answer(from: 1, to: 2) }
        try cluster.run(forMs: 1000)
        try cluster.send(request, version: 12, to: 1) { _ in }
        try cluster.run(forMs: 100)
        cluster.isCut = { _ in false }
        try cluster.run(until: { try copied() > 0 })
        #expect(try copied() < Self.partitions.count && !follower.loop.delayed.slices.isEmpty)
        for partition in [Self.partitions.lowerBound, Self.partitions.upperBound - 1] {
            try cluster.elect(1, "wide", partition)
        }
        try cluster.run(until: { try copied() == Self.partitions.count })
        try cluster.run(forMs: 1000)
        for partition in Self.partitions {
            let batches = try cluster.batches(1, "wide", partition)
            try #require(batches.count == 1)
            try #require(try cluster.batches(2, "wide", partition) == batches)
        }
    }
}

import KafkaProtocol
import KafkaRecords
import KafkaWire
import RemoteLog
import Testing

/// Tests the responses of brokers that do not lead a partition.
@Suite struct FollowerLookupTests {
    private let topic: ReplicatedTopic

    init() throws {
        let bucket = MemoryStore()
        topic = try ReplicatedTopic(replicas: [1, 2], configs: [:]) { TestStores(own: bucket) }
        let batch = try TestRecords.batch(
            ["a", "b", "c"], timestamp: topic.cluster.clock.now.wallMs - 60_000,
            .init(producerID: ProducerID(7), producerEpoch: 0, baseSequence: 0))
        _ = try topic.cluster.ask(1, TestClient.produceRequest(batch, to: "t"), version: 12)
    }

    @Test(
        arguments: [
            (-2, -1, .none, 3), (-1, -1, .notLeaderOrFollower, -1),
            (-1, 5, .unknownLeaderEpoch, -1),
        ] as [(Int32, Int32, KafkaError, Int64)])
    func listsOffsets(_ replica: Int32, _ epoch: Int32, _ error: KafkaError, _ end: Int64) throws {
        let request = ListOffsetsRequest(
            replicaID: replica,
            topics: [
                .init(name: "t", partitions: [.init(currentLeaderEpoch: epoch, timestamp: -1)])
            ])
        let result = try topic.cluster.ask(2, request).topics[0].partitions[0]
        #expect(result.errorCode == error.rawValue && result.offset == end)
    }

    @Test func checksTheEpochBeforeTheRole() throws {
        let request = OffsetForLeaderEpochRequest(topics: [
            .init(topic: "t", partitions: [.init(currentLeaderEpoch: 5), .init()])
        ])
        let errors = try topic.cluster.ask(2, request).topics[0].partitions.map {
            KafkaError(code: $0.errorCode)
        }
        #expect(errors == [.unknownLeaderEpoch, .notLeaderOrFollower])
    }

    @Test func describesProducersAsTheLeaderDoes() throws {
        let request = DescribeProducersRequest(topics: [.init(name: "t", partitionIndexes: [0])])
        let timestamps = try [Int32(1), 2].flatMap {
            try topic.cluster.ask($0, request).topics[0].partitions[0].activeProducers
        }.map(\.lastTimestamp)
        try #require(timestamps.count == 2)
        #expect(timestamps[0] == timestamps[1])
        #expect(timestamps[0] < topic.cluster.clock.now.wallMs - 50_000)
    }

    @Test func cannotMoveAnotherBrokersReplica() throws {
        let request = AlterReplicaLogDirsRequest(dirs: [
            .init(path: "/data", topics: [.init(name: "t", partitions: [0])])
        ])
        let result = try topic.cluster.ask(3, request).results[0].partitions[0]
        #expect(result.errorCode == KafkaError.replicaNotAvailable.rawValue)
    }
}

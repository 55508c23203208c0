import KafkaProtocol
import KafkaRecords
import KafkaReplication
import KafkaWire
import LogStorage
import RemoteLog
import Testing

@testable import BrokerCore
@testable import PartitionCells

/// The topic `t` on a `TestCluster` whose nodes have remote stores. Node 1 is the controller.
struct ReplicatedTopic {
    let cluster: TestCluster

    init(
        nodes: Int32 = 3, voters: Int32 = 1, replicas: [Int32], configs: [String: String],
        nodeConfigs: [String: String] = [:], stores: @escaping () -> TestStores
    ) throws {
        cluster = try TestCluster(nodes: nodes, voters: voters) { _, options in
            for (key, value) in nodeConfigs { options.staticConfigs[key] = value }
        } stores: {
            stores()
        }
        try cluster.runUntilServing()
        let topic = CreateTopicsRequest.CreatableTopic(
            name: "t", numPartitions: -1, replicationFactor: -1,
            assignments: [.init(partitionIndex: 0, brokerIDs: replicas)],
            configs: configs.merging(["min.insync.replicas": "1"]) { $1 }
                .sorted { $0.key < $1.key }.map { .init(name: $0.key, value: $0.value) })
        let created = try cluster.ask(1, CreateTopicsRequest(topics: [topic], timeoutMs: 1000))
        try #require(created.topics.first?.errorCode == 0, "\(created)")
        try awaitSync(of: replicas)
    }

    /// Creates a topic with two records in each segment, which keeps no uploaded segment locally.
    init(tieredOn replicas: [Int32], in bucket: MemoryStore, voters: Int32 = 1) throws {
        try self.init(
            voters: voters, replicas: replicas,
            configs: [
                "remote.storage.enable": "true", "internal.segment.bytes": "200",
                "local.retention.bytes": "1", "retention.ms": "-1",
            ], nodeConfigs: ["broker.session.timeout.ms": "3000"]
        ) { TestStores(own: bucket) }
    }

    /// The partition's leader, or -1.
    var leader: Int32 { cluster[1].view.image.topics["t"]?[0]?.leader ?? -1 }
    var inSync: [Int32] { cluster[1].view.image.topics["t"]?[0]?.isr.sorted() ?? [] }

    func cell(_ node: Int32) -> PartitionCell? { cluster[node].view.topic(named: "t")?[0] }

    func log(_ node: Int32) throws -> PartitionLog { try #require(cell(node)).locked { $0.log } }

    func stores(_ node: Int32) throws -> TestStores { try #require(cluster[node].stores) }

    /// Returns whether a node has logged a message that contains `text`.
    func hasReported(_ text: String, on node: Int32) -> Bool {
        cluster[node].reports.all.contains { $0.contains(text) }
    }

    func run(ms: Int64) throws {
        let end = cluster.clock.now.monotonicMs + ms
        try cluster.run(ms: ms + 10) { cluster.clock.now.monotonicMs >= end }
    }

    /// Waits until exactly these replicas are in sync, and one of them leads.
    func awaitSync(
        of replicas: [Int32], sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        try cluster.run(
            ms: 60_000,
            until: {
                inSync == replicas.sorted() && replicas.contains(leader)
                    && replicas.allSatisfy { cell($0) != nil }
                    && cell(leader)?.locked { $0.leaderEpoch != nil } == true
            }, sourceLocation: sourceLocation)
    }

    func alter(_ configs: [String: String]) throws {
        let request = IncrementalAlterConfigsRequest(resources: [
            .init(
                resourceType: 2, resourceName: "t",
                configs: configs.sorted { $0.key < $1.key }.map {
                    .init(name: $0.key, configOperation: 0, value: $0.value)
                })
        ])
        try #require(try cluster.ask(1, request).responses.first?.errorCode == 0)
    }

    func reassign(to replicas: [Int32]) throws {
        let request = AlterPartitionReassignmentsRequest(topics: [
            .init(name: "t", partitions: [.init(partitionIndex: 0, replicas: replicas)])
        ])
        let response = try cluster.ask(1, request)
        try #require(response.responses.first?.partitions.first?.errorCode == 0)
    }

    /// Produces the record `sequence` of an idempotent producer, and returns its offset.
    @discardableResult
    func produce(_ sequence: Int32, producer: Int64 = 7) throws -> Int64 {
        let options = RecordBatchBuilder.Options(
            producerID: ProducerID(producer), producerEpoch: 0, baseSequence: sequence)
        let batch = try TestRecords.batch(
            ["\(producer):\(sequence)"], timestamp: cluster.clock.now.wallMs, options)
        let response = try cluster.ask(
            leader, TestClient.produceRequest(batch, to: "t"), version: 12)
        let result = try #require(response.responses.first?.partitionResponses.first)
        try #require(KafkaError(rawValue: result.errorCode) == KafkaError.none)
        return result.baseOffset
    }

    /// Returns the result of ListOffsets from the leader.
    func offset(_ timestamp: Int64, partition: Int32 = 0) throws -> Result<Int64, KafkaError> {
        let request = ListOffsetsRequest(
            replicaID: -1,
            topics: [
                .init(
                    name: "t", partitions: [.init(partitionIndex: partition, timestamp: timestamp)])
            ])
        let result = try #require(try cluster.ask(leader, request).topics.first?.partitions.first)
        let error = KafkaError(rawValue: result.errorCode) ?? .unknownServerError
        return error == .none ? .success(result.offset) : .failure(error)
    }

    /// Returns the leader's response to one fetch that waits for up to `waitMs`.
    func fetch(
        from offset: Int64, waitMs: Int32 = 2000
    ) throws -> (error: KafkaError?, values: [String?]) {
        let client = cluster[leader].connect()
        defer { client.disconnect() }
        try client.send(TestClient.fetchRequest("t", from: offset, maxWaitMs: waitMs), version: 12)
        var found: TestClient.Answer<FetchResponse>?
        try cluster.run(ms: Int64(waitMs) + 5000) {
            found = try client.receive(FetchResponse.self, version: 12)
            return found != nil
        }
        let response = try #require(found)
        let data = try #require(response.message.responses.first?.partitions.first)
        let records = try response.records(data.records).filter { $0.offset.rawValue >= offset }
        return (KafkaError(rawValue: data.errorCode), records.map(\.text))
    }

    /// Returns the values at `offsets`, which must be contiguous.
    func values(_ offsets: Range<Int64>) throws -> [String?] {
        var values: [String?] = []
        while values.count < offsets.count {
            let (error, next) = try fetch(from: offsets.lowerBound + Int64(values.count))
            try #require(error == KafkaError.none && !next.isEmpty)
            values += next
        }
        return values
    }
}

import KafkaProtocol
import KafkaWire
import NodeStatus
import RemoteLog
import Testing

extension TestStores {
    /// The recovery points in the node's own store, oldest first.
    func recoveryPoints() throws -> [RecoveryPoint] {
        try ClusterObjects(objects.keys.map { ListedObject(key: $0, size: 0) }).points.map {
            try RecoveryPoint(decoding: objects[$0.key] ?? [], key: $0.key)
        }
    }

    /// Returns the newest point's entry for the first partition of a topic.
    func pointEntry(of topic: String) throws -> RecoveryPoint.Partition? {
        guard let point = try recoveryPoints().last else { return nil }
        return point.metadata.topics.first { $0.name == topic }.flatMap { point.topics[$0.id]?[0] }
    }

    /// Returns the end of that entry.
    func pointEnd(of topic: String) throws -> Int64? {
        try pointEntry(of: topic)?.offsets.upperBound.rawValue
    }
}

extension TestClient {
    /// Produces a record with a key, and a value of this size.
    func produce(key: String, bytes: Int, to topic: String) throws {
        let record: (key: String?, value: String?) = (key, String(repeating: "x", count: bytes))
        let batch = try TestRecords.batch([record], timestamp: node.clock.now.wallMs)
        let response = try call(Self.produceRequest(batch, to: topic), version: 12)
        try #require(response.responses[0].partitionResponses[0].errorCode == 0)
    }

    /// Sends DescribeConfigs for these keys of the broker.
    func describeBroker(_ keys: [String]) throws -> DescribeConfigsResponse.DescribeConfigsResult {
        let request = DescribeConfigsRequest(resources: [
            .init(resourceType: 4, resourceName: "", configurationKeys: keys)
        ])
        return try #require(try call(request).results.first)
    }

    /// Returns the status of the recovery points. With an id, it requests a backup.
    func pointStatus(backup id: String? = nil) throws -> RecoveryPointStatus? {
        let keys =
            id.map { StatusKey.backup.keys([$0]) } ?? StatusKey.recoveryPoint.keys()
        return try describeBroker(keys).configs.first?.value.flatMap(RecoveryPointStatus.init)
    }
}

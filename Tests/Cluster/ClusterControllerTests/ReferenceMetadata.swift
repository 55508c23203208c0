import KafkaProtocol
import KafkaWire
import Testing

@testable import ClusterController

extension ClusterView {
    /// Returns the response to a Metadata request as a plain structure that is derived from the
    /// image, and expects `EncodedMetadataResponse` to have the same bytes and errors.
    func metadata(
        _ request: MetadataRequest, version: Int16, lingering: Set<Int32> = [],
        mayDescribe: (String) -> Bool = { _ in true }
    ) -> MetadataResponse {
        var outline = outline(of: request, version: version, mayDescribe: mayDescribe)
        outline.fields.throttleTimeMs = 7
        if (8...10).contains(version) { outline.fields.clusterAuthorizedOperations = 5 }
        for index in outline.topics.indices where version >= 8 {
            outline.fields.topics[index].topicAuthorizedOperations = Int32(index)
        }
        var response = outline.fields
        for broker in image.sortedBrokers where !broker.isFenced || lingering.contains(broker.id) {
            guard let endpoint = broker.endpoint(of: listener) else { continue }
            response.brokers.append(
                .init(
                    nodeID: broker.id, host: endpoint.host, port: Int32(endpoint.port),
                    rack: broker.rack))
        }
        var errors = response.topics.map(\.errorCode)
        for (index, topic) in outline.topics.enumerated() {
            let partitions = (topic?.partitions ?? []).map { reference($0, version: version) }
            response.topics[index].partitions = partitions
            errors += partitions.map(\.errorCode)
        }
        let encoded = EncodedMetadataResponse(
            outline, of: self, version: version, lingering: lingering)
        #expect(throws: Never.self) {
            let expected = try response.encoded(version: version)
            let actual = try encoded.encoded(version: version)
            #expect(actual == expected, "version \(version)")
        }
        #expect(encoded.errorCodes == errors.filter { $0 != 0 })
        return response
    }

    private func reference(
        _ partition: PartitionImage, version: Int16
    ) -> MetadataResponse.MetadataResponsePartition {
        func isAvailable(_ id: Int32) -> Bool { endpoint(of: id) != nil }
        var result = MetadataResponse.MetadataResponsePartition()
        result.partitionIndex = partition.id
        result.leaderEpoch = partition.leaderEpoch
        result.replicaNodes = partition.replicas.filter { version > 0 || isAvailable($0) }
        result.isrNodes = partition.isr.filter { version > 0 || isAvailable($0) }
        for (id, directory) in zip(partition.replicas, partition.directories)
        where !isAvailable(id) || image.brokers[id]?.isOnline(directory) != true {
            result.offlineReplicas.append(id)
        }
        let leader = image.brokers[partition.leader]
        guard leader?.endpoint(of: listener) != nil else {
            result.leaderID = PartitionImage.noLeader
            let error: KafkaError =
                version >= 6 && leader != nil ? .listenerNotFound : .leaderNotAvailable
            result.errorCode = error.rawValue
            return result
        }
        result.leaderID = partition.leader
        if result.replicaNodes != partition.replicas || result.isrNodes != partition.isr {
            result.errorCode = KafkaError.replicaNotAvailable.rawValue
        }
        return result
    }
}

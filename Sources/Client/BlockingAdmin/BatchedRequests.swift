import MartletClient

/// The limits on the requests of tools that address a whole cluster.
package enum BulkLimits {
    /// The number of brokers with a request in flight. It exceeds the size of a rack in a large
    /// cluster, so that a rack that does not respond costs one timeout.
    package static let brokers = 128
    /// The number of partitions in one request to the controller. Apache Kafka rejects a request
    /// that results in more than 10,000 metadata records.
    package static let partitions = 5_000
    /// The number of topics in one request that describes or alters configs.
    package static let topics = Admin.maxBatchItems
}

extension Admin {
    /// Like `electLeaders`, for any number of partitions.
    package func electLeadersInBatches(
        _ kind: ElectionKind, _ partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        var results: [TopicPartition: Result<Void, ClientError>] = [:]
        for batch in partitions.batches(of: BulkLimits.partitions) {
            results.merge(try await electLeaders(kind, batch)) { $1 }
        }
        return results
    }

    /// Like `alterPartitionReassignments`, for any number of partitions. If it throws, the earlier
    /// batches remain in effect.
    package func alterReassignmentsInBatches(
        _ targets: [TopicPartition: [BrokerID]?], allowsFactorChange: Bool
    ) async throws(ClientError) -> [TopicPartition: Result<Void, ClientError>] {
        var results: [TopicPartition: Result<Void, ClientError>] = [:]
        for batch in targets.sorted(by: { $0.key < $1.key }).batches(of: BulkLimits.partitions) {
            let some = Dictionary(uniqueKeysWithValues: batch.map { ($0.key, $0.value) })
            let found = try await alterPartitionReassignments(
                some, allowsFactorChange: allowsFactorChange)
            results.merge(found) { $1 }
        }
        return results
    }
}

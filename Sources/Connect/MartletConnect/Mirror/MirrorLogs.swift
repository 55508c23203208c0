import ConnectWorkerCore
import KafkaWire
import MartletClient

/// The queries with which a mirror's tasks recognize recreated topics.
extension Admin {
    /// Returns the identity of each partition's topic, or why the partition is unavailable.
    ///
    /// - Throws: an error that concerns the whole cluster.
    func identities(
        of partitions: [TopicPartition]
    ) async throws(ClientError) -> [TopicPartition: Result<TopicIdentity?, ClientError>] {
        guard !partitions.isEmpty else { return [:] }
        let cluster = try await describeCluster().clusterID
        let topics = try await describeTopics(Set(partitions.map(\.topic)).sorted())
        // Another cluster's topic IDs under this cluster's ID would look like recreated topics.
        guard try await describeCluster().clusterID == cluster else {
            throw .disconnected("the address now leads to another cluster than \(cluster)")
        }
        var found: [TopicPartition: Result<TopicIdentity?, ClientError>] = [:]
        for partition in partitions {
            let missing = ClientError.broker(
                .unknownTopicOrPartition, message: "\(partition) does not exist")
            found[partition] = (topics[partition.topic] ?? .failure(missing)).flatMap { topic in
                topic.partitions.count > partition.partition
                    ? .success(TopicIdentity(clusterID: cluster, topicID: topic.id))
                    : .failure(missing)
            }
        }
        return found
    }

    /// Returns the identity and offsets of each partition, or why the partition is unavailable.
    ///
    /// - Throws: an error that concerns the whole cluster.
    func logs(
        of partitions: [TopicPartition], isolation: IsolationLevel = .readUncommitted
    ) async throws(ClientError) -> [TopicPartition: Result<PartitionLog, ClientError>] {
        let identities = try await identities(of: partitions)
        let existing = identities.filter { if case .success = $0.value { true } else { false } }
        let starts = try await listOffsets(existing.mapValues { _ in .earliest })
        let ends = try await listOffsets(existing.mapValues { _ in .latest }, isolation: isolation)
        var logs: [TopicPartition: Result<PartitionLog, ClientError>] = [:]
        for (partition, identity) in identities {
            logs[partition] = Result { () throws(ClientError) in
                let topic = try identity.get()
                guard let start = try starts[partition]?.get().offset,
                    let end = try ends[partition]?.get().offset
                else { throw .malformedResponse("ListOffsets has no offset for \(partition)") }
                return PartitionLog(topic: topic, start: start.rawValue, end: end.rawValue)
            }
        }
        return logs
    }
}

extension MirrorSettings {
    /// Returns the partition in the target cluster to which a source partition is copied.
    func remote(_ partition: TopicPartition) -> TopicPartition {
        TopicPartition(
            topic: replicationPolicy.remoteTopic(partition.topic, of: source),
            partition: partition.partition)
    }
}

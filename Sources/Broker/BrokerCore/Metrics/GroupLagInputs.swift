import BrokerMetrics
import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import PartitionCells

/// The inputs of `GroupLags`.
extension BrokerView: ConsumedLogs {
    /// Returns the state and committed offsets of all groups that this node coordinates, by group
    /// id. A shard is locked only while its snapshot is taken.
    package func groupMetrics() -> [GroupMetrics] {
        coordinators.groups.sorted { $0.key < $1.key }
            .flatMap { $0.value.read { $0.metricsSnapshot() }?.measures() ?? [] }
            .sorted { $0.groupID < $1.groupID }
    }

    /// Returns the ids of the share groups that this node coordinates.
    package func shareGroupIDs() -> [String] {
        coordinators.groups.sorted { $0.key < $1.key }
            .flatMap { $0.value.read { $0.shareGroupIDs() } ?? [] }
    }

    package func localEnd(of partition: TopicPartition) -> (offset: Int64, isAdvancing: Bool)? {
        topic(named: partition.topic)?[partition.partition]?.locked {
            $0.currentEpoch == nil
                ? nil : ($0.highWatermark.rawValue, $0.highWatermark < $0.log.logEndOffset)
        }
    }

    package func leader(of partition: TopicPartition) -> BrokerID? {
        image.topics[partition.topic]?[partition.partition].map { BrokerID($0.leader) }
    }

    package func localTimestamp(at offset: Offset, in partition: TopicPartition) -> Int64? {
        topic(named: partition.topic)?[partition.partition]?.timestamp(at: offset)
    }
}

extension BrokerLoop {
    /// The ListOffsets sentinel timestamp for the latest offset.
    private static var latestOffset: Int64 { -1 }

    /// Requests the end offsets of partitions from their leader. `then` receives the offsets that
    /// the leader returns, or none if it is unreachable.
    package func requestEndOffsets(
        of partitions: [TopicPartition], from broker: BrokerID, now: ClockReading,
        then: @escaping ([TopicPartition: Int64], ClockReading) -> Void
    ) {
        guard let endpoint = view.endpoint(of: broker) else { return then([:], now) }
        let request = ListOffsetsRequest(
            replicaID: SpecialReplicaID.consumer,
            topics: partitions.byTopic.map { topic in
                .init(
                    name: topic.topic,
                    partitions: topic.partitions.map {
                        .init(partitionIndex: $0, timestamp: Self.latestOffset)
                    })
            })
        sendRequest(broker, at: endpoint, request, timeoutMs: view.requestTimeoutMs) {
            outcome, now in
            guard case .success(let response) = outcome.decoded(ListOffsetsResponse.self) else {
                return then([:], now)
            }
            var ends: [TopicPartition: Int64] = [:]
            for topic in response.topics {
                for partition in topic.partitions where partition.errorCode == 0 {
                    let name = TopicPartition(
                        topic: topic.name, partition: partition.partitionIndex)
                    ends[name] = partition.offset
                }
            }
            then(ends, now)
        }
    }
}

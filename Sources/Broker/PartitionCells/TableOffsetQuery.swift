import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaWire
import LogStorage

/// One query for the offsets that tables have committed in a node's partitions (ADR 87).
package struct TableOffsetQuery {
    /// The group in which the table writers store their offsets.
    package static let group = TableConfigs.group
    /// The maximum time between two queries, in ms.
    private static let maxIntervalMs: Int64 = 5000

    /// The node's replicas of the topics that are tables, in order of name.
    package let topics: [TopicCells]

    /// - Parameter cells: returns the node's replicas of a topic.
    package init(_ image: MetadataImage, cells: (String) -> TopicCells?) {
        topics = image.configs.tableTopics.sorted().compactMap(cells)
    }

    /// Returns the time between two queries in ms, which follows a short retention interval.
    package static func intervalMs(_ controller: Controller) -> Int64 {
        let retentionMs = controller.brokerConfigs.number(.logRetentionCheckIntervalMs)
        return min(maxIntervalMs, max(100, retentionMs))
    }

    /// The versions of `request`. They identify topics by ID, so the offsets of a deleted topic
    /// never apply to a new one with its name.
    package static let versions: ClosedRange<Int16> = 10...10

    /// The request for the group's coordinator.
    package var request: OffsetFetchRequest {
        let named = topics.map { topic in
            OffsetFetchRequest.OffsetFetchRequestTopics(
                topicID: topic.id,
                partitionIndexes: topic.partitions.compactMap { $0?.topicPartition.partition })
        }
        return OffsetFetchRequest(groups: [.init(groupID: Self.group, topics: named)])
    }

    /// Applies the coordinator's response. A partition with an error keeps its offset.
    package func apply(_ response: OffsetFetchResponse) {
        guard let group = response.groups.first, group.errorCode == 0 else { return }
        let byID = Dictionary(topics.map { ($0.id, $0) }) { $1 }
        for topic in group.topics {
            for partition in topic.partitions where partition.errorCode == 0 {
                byID[topic.topicID]?[partition.partitionIndex]?
                    .setTableOffset(partition.committedOffset)
            }
        }
    }

    /// Applies the offsets of a coordinator on this node.
    ///
    /// - Parameter offsets: returns a topic's offsets by partition; `nil` if they are unknown.
    package func apply(_ offsets: (TopicCells) -> [Int32: Int64]?) {
        for topic in topics {
            guard let found = offsets(topic) else { continue }
            for case let cell? in topic.partitions {
                cell.setTableOffset(found[cell.topicPartition.partition] ?? 0)
            }
        }
    }
}

extension PartitionCell {
    /// The records that the topic's table still needs; `nil` if retention does not wait for a
    /// table. The caller must hold the lock.
    package var tableHold: TableHold? {
        let waitMs = replica.log.config.tableWaitMs
        return waitMs > 0 ? TableHold(offset: holds.tableOffset, waitMs: waitMs) : nil
    }

    /// Stores a table's offset, which may be lower than before. A negative one means none.
    fileprivate func setTableOffset(_ offset: Int64) {
        locked { _ in holds.tableOffset = Offset(max(0, offset)) }
    }
}

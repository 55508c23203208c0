import KafkaProtocol
import KafkaText

/// The ids of the share groups (KIP-932) that Apache Kafka stored in a shard.
///
/// Share groups are not served, but no other group may take such an id: Kafka fails to load a
/// partition of `__consumer_offsets` in which one id belongs to two types of group.
struct ShareGroupIDs {
    private var ids = UTF8Set()

    /// Whether a share group has this id.
    func contains(_ groupID: String) -> Bool { ids.contains(groupID) }

    /// Applies a share group's metadata record; its tombstone deletes the group.
    mutating func replay(_ key: ShareGroupMetadataKey, _ value: ShareGroupMetadataValue?) {
        if value == nil { ids.remove(key.groupID) } else { ids.insert(key.groupID) }
    }

    /// Applies the record of a share group's partitions, which can precede its metadata record.
    mutating func replay(
        _ key: ShareGroupStatePartitionMetadataKey, _ value: ShareGroupStatePartitionMetadataValue?
    ) {
        if value != nil { ids.insert(key.groupID) }
    }
}

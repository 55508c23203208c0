import KafkaProtocol
import KafkaText
import KafkaWire

/// The groups in all restored coordinator partitions.
///
/// The partitions end at different moments, so a share group and the share coordinator can disagree
/// on whether a share-partition is initialized. Without its state, the group would receive nothing.
/// Without the group's record, the state would be initialized again, at the end of the log.
package struct RestoredGroups {
    /// A record to append, with the FindCoordinator key that selects its partition.
    package typealias Repair = (key: String, record: any CoordinatorRecord)

    private var consumerGroups: Set<UTF8Key> = []
    private var shareGroups: [UTF8Key: ShareGroupTopics] = [:]
    private var epochs: [UTF8Key: Int32] = [:]
    private var states: [SharePartitionKey: StoredShareState] = [:]

    package init() {}

    /// Adds a partition that has been replayed.
    package mutating func add(_ positions: RestoredPositions) {
        consumerGroups.formUnion(positions.offsets.store.committed.sortedGroups.map { UTF8Key($0) })
        shareGroups.merge(positions.offsets.shareTopics) { $1 }
        epochs.merge(positions.offsets.shareEpochs) { $1 }
        for (key, stored) in positions.shares.states { states[key] = stored }
    }

    /// Describes each group that has a position, in a deterministic order.
    package var names: [String] {
        consumerGroups.sorted().map { "group \($0.string)" }
            + Set(states.keys.map { UTF8Key($0.groupID) }).sorted().map {
                "share group \($0.string)"
            }
    }

    /// Returns the records after which each share-partition that either coordinator knows is
    /// initialized in both. One without a start offset starts where it skips nothing.
    ///
    /// - Parameter log: Returns a partition's topic and log start offset; `nil` if it is gone.
    package func shareRepairs(
        nowMs: Int64, log: (KafkaUUID, Int32) -> (topic: String, start: Offset)?
    ) -> [Repair] {
        var repairs: [Repair] = []
        var groups = shareGroups
        var newEpochs = epochs
        for key in sharePartitions {
            let group = UTF8Key(key.groupID)
            let id = key.topicID
            let stored = states[key]
            var topics = groups[group] ?? ShareGroupTopics()
            guard let (name, start) = log(id, key.partition), !topics.deleting.contains(id),
                !consumerGroups.contains(group)
            else { continue }
            if topics.initialized[id]?.contains(key.partition) != true {
                topics.startInitializing([key.partition], of: id, named: name)
                topics.finishInitializing([key.partition], of: id)
                groups[group] = topics
                newEpochs[group] = max(newEpochs[group] ?? 1, stored?.state.stateEpoch ?? 0)
            }
            var state = stored?.state ?? ShareState()
            guard state.startOffset < 0 else { continue }
            state.startOffset = start.rawValue
            state.deliveryCompleteCount = 0
            let value = ShareSnapshotValue(
                state, epoch: stored.map { $0.snapshotEpoch &+ 1 } ?? 0, createdMs: nowMs,
                writtenMs: nowMs)
            repairs.append((key.description, ShareRecord.snapshot(key, value)))
        }
        for (group, topics) in groups.sorted(by: { $0.key < $1.key })
        where topics != shareGroups[group] {
            let id = group.string
            if let epoch = newEpochs[group], epoch != epochs[group] {
                repairs.append(
                    (id, GroupRecord.shareGroup(.init(groupID: id), .init(epoch: epoch))))
            }
            repairs.append((id, topics.record(of: id)))
        }
        return repairs
    }

    private var sharePartitions: [SharePartitionKey] {
        var keys = Set(states.keys)
        for (group, topics) in shareGroups {
            for (id, indexes) in Array(topics.initialized) + Array(topics.initializing) {
                keys.formUnion(
                    indexes.map { .init(groupID: group.string, topicID: id, partition: $0) })
            }
        }
        return keys.sorted()
    }
}

import KafkaProtocol
import KafkaText

/// The records of streams groups, as Kafka 4.4 writes them.
extension StreamsGroupState {
    /// - Parameters:
    ///   - topologyEpoch: The topology's epoch if all its topics exist, otherwise -1.
    ///   - configs: The configs that affect the target assignment.
    func epochRecord(
        _ epoch: Int32, metadataHash: Int64, topologyEpoch: Int32, configs: UTF8Dictionary<String>
    ) -> GroupRecord {
        .streamsGroup(
            StreamsGroupMetadataKey(groupID: groupID),
            StreamsGroupMetadataValue(
                epoch: epoch, metadataHash: metadataHash, validatedTopologyEpoch: topologyEpoch,
                lastAssignmentConfigs: configs.sortedByKey().map {
                    .init(key: $0.key, value: $0.value)
                }, storedDescriptionTopologyEpoch: descriptions.stored,
                failedDescriptionTopologyEpoch: descriptions.failed))
    }

    /// The record that bumps the group epoch and changes nothing else.
    var nextEpochRecord: GroupRecord {
        epochRecord(
            groupEpoch + 1, metadataHash: metadataHash, topologyEpoch: validatedTopologyEpoch,
            configs: assignmentConfigs)
    }

    func topologyRecord(_ topology: StreamsGroupTopologyValue) -> GroupRecord {
        .streamsTopology(StreamsGroupTopologyKey(groupID: groupID), topology)
    }

    /// - Parameter timestamp: When the assignment was computed. A value of 0 allows the next one
    ///   immediately.
    func targetRecord(epoch: Int32, timestamp: Int64) -> GroupRecord {
        .streamsTarget(
            StreamsGroupTargetAssignmentMetadataKey(groupID: groupID),
            StreamsGroupTargetAssignmentMetadataValue(
                assignmentEpoch: epoch, assignmentTimestamp: timestamp))
    }

    func targetRecord(of member: String, _ tasks: StreamsTasks) -> GroupRecord {
        .streamsTargetMember(
            StreamsGroupTargetAssignmentMemberKey(groupID: groupID, memberID: member),
            StreamsGroupTargetAssignmentMemberValue(
                activeTasks: tasks.active.lists(), standbyTasks: tasks.standby.lists(),
                warmupTasks: tasks.warmup.lists()))
    }

    /// Returns the tombstones that delete a member, in the order that readers rely on.
    func tombstones(of member: String) -> [GroupRecord] {
        [assignmentTombstone(member), targetTombstone(member), memberTombstone(member)]
    }

    /// Returns the tombstones that delete the group, in the order that readers rely on.
    func tombstones() -> [GroupRecord] {
        let ids = members.keys.sortedByBytes()
        return ids.map(assignmentTombstone) + ids.map(targetTombstone)
            + [.streamsTarget(StreamsGroupTargetAssignmentMetadataKey(groupID: groupID), nil)]
            + ids.map(memberTombstone)
            + [
                .streamsGroup(StreamsGroupMetadataKey(groupID: groupID), nil),
                .streamsTopology(StreamsGroupTopologyKey(groupID: groupID), nil),
            ]
    }

    private func assignmentTombstone(_ member: String) -> GroupRecord {
        .streamsAssignment(
            StreamsGroupCurrentMemberAssignmentKey(groupID: groupID, memberID: member), nil)
    }

    private func targetTombstone(_ member: String) -> GroupRecord {
        .streamsTargetMember(
            StreamsGroupTargetAssignmentMemberKey(groupID: groupID, memberID: member), nil)
    }

    private func memberTombstone(_ member: String) -> GroupRecord {
        .streamsMember(StreamsGroupMemberMetadataKey(groupID: groupID, memberID: member), nil)
    }
}

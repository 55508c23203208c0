import KafkaProtocol
import KafkaText

/// The records of streams groups, as Kafka 4.4 writes them.
extension StreamsGroupDetails {
    static func owner(of record: GroupRecord) -> (groupID: String, isTombstone: Bool)? {
        switch record {
        case .streamsGroup(let key, let value): (key.groupID, value == nil)
        case .streamsMember(let key, let value): (key.groupID, value == nil)
        case .streamsTarget(let key, let value): (key.groupID, value == nil)
        case .streamsTargetMember(let key, let value): (key.groupID, value == nil)
        case .streamsAssignment(let key, let value): (key.groupID, value == nil)
        case .streamsTopology(let key, let value): (key.groupID, value == nil)
        default: nil
        }
    }

    static func metadataRecord(
        _ groupID: String, _ memberID: String, _ member: StreamsGroupMember?
    ) -> GroupRecord {
        .streamsMember(.init(groupID: groupID, memberID: memberID), member?.metadataValue)
    }

    static func assignmentRecord(
        _ groupID: String, _ memberID: String, _ member: StreamsGroupMember?
    ) -> GroupRecord {
        .streamsAssignment(.init(groupID: groupID, memberID: memberID), member?.assignmentValue)
    }

    static func targetRecord(
        _ groupID: String, _ memberID: String, _ target: StreamsTasks?
    ) -> GroupRecord {
        .streamsTargetMember(
            .init(groupID: groupID, memberID: memberID),
            target.map {
                StreamsGroupTargetAssignmentMemberValue(
                    activeTasks: $0.active.lists(), standbyTasks: $0.standby.lists(),
                    warmupTasks: $0.warmup.lists())
            })
    }

    static func targetEpochRecord(_ groupID: String, _ epoch: TargetEpoch?) -> GroupRecord {
        .streamsTarget(
            .init(groupID: groupID),
            epoch.map { .init(assignmentEpoch: $0.epoch, assignmentTimestamp: $0.timestamp) })
    }

    func finalTombstones(of groupID: String) -> [GroupRecord] {
        [
            .streamsGroup(.init(groupID: groupID), nil),
            .streamsTopology(.init(groupID: groupID), nil),
        ]
    }
}

extension StreamsGroupState {
    /// Returns the record that bumps the group epoch.
    ///
    /// - Parameters:
    ///   - topologyEpoch: The topology's epoch if all its topics exist, otherwise -1.
    ///   - configs: The configs that affect the target assignment.
    func nextEpochRecord(
        metadataHash: Int64, topologyEpoch: Int32, configs: UTF8Dictionary<String>
    ) -> GroupRecord {
        .streamsGroup(
            StreamsGroupMetadataKey(groupID: groupID),
            StreamsGroupMetadataValue(
                epoch: groupEpoch + 1, metadataHash: metadataHash,
                validatedTopologyEpoch: topologyEpoch,
                lastAssignmentConfigs: configs.sortedByKey().map {
                    .init(key: $0.key, value: $0.value)
                }, storedDescriptionTopologyEpoch: details.descriptions.stored,
                failedDescriptionTopologyEpoch: details.descriptions.failed))
    }
}

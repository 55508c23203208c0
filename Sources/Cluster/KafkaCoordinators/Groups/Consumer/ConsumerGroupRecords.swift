import KafkaProtocol
import KafkaText
import KafkaWire

/// The records of consumer groups, as Kafka 4.4 writes them.
extension ConsumerGroupDetails {
    static func owner(of record: GroupRecord) -> (groupID: String, isTombstone: Bool)? {
        switch record {
        case .consumerGroup(let key, let value): (key.groupID, value == nil)
        case .partitionMetadata(let key, let value): (key.groupID, value == nil)
        case .memberMetadata(let key, let value): (key.groupID, value == nil)
        case .targetMetadata(let key, let value): (key.groupID, value == nil)
        case .targetMember(let key, let value): (key.groupID, value == nil)
        case .currentAssignment(let key, let value): (key.groupID, value == nil)
        case .regularExpression(let key, let value): (key.groupID, value == nil)
        default: nil
        }
    }

    static func metadataRecord(
        _ groupID: String, _ memberID: String, _ member: ConsumerGroupMember?
    ) -> GroupRecord {
        .memberMetadata(.init(groupID: groupID, memberID: memberID), member?.metadataValue)
    }

    static func assignmentRecord(
        _ groupID: String, _ memberID: String, _ member: ConsumerGroupMember?
    ) -> GroupRecord {
        .currentAssignment(.init(groupID: groupID, memberID: memberID), member?.assignmentValue)
    }

    static func targetRecord(
        _ groupID: String, _ memberID: String, _ target: PartitionsByTopic?
    ) -> GroupRecord {
        .targetMember(
            .init(groupID: groupID, memberID: memberID),
            target.map { target in
                ConsumerGroupTargetAssignmentMemberValue(
                    topicPartitions: target.sorted { $0.key < $1.key }.map {
                        .init(topicID: $0.key, partitions: $0.value)
                    })
            })
    }

    static func targetEpochRecord(_ groupID: String, _ epoch: TargetEpoch?) -> GroupRecord {
        .targetMetadata(
            .init(groupID: groupID),
            epoch.map { .init(assignmentEpoch: $0.epoch, assignmentTimestamp: $0.timestamp) })
    }

    func finalTombstones(of groupID: String) -> [GroupRecord] {
        let resolutions: [GroupRecord] = patterns.keys.sortedByBytes().map {
            .regularExpression(.init(groupID: groupID, regularExpression: $0), nil)
        }
        return resolutions + [
            .partitionMetadata(.init(groupID: groupID), nil),
            .consumerGroup(.init(groupID: groupID), nil),
        ]
    }
}

extension ConsumerGroupState {
    func epochRecord(_ epoch: Int32, metadataHash: Int64) -> GroupRecord {
        .consumerGroup(.init(groupID: groupID), .init(epoch: epoch, metadataHash: metadataHash))
    }

    func patternRecord(_ pattern: String, _ resolved: Details.ResolvedPattern?) -> GroupRecord {
        .regularExpression(
            .init(groupID: groupID, regularExpression: pattern),
            resolved.map { .init(topics: $0.topics, version: $0.version, timestamp: $0.timestamp) })
    }
}

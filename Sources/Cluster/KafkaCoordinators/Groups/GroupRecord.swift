public import KafkaProtocol
public import KafkaWire

/// A record of `__consumer_offsets`: a key and the value under it, `nil` for a tombstone.
///
/// The types are those of Kafka 4.4: 0 and 1 committed offsets, 2 classic groups, 3 to 8 and 16
/// consumer groups (KIP-848), 10 to 15 share groups (KIP-932), 17 and 19 to 23 streams groups
/// (KIP-1071).
public enum GroupRecord: CoordinatorRecord, Equatable {
    case offsetCommit(OffsetCommitKey, OffsetCommitValue?)
    case groupMetadata(GroupMetadataKey, GroupMetadataValue?)
    case consumerGroup(ConsumerGroupMetadataKey, ConsumerGroupMetadataValue?)
    case partitionMetadata(ConsumerGroupPartitionMetadataKey, ConsumerGroupPartitionMetadataValue?)
    case memberMetadata(ConsumerGroupMemberMetadataKey, ConsumerGroupMemberMetadataValue?)
    case targetMetadata(
        ConsumerGroupTargetAssignmentMetadataKey, ConsumerGroupTargetAssignmentMetadataValue?)
    case targetMember(
        ConsumerGroupTargetAssignmentMemberKey, ConsumerGroupTargetAssignmentMemberValue?)
    case currentAssignment(
        ConsumerGroupCurrentMemberAssignmentKey, ConsumerGroupCurrentMemberAssignmentValue?)
    case regularExpression(
        ConsumerGroupRegularExpressionKey, ConsumerGroupRegularExpressionValue?)
    case streamsGroup(StreamsGroupMetadataKey, StreamsGroupMetadataValue?)
    case streamsMember(StreamsGroupMemberMetadataKey, StreamsGroupMemberMetadataValue?)
    case streamsTarget(
        StreamsGroupTargetAssignmentMetadataKey, StreamsGroupTargetAssignmentMetadataValue?)
    case streamsTargetMember(
        StreamsGroupTargetAssignmentMemberKey, StreamsGroupTargetAssignmentMemberValue?)
    case streamsAssignment(
        StreamsGroupCurrentMemberAssignmentKey, StreamsGroupCurrentMemberAssignmentValue?)
    case streamsTopology(StreamsGroupTopologyKey, StreamsGroupTopologyValue?)
    case shareMember(ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue?)
    case shareTarget(
        ShareGroupTargetAssignmentMetadataKey, ShareGroupTargetAssignmentMetadataValue?)
    case shareTargetMember(
        ShareGroupTargetAssignmentMemberKey, ShareGroupTargetAssignmentMemberValue?)
    case shareAssignment(
        ShareGroupCurrentMemberAssignmentKey, ShareGroupCurrentMemberAssignmentValue?)
    case shareGroup(ShareGroupMetadataKey, ShareGroupMetadataValue?)
    case sharePartitions(
        ShareGroupStatePartitionMetadataKey, ShareGroupStatePartitionMetadataValue?)

    private var parts: (key: any CoordinatorRecordKey, value: (any CoordinatorRecordValue)?) {
        switch self {
        case .offsetCommit(let key, let value): (key, value)
        case .groupMetadata(let key, let value): (key, value)
        case .consumerGroup(let key, let value): (key, value)
        case .partitionMetadata(let key, let value): (key, value)
        case .memberMetadata(let key, let value): (key, value)
        case .targetMetadata(let key, let value): (key, value)
        case .targetMember(let key, let value): (key, value)
        case .currentAssignment(let key, let value): (key, value)
        case .regularExpression(let key, let value): (key, value)
        case .streamsGroup(let key, let value): (key, value)
        case .streamsMember(let key, let value): (key, value)
        case .streamsTarget(let key, let value): (key, value)
        case .streamsTargetMember(let key, let value): (key, value)
        case .streamsAssignment(let key, let value): (key, value)
        case .streamsTopology(let key, let value): (key, value)
        case .shareMember(let key, let value): (key, value)
        case .shareTarget(let key, let value): (key, value)
        case .shareTargetMember(let key, let value): (key, value)
        case .shareAssignment(let key, let value): (key, value)
        case .shareGroup(let key, let value): (key, value)
        case .sharePartitions(let key, let value): (key, value)
        }
    }

    public func encodedKey() throws(WireError) -> [UInt8] {
        // Fast path for the most frequent record, which avoids the existential.
        if case .offsetCommit(let key, _) = self { return try key.coordinatorKey() }
        return try parts.key.coordinatorKey()
    }

    public func encodedValue() throws(WireError) -> [UInt8]? {
        switch self {
        case .offsetCommit(_, let value?):
            // Use value version 1 for an offset with an expiration timestamp, which no other
            // version has.
            try value.coordinatorValue(version: value.expireTimestamp == -1 ? 4 : 1)
        case .groupMetadata(_, let value?): try value.coordinatorValue(version: 3)
        default:
            try parts.value.map { value throws(WireError) in
                try value.coordinatorValue(version: type(of: value).validVersions.upperBound)
            }
        }
    }

    public static func decode(
        key: RawSpan, value: RawSpan?
    ) throws(WireError) -> GroupRecord? {
        var reader = WireReader(key)
        let type = try reader.readInt16()
        switch type {
        case 0, 1: return .offsetCommit(try read(&reader), try .read(value))
        case 2: return .groupMetadata(try read(&reader), try .read(value))
        case 3: return .consumerGroup(try read(&reader), try .read(value))
        case 4: return .partitionMetadata(try read(&reader), try .read(value))
        case 5: return .memberMetadata(try read(&reader), try .read(value))
        case 6: return .targetMetadata(try read(&reader), try .read(value))
        case 7: return .targetMember(try read(&reader), try .read(value))
        case 8: return .currentAssignment(try read(&reader), try .read(value))
        case 10: return .shareMember(try read(&reader), try .read(value))
        case 11: return .shareGroup(try read(&reader), try .read(value))
        case 12: return .shareTarget(try read(&reader), try .read(value))
        case 13: return .shareTargetMember(try read(&reader), try .read(value))
        case 14: return .shareAssignment(try read(&reader), try .read(value))
        case 15: return .sharePartitions(try read(&reader), try .read(value))
        case 16: return .regularExpression(try read(&reader), try .read(value))
        case 17: return .streamsGroup(try read(&reader), try .read(value))
        case 19: return .streamsMember(try read(&reader), try .read(value))
        case 20: return .streamsTarget(try read(&reader), try .read(value))
        case 21: return .streamsTargetMember(try read(&reader), try .read(value))
        case 22: return .streamsAssignment(try read(&reader), try .read(value))
        case 23: return .streamsTopology(try read(&reader), try .read(value))
        default: return nil
        }
    }

    private static func read<Key: CoordinatorRecordKey>(
        _ reader: inout WireReader
    ) throws(WireError) -> Key {
        try Key(from: &reader, version: 0)
    }
}

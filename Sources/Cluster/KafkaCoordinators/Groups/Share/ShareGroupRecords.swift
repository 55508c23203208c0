import KafkaProtocol
import KafkaText
import KafkaWire

/// The records of share groups, as Kafka 4.4 writes them.
extension ShareGroupDetails {
    static func owner(of record: GroupRecord) -> (groupID: String, isTombstone: Bool)? {
        switch record {
        case .shareMember(let key, let value): (key.groupID, value == nil)
        case .shareGroup(let key, let value): (key.groupID, value == nil)
        case .shareTarget(let key, let value): (key.groupID, value == nil)
        case .shareTargetMember(let key, let value): (key.groupID, value == nil)
        case .shareAssignment(let key, let value): (key.groupID, value == nil)
        case .sharePartitions(let key, let value): (key.groupID, value == nil)
        default: nil
        }
    }

    static func metadataRecord(
        _ groupID: String, _ memberID: String, _ member: ShareGroupMember?
    ) -> GroupRecord {
        let value = member.map {
            ShareGroupMemberMetadataValue(
                rackID: $0.rackID, clientID: $0.clientID, clientHost: $0.clientHost,
                subscribedTopicNames: $0.details.topicNames)
        }
        return .shareMember(.init(groupID: groupID, memberID: memberID), value)
    }

    static func assignmentRecord(
        _ groupID: String, _ memberID: String, _ member: ShareGroupMember?
    ) -> GroupRecord {
        let value = member.map { member in
            ShareGroupCurrentMemberAssignmentValue(
                memberEpoch: member.epoch, previousMemberEpoch: member.previousEpoch,
                state: member.stateCode,
                assignedPartitions: member.assigned.sortedByTopic.map {
                    .init(topicID: $0.key, partitions: $0.value)
                })
        }
        return .shareAssignment(.init(groupID: groupID, memberID: memberID), value)
    }

    static func targetRecord(
        _ groupID: String, _ memberID: String, _ target: PartitionsByTopic?
    ) -> GroupRecord {
        let value = target.map { target in
            ShareGroupTargetAssignmentMemberValue(
                topicPartitions: target.sortedByTopic.map {
                    .init(topicID: $0.key, partitions: $0.value)
                })
        }
        return .shareTargetMember(.init(groupID: groupID, memberID: memberID), value)
    }

    static func targetEpochRecord(_ groupID: String, _ epoch: TargetEpoch?) -> GroupRecord {
        .shareTarget(
            .init(groupID: groupID),
            epoch.map { .init(assignmentEpoch: $0.epoch, assignmentTimestamp: $0.timestamp) })
    }

    func finalTombstones(of groupID: String) -> [GroupRecord] {
        [.sharePartitions(.init(groupID: groupID), nil), .shareGroup(.init(groupID: groupID), nil)]
    }
}

extension ShareGroupMember {
    /// Applies a member metadata record.
    mutating func update(_ value: ShareGroupMemberMetadataValue) {
        rackID = value.rackID
        clientID = value.clientID
        clientHost = value.clientHost
        details.topicNames = ConsumerMemberDetails.normalized(value.subscribedTopicNames)
    }

    /// Applies a current assignment record.
    mutating func update(_ value: ShareGroupCurrentMemberAssignmentValue) {
        epoch = value.memberEpoch
        previousEpoch = value.previousMemberEpoch
        stateCode = value.state
        assigned = PartitionsByTopic(
            listed: value.assignedPartitions.map { ($0.topicID, $0.partitions) })
    }
}

/// The partitions for which a share group has state in the share coordinators (record type 15).
struct ShareGroupTopics: Equatable {
    /// The partitions whose Initialize has been started, but not confirmed.
    private(set) var initializing: PartitionsByTopic = [:]
    /// The partitions that may be assigned.
    private(set) var initialized: PartitionsByTopic = [:]
    /// The topics whose state must still be deleted.
    private(set) var deleting: Set<KafkaUUID> = []
    private var names: [KafkaUUID: String] = [:]

    init(_ value: ShareGroupStatePartitionMetadataValue = .init()) {
        initializing = .init(listed: value.initializingTopics.map { ($0.topicID, $0.partitions) })
        initialized = .init(listed: value.initializedTopics.map { ($0.topicID, $0.partitions) })
        deleting = Set(value.deletingTopics.map(\.topicID))
        for topic in value.initializingTopics + value.initializedTopics {
            names[topic.topicID] = topic.topicName
        }
        for topic in value.deletingTopics { names[topic.topicID] = topic.topicName }
    }

    /// All topics that may have state, sorted.
    var ids: [KafkaUUID] { deleting.union(initializing.keys).union(initialized.keys).sorted() }

    func record(of groupID: String) -> GroupRecord {
        typealias Value = ShareGroupStatePartitionMetadataValue
        func listed(_ topics: PartitionsByTopic) -> [Value.TopicPartitionsInfo] {
            topics.sortedByTopic.map {
                .init(topicID: $0.key, topicName: names[$0.key] ?? "", partitions: $0.value)
            }
        }
        let value = Value(
            initializingTopics: listed(initializing), initializedTopics: listed(initialized),
            deletingTopics: deleting.sorted().map { .init(topicID: $0, topicName: names[$0] ?? "") }
        )
        return .sharePartitions(.init(groupID: groupID), value)
    }

    mutating func startInitializing(_ partitions: [Int32], of id: KafkaUUID, named name: String) {
        initializing[id] = Set(partitions).union(initializing[id] ?? []).sorted()
        deleting.remove(id)
        names[id] = name
    }

    /// Marks partitions as initialized, except those whose deletion has started in the meantime.
    mutating func finishInitializing(_ partitions: [Int32], of id: KafkaUUID) {
        let done = Set(partitions).intersection(initializing[id] ?? [])
        guard !done.isEmpty else { return }
        let rest = initializing[id]?.filter { !done.contains($0) } ?? []
        initializing[id] = rest.isEmpty ? nil : rest
        initialized[id] = done.union(initialized[id] ?? []).sorted()
    }

    mutating func startDeleting(_ id: KafkaUUID) {
        initializing[id] = nil
        initialized[id] = nil
        deleting.insert(id)
    }

    mutating func remove(_ id: KafkaUUID) {
        initializing[id] = nil
        initialized[id] = nil
        names[id] = nil
        deleting.remove(id)
    }
}

import KafkaConfig
import KafkaProtocol
import KafkaText
import KafkaWire

/// A share group (KIP-932). Its members share partitions, so none has to revoke any.
typealias ShareGroup = HeartbeatGroup<ShareGroupDetails>
typealias ShareGroupState = HeartbeatGroupState<ShareGroupDetails>
typealias ShareGroupDraft = GroupDraft<ShareGroupDetails>
typealias ShareGroupMember = HeartbeatMember<ShareGroupDetails>

/// The subscription of a share group member.
struct ShareMemberDetails: MemberDetails {
    static var emptyAssignment: PartitionsByTopic { [:] }
    static var stableStateCode: Int8 { 0 }

    /// The subscribed topic names, sorted and without duplicates.
    @ComparedByBytes var topicNames: [String] = []

    var usesClassicProtocol: Bool { false }
    func resetAssignmentEpochs(of assigned: inout PartitionsByTopic) {}
}

/// The state of a share group that is not in the log.
struct ShareGroupTransient {
    /// When the Initialize that is in flight for each topic was started, in monotonic milliseconds.
    var initializations: [KafkaUUID: Int64] = [:]
    /// The number of deletions of share state that are in flight. They would delete new state too.
    var deletions = 0
    /// The progress that the share coordinators last reported, for metrics.
    var positions: [GroupMetrics.Position] = []
}

/// The subscriptions and share-partitions of a share group, built by replaying its records.
struct ShareGroupDetails: GroupDetails {
    typealias Member = ShareMemberDetails
    typealias Target = PartitionsByTopic
    typealias Transient = ShareGroupTransient

    /// The number of members that subscribe to each topic.
    private(set) var subscribers: UTF8Dictionary<Int> = [:]
    private(set) var topics = ShareGroupTopics()
    private var changedTopics: UTF8Set = []

    static var typeName: String { "share" }
    static var configKeys: MembershipKeys { .share }
    static var emptyTarget: PartitionsByTopic { [:] }
    static var initialTransient: ShareGroupTransient { ShareGroupTransient() }
    static var ownsPartitions: Bool { false }
    static func settings(in settings: GroupSettings) -> GroupSettings.Membership { settings.share }
    static func wrap(_ group: ShareGroup) -> Group { .share(group) }
    static func unwrap(_ group: Group) -> ShareGroup? {
        if case .share(let group) = group { group } else { nil }
    }

    mutating func apply(_ record: GroupRecord) -> GroupChange<Self>? {
        switch record {
        case .shareGroup(_, let value):
            return .groupEpoch(value.map { ($0.epoch, $0.metadataHash) })
        case .shareMember(let key, let value):
            return .metadata(memberID: key.memberID, value.map { value in { $0.update(value) } })
        case .shareAssignment(let key, let value):
            return .assignment(memberID: key.memberID, value.map { value in { $0.update(value) } })
        case .shareTarget(_, let value):
            return .targetEpoch(
                value.map { .init(epoch: $0.assignmentEpoch, timestamp: $0.assignmentTimestamp) })
        case .shareTargetMember(let key, let value):
            let target = value?.topicPartitions.map { ($0.topicID, $0.partitions) }
            return .target(memberID: key.memberID, target.map(PartitionsByTopic.init(listed:)))
        case .sharePartitions(_, let value): topics = ShareGroupTopics(value ?? .init())
        default: break
        }
        return nil
    }

    mutating func replace(_ old: ShareGroupMember?, with new: ShareGroupMember?) {
        guard old?.details != new?.details else { return }
        for name in old?.details.topicNames ?? [] { count(name, -1) }
        for name in new?.details.topicNames ?? [] { count(name, 1) }
    }

    private mutating func count(_ topic: String, _ change: Int) {
        let count = subscribers[topic, default: 0] + change
        subscribers[topic] = count > 0 ? count : nil
        changedTopics.insert(topic)
    }

    mutating func takeChangedTopics() -> UTF8Set {
        defer { changedTopics = [] }
        return changedTopics
    }

    func watches(_ topic: String) -> Bool { subscribers[topic] != nil }

    static func isSubscribed(_ state: ShareGroupState, to topic: String) -> Bool {
        state.details.watches(topic)
    }

    func assignmentEpoch(
        of partition: Int32, in topic: CommitTarget, for member: ShareGroupMember
    ) -> Int32? { nil }

    /// No other group converts to a share group, not even one that only has offsets.
    static func draft(
        replacing classic: ClassicGroup, in machine: GroupMachine
    ) throws(GroupError) -> ShareGroupDraft? { nil }

    static func bumpEpoch(
        of draft: inout ShareGroupDraft, afterRemovalFrom former: ShareGroupState,
        in machine: GroupMachine
    ) {
        machine.bumpEpoch(of: &draft)
    }

    static func didRemove(_ ids: [String], from group: ShareGroup, in machine: GroupMachine) {}
}

extension PartitionsByTopic {
    /// Creates an assignment from the topics of a record.
    init(listed topics: [(KafkaUUID, [Int32])]) {
        self.init(
            topics.filter { !$0.1.isEmpty }.map { ($0.0, $0.1.sorted()) }, uniquingKeysWith: { $1 })
    }

    /// The topics in order of id.
    var sortedByTopic: [(key: KafkaUUID, value: [Int32])] { sorted { $0.key < $1.key } }
}

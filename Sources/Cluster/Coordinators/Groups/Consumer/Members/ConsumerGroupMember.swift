import KafkaProtocol
import KafkaText
import KafkaWire

/// A member's partitions by topic, each with the epoch at which it was assigned.
typealias EpochsByTopic = [KafkaUUID: [Int32: Int32]]

/// A member of a consumer group (KIP-848), as stored in the log.
///
/// The member epoch identifies the target assignment that the member has reached. Its state is one
/// of:
/// - `stable`: it owns exactly the target of its epoch.
/// - `unrevokedPartitions`: it must revoke `pendingRevocation` before it gets a new epoch.
/// - `unreleasedPartitions`: it has the epoch, but other members still own part of its target.
struct ConsumerGroupMember: Equatable {
    enum State: Int8 {
        case stable = 0
        case unrevokedPartitions = 1
        case unreleasedPartitions = 2
        /// Written by a version that knows more states.
        case unknown = 127
    }
    /// The epochs of a leaving member and of a static member that leaves temporarily.
    static let leaving: Int32 = -1
    static let leavingStatic: Int32 = -2

    @ComparedByBytes private(set) var id: String
    @ComparedByBytes var instanceID: String?
    @ComparedByBytes var rackID: String?
    @ComparedByBytes var clientID = ""
    var clientHost = ""
    /// The subscribed topic names, sorted and without duplicates.
    @ComparedByBytes var topicNames: [String] = []
    /// The subscribed pattern, or empty for none.
    @ComparedByBytes var topicRegex = ""
    /// The time allowed for revoking partitions, in milliseconds.
    var rebalanceTimeoutMs: Int32 = -1
    /// The assignor that the member requests.
    var assignor: String?
    /// The JoinGroup metadata of a classic protocol member.
    var classic: ConsumerGroupMemberMetadataValue.ClassicMemberMetadata?

    var epoch: Int32 = 0
    /// The previous epoch, accepted in case the response with the new one was lost.
    var previousEpoch: Int32 = -1
    var state = State.stable
    var assigned: EpochsByTopic = [:]
    var pendingRevocation: EpochsByTopic = [:]

    init(id: String) { self.id = id }

    /// Creates a copy of `other` under a new id, for a static member that rejoins.
    init(id: String, inPlaceOf other: ConsumerGroupMember) {
        self.id = id
        instanceID = other.instanceID
        rackID = other.rackID
        clientID = other.clientID
        clientHost = other.clientHost
        topicNames = other.topicNames
        topicRegex = other.topicRegex
        rebalanceTimeoutMs = other.rebalanceTimeoutMs
        assignor = other.assignor
        classic = other.classic
        state = other.state
        assigned = other.assigned
        pendingRevocation = other.pendingRevocation
        previousEpoch = 0
    }

    var usesClassicProtocol: Bool { classic != nil }

    /// The protocols that a classic member offers. `==` of members does not compare their bytes.
    var classicProtocolNames: [String] { classic?.supportedProtocols.map(\.name) ?? [] }

    /// Returns whether the member owns exactly the target of `targetEpoch`.
    func isReconciled(to targetEpoch: Int32) -> Bool { state == .stable && epoch == targetEpoch }

    /// Returns the epoch at which a partition was assigned to the member, or `nil` if the member
    /// does not own it.
    func assignmentEpoch(of partition: Int32, in topic: KafkaUUID) -> Int32? {
        assigned[topic]?[partition] ?? pendingRevocation[topic]?[partition]
    }

    /// Sorts topic names and drops repeated ones.
    static func normalized(_ names: [String]) -> [String] { UTF8Set(names).sortedByBytes() }
}

// MARK: Records

extension ConsumerGroupMember {
    /// Applies a member metadata record.
    mutating func update(_ value: ConsumerGroupMemberMetadataValue) {
        instanceID = value.instanceID
        rackID = value.rackID
        clientID = value.clientID
        clientHost = value.clientHost
        topicNames = Self.normalized(value.subscribedTopicNames)
        topicRegex = value.subscribedTopicRegex ?? ""
        rebalanceTimeoutMs = value.rebalanceTimeoutMs
        assignor = value.serverAssignor
        // The field's default is an empty value instead of null. It means that the member is not
        // classic.
        classic = value.classicMemberMetadata.flatMap { $0 == .init() ? nil : $0 }
    }

    /// Applies a current assignment record.
    mutating func update(_ value: ConsumerGroupCurrentMemberAssignmentValue) {
        epoch = value.memberEpoch
        previousEpoch = value.previousMemberEpoch
        state = State(rawValue: value.state) ?? .unknown
        assigned = Self.epochs(value.assignedPartitions, otherwise: value.memberEpoch)
        pendingRevocation = Self.epochs(
            value.partitionsPendingRevocation, otherwise: value.memberEpoch)
    }

    /// - Parameter epoch: The epoch to use if an older version wrote no assignment epochs.
    private static func epochs(
        _ topics: [ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions],
        otherwise epoch: Int32
    ) -> EpochsByTopic {
        var result: EpochsByTopic = [:]
        for topic in topics where !topic.partitions.isEmpty {
            let known = topic.assignmentEpochs ?? []
            let epochs =
                known.count == topic.partitions.count
                ? known : Array(repeating: max(epoch, 0), count: topic.partitions.count)
            result[topic.topicID] = Dictionary(
                zip(topic.partitions, epochs), uniquingKeysWith: { $1 })
        }
        return result
    }

    /// Returns the member's metadata record.
    func metadataRecord(of group: String) -> GroupRecord {
        .memberMetadata(
            ConsumerGroupMemberMetadataKey(groupID: group, memberID: id),
            ConsumerGroupMemberMetadataValue(
                instanceID: instanceID, rackID: rackID, clientID: clientID,
                clientHost: clientHost, subscribedTopicNames: topicNames,
                subscribedTopicRegex: topicRegex, rebalanceTimeoutMs: rebalanceTimeoutMs,
                serverAssignor: assignor, classicMemberMetadata: classic))
    }

    /// Returns the member's current assignment record.
    func assignmentRecord(of group: String) -> GroupRecord {
        .currentAssignment(
            ConsumerGroupCurrentMemberAssignmentKey(groupID: group, memberID: id),
            ConsumerGroupCurrentMemberAssignmentValue(
                memberEpoch: epoch, previousMemberEpoch: previousEpoch, state: state.rawValue,
                assignedPartitions: Self.written(assigned),
                partitionsPendingRevocation: Self.written(pendingRevocation)))
    }

    private static func written(
        _ epochs: EpochsByTopic
    ) -> [ConsumerGroupCurrentMemberAssignmentValue.TopicPartitions] {
        epochs.sorted { $0.key < $1.key }.map { topic, partitions in
            let sorted = partitions.sorted { $0.key < $1.key }
            return .init(
                topicID: topic, partitions: sorted.map(\.key), assignmentEpochs: sorted.map(\.value)
            )
        }
    }
}

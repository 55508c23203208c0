import KafkaProtocol
import KafkaText
import KafkaWire

/// A member's partitions by topic, each with the epoch at which it was assigned.
typealias EpochsByTopic = [KafkaUUID: [Int32: Int32]]

/// The subscription and preferences of a consumer group member (KIP-848).
struct ConsumerMemberDetails: MemberDetails {
    static var emptyAssignment: EpochsByTopic { [:] }
    static var stableStateCode: Int8 { 0 }

    /// The subscribed topic names, sorted and without duplicates.
    @ComparedByBytes var topicNames: [String] = []
    /// The subscribed pattern, or empty for none.
    @ComparedByBytes var topicRegex = ""
    /// The assignor that the member requests.
    var assignor: String?
    /// The JoinGroup metadata of a classic protocol member.
    var classic: ConsumerGroupMemberMetadataValue.ClassicMemberMetadata?

    var usesClassicProtocol: Bool { classic != nil }

    /// The names of the protocols that a classic member supports. Compare them separately for byte
    /// equality, because `==` on members treats Unicode-equivalent names as equal.
    var classicProtocolNames: [String] { classic?.supportedProtocols.map(\.name) ?? [] }

    func resetAssignmentEpochs(of assigned: inout EpochsByTopic) {
        assigned = assigned.mapValues { $0.mapValues { _ in 0 } }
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
        details.topicNames = ConsumerMemberDetails.normalized(value.subscribedTopicNames)
        details.topicRegex = value.subscribedTopicRegex ?? ""
        rebalanceTimeoutMs = value.rebalanceTimeoutMs
        details.assignor = value.serverAssignor
        // Treat empty classic metadata as absent: the field defaults to an empty value instead of
        // null for a member that does not use the classic protocol.
        details.classic = value.classicMemberMetadata.flatMap { $0 == .init() ? nil : $0 }
    }

    /// Applies a current assignment record.
    mutating func update(_ value: ConsumerGroupCurrentMemberAssignmentValue) {
        epoch = value.memberEpoch
        previousEpoch = value.previousMemberEpoch
        stateCode = value.state
        assigned = Self.epochs(value.assignedPartitions, otherwise: value.memberEpoch)
        pendingRevocation = Self.epochs(
            value.partitionsPendingRevocation, otherwise: value.memberEpoch)
    }

    /// Returns the epoch at which each partition in a current assignment record was assigned.
    ///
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

    /// The value of the member's metadata record.
    var metadataValue: ConsumerGroupMemberMetadataValue {
        .init(
            instanceID: instanceID, rackID: rackID, clientID: clientID, clientHost: clientHost,
            subscribedTopicNames: details.topicNames, subscribedTopicRegex: details.topicRegex,
            rebalanceTimeoutMs: rebalanceTimeoutMs, serverAssignor: details.assignor,
            classicMemberMetadata: details.classic)
    }

    /// The value of the member's current assignment record.
    var assignmentValue: ConsumerGroupCurrentMemberAssignmentValue {
        .init(
            memberEpoch: epoch, previousMemberEpoch: previousEpoch, state: stateCode,
            assignedPartitions: Self.encode(assigned),
            partitionsPendingRevocation: Self.encode(pendingRevocation))
    }

    private static func encode(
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

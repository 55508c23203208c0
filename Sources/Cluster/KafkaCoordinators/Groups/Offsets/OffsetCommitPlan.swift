import KafkaProtocol
import KafkaWire

/// The result of validating an offset commit: the records to write, and each partition's outcome in
/// request order.
struct OffsetCommitPlan {
    private let groupID: String
    private let group: (any CoordinatedGroup)?
    private let committer: OffsetCommitter
    private let metadataLimit: Int
    private let commitMs: Int64
    private let expireMs: Int64
    private var planned: [GroupRecord] = []
    private var outcomes: [KafkaError] = []
    /// The error with which the group rejects the whole request, or `none`.
    private(set) var rejection: KafkaError

    /// Starts validating an offset commit by checking its sender against the group.
    ///
    /// - Parameter expireMs: When the offsets expire, or -1 to use the broker's retention.
    init(
        _ machine: GroupMachine, _ groupID: String, _ committer: OffsetCommitter,
        _ now: ClockReading,
        expireMs: Int64 = -1
    ) {
        self.groupID = groupID
        self.committer = committer
        self.expireMs = expireMs
        commitMs = now.wallMs
        metadataLimit = Int(machine.settings.offsetMetadataMaxBytes)
        group = machine.groups[groupID]?.common
        rejection = group?.commitError(committer) ?? committer.errorWithoutGroup
        if PlantedBug.staleCommit.isPlanted { rejection = .none }
    }

    /// Validates one partition and adds it to the plan.
    mutating func add(
        _ target: CommitTarget, _ partition: Int32, _ offset: Int64, leaderEpoch: Int32,
        metadata: String?
    ) {
        let error = check(target, partition, metadata)
        outcomes.append(error)
        guard error == .none else { return }
        // The only record version with an expiration time has no origin.
        let expireMs = target.linkOrigin == 0 ? expireMs : -1
        planned.append(
            .offsetCommit(
                OffsetCommitKey(group: groupID, topic: target.name, partition: partition),
                OffsetCommitValue(
                    offset: offset, leaderEpoch: leaderEpoch, metadata: metadata ?? "",
                    commitTimestamp: commitMs, expireTimestamp: expireMs, topicID: target.id,
                    linkOrigin: target.linkOrigin)))
    }

    private mutating func check(
        _ target: CommitTarget, _ partition: Int32, _ metadata: String?
    ) -> KafkaError {
        if let missing = target.rejection(of: partition) { return missing }
        guard rejection == .none else { return rejection }
        // Measure the offset metadata in UTF-16 code units, as Kafka does.
        if let metadata, metadata.utf16.count > metadataLimit { return .offsetMetadataTooLarge }
        guard !PlantedBug.staleCommit.isPlanted else { return .none }
        rejection =
            group?.partitionCommitError(committer, target, partition: partition) ?? .none
        return rejection
    }

    /// The records of all accepted partitions, or none if the group rejects the request.
    var records: [GroupRecord] { rejection == .none ? planned : [] }

    /// The error of each partition. A group-level error applies to every existing, authorized
    /// partition.
    var errors: [KafkaError] {
        guard rejection != .none else { return outcomes }
        sometimes(.commitOfStaleMember)
        return outcomes.map { error in
            switch error {
            case .unknownTopicID, .unknownTopicOrPartition, .topicAuthorizationFailed: error
            default: rejection
            }
        }
    }
}

/// The sender of an offset commit, as identified in the request.
struct OffsetCommitter {
    var memberID: String
    var instanceID: String?
    /// Generation of a classic group, member epoch of a consumer group; -1 outside of a group.
    var generationOrEpoch: Int32
    /// Whether the commit is part of a transaction (TxnOffsetCommit).
    var isTransactional: Bool
    var apiVersion: Int16

    /// The error for a commit to a group that does not exist. It is `none` for a standalone client,
    /// whose first commit creates the group.
    fileprivate var errorWithoutGroup: KafkaError {
        if generationOrEpoch < 0 { return .none }
        return apiVersion >= (isTransactional ? 6 : 9) ? .groupIDNotFound : .illegalGeneration
    }
}

/// Returns whether a client is authorized for an operation on the named topic.
public typealias TopicFilter = @Sendable (String) -> Bool

/// A topic in an offset commit, resolved against the cluster metadata.
struct CommitTarget {
    var name: String
    var id: KafkaUUID
    /// The origin of the offsets (`CopiedOffset.origin`), which is a client unless it is changed.
    var linkOrigin: Int32
    private var partitions: Int32
    private var unknown: KafkaError

    /// Looks up a topic of an offset commit by name or id, and authorizes the client for it.
    ///
    /// - Parameters:
    ///   - hasID: Whether the request identifies the topic by id.
    ///   - mayRead: Whether the client may read the named topic.
    init(
        _ name: String, _ id: KafkaUUID, hasID: Bool, _ metadata: any GroupMetadataSource,
        _ mayRead: TopicFilter
    ) {
        self.name = hasID ? metadata.topicName(of: id) ?? "" : name
        self.id = hasID ? id : metadata.topicID(of: name) ?? .zero
        linkOrigin = 0 &- (metadata.linkGeneration(of: self.name) ?? 0)
        let count = metadata.partitionCount(of: self.id)
        partitions = count ?? 0
        unknown = hasID && count == nil ? .unknownTopicID : .unknownTopicOrPartition
        // An unknown id reveals no topic name, so it needs no authorization.
        guard unknown != .unknownTopicID, !mayRead(self.name) else { return }
        partitions = 0
        unknown = .topicAuthorizationFailed
    }

    /// Returns the error for a missing or unauthorized partition, or `nil` if it is valid.
    func rejection(of partition: Int32) -> KafkaError? {
        0 <= partition && partition < partitions ? nil : unknown
    }
}

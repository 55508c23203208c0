import KafkaProtocol
import KafkaWire

/// A group in a shard, by protocol type.
enum Group {
    case classic(ClassicGroup)
    case consumer(ConsumerGroup)
    case streams(StreamsGroup)
    case share(ShareGroup)

    /// The group, through the interface common to all types.
    var common: any CoordinatedGroup {
        switch self {
        case .classic(let group): group
        case .consumer(let group): group
        case .streams(let group): group
        case .share(let group): group
        }
    }

    /// Marks the group for a topic metadata refresh at its next heartbeat.
    func refreshTopics() {
        switch self {
        case .classic: break
        case .consumer(let group): group.needsMetadataRefresh = true
        case .streams(let group): group.needsMetadataRefresh = true
        case .share(let group): group.needsMetadataRefresh = true
        }
    }
}

/// The interface that offset handling, listing and deletion use for groups of every type.
protocol CoordinatedGroup: AnyObject {
    var groupID: String { get }
    /// The group type as ListGroups reports it: `classic`, `consumer`, `streams` or `share`.
    var typeName: String { get }
    /// `consumer` for consumers, empty for groups that only hold offsets.
    var listedProtocolType: String { get }
    /// The state as ListGroups reports it, such as `Stable`.
    var stateName: String { get }
    var memberCount: Int { get }
    /// Whether there are no members.
    var isEmpty: Bool { get }

    /// Validates the sender of an offset commit.
    func commitError(_ committer: OffsetCommitter) -> KafkaError
    /// Validates one partition of a commit that `commitError` has accepted (KIP-1251).
    func partitionCommitError(
        _ committer: OffsetCommitter, _ topic: CommitTarget, partition: Int32
    ) -> KafkaError
    /// Validates the sender of an offset fetch.
    ///
    /// - Parameters:
    ///   - memberID: `nil` for a client outside the group.
    ///   - memberEpoch: -1 for a client outside the group.
    func fetchError(memberID: String?, memberEpoch: Int32) -> KafkaError
    /// The error that rejects a whole OffsetDelete request, or `none` if each topic is checked
    /// individually.
    var offsetDeletionError: KafkaError { get }
    /// The error that prevents deleting the group (`nonEmptyGroup`, `groupIDNotFound`), or `none`.
    var deletionError: KafkaError { get }
    /// Returns whether a member might be consuming the topic, in which case its offsets must be
    /// kept.
    func isSubscribed(to topic: String) -> Bool
    /// Returns when a committed offset's retention period starts, in milliseconds, or `nil` while
    /// offsets cannot expire.
    func retentionStart(ofCommitAt commitMs: Int64) -> Int64?
    /// Returns the tombstones that delete the group, excluding its offsets.
    func tombstones() -> [GroupRecord]
}

/// The reason that a group operation is rejected.
struct GroupError: Error, Equatable {
    var code: KafkaError
    var message: String
    init(_ code: KafkaError, _ message: String) {
        self.code = code
        self.message = message
    }
}

import KafkaConfig
public import KafkaWire

/// The settings and cluster metadata that a shard's groups use. It is immutable and is replaced as
/// a whole.
public final class GroupEnvironment: Sendable {
    public let settings: GroupSettings
    public let metadata: any GroupMetadataSource

    public init(settings: GroupSettings, metadata: any GroupMetadataSource) {
        self.settings = settings
        self.metadata = metadata
    }

    /// Whether the consumer protocol (KIP-848) is enabled in both the cluster and this broker.
    public var hasConsumerGroups: Bool {
        metadata.groupVersion >= 1 && settings.rebalanceProtocols.contains("consumer")
    }

    /// Whether the streams protocol (KIP-1071) is enabled in both the cluster and this broker.
    public var hasStreamsGroups: Bool {
        metadata.streamsVersion >= 1 && settings.rebalanceProtocols.contains("streams")
    }

    /// Whether share groups (KIP-932) are enabled in the cluster.
    public var hasShareGroups: Bool { metadata.shareVersion >= 1 }

    /// The error message for requests of share groups while they are disabled.
    public static let shareGroupsDisabled =
        "Share groups are disabled because share.version is 0. Enable them with `martlet features "
        + "--bootstrap-server HOST:PORT upgrade --feature share.version=1`."

    /// The initial environment, with Kafka's default settings and a cluster without topics.
    static let none = GroupEnvironment(settings: GroupSettings(), metadata: NoGroupMetadata())
}

/// The cluster metadata that groups need.
public protocol GroupMetadataSource: Sendable {
    /// A version that increases with each change. All other values are constant for a given
    /// version.
    var version: Int64 { get }
    /// All topic names, sorted on each access.
    var topicNames: [String] { get }
    /// The level of `group.version`. Level 1 enables consumer groups (KIP-848).
    var groupVersion: Int16 { get }
    /// The level of `streams.version`. Level 1 enables streams groups (KIP-1071).
    var streamsVersion: Int16 { get }
    /// The level of `share.version`. Level 1 enables share groups (KIP-932).
    var shareVersion: Int16 { get }

    /// Returns the topic changes after `version`, in order, or `nil` if there were too many to
    /// retain.
    func topicChanges(since version: Int64) -> ArraySlice<GroupTopicChange>?
    func topicID(of name: String) -> KafkaUUID?
    func topicName(of id: KafkaUUID) -> String?
    /// Returns the topic's partition count, or `nil` if it does not exist.
    func partitionCount(of topic: KafkaUUID) -> Int32?
    /// Returns the sorted racks of the partition's replicas, one per broker, omitting brokers
    /// without a rack.
    func racks(of topic: KafkaUUID, partition: Int32) -> [String]
    /// The dynamic configs of a group, by key (`consumer.session.timeout.ms`).
    func groupConfigs(of group: String) -> ConfigSet
    /// Returns whether a link copies or has copied the topic from another cluster.
    func wasLinked(_ topic: String) -> Bool
    /// Returns the generation of a linked topic, or `nil` if it is promoted or was never linked.
    func linkGeneration(of topic: String) -> Int32?
}

extension GroupMetadataSource {
    /// Returns `false`, for a cluster without links.
    public func wasLinked(_ topic: String) -> Bool { false }
    /// Returns `nil`, for a cluster without links.
    public func linkGeneration(of topic: String) -> Int32? { nil }
}

/// The creation, change or deletion of a topic.
public struct GroupTopicChange: Equatable, Sendable {
    public var topic: String
    /// The first metadata version that includes the change.
    public var version: Int64
    public var isCreation: Bool

    public init(topic: String, version: Int64, isCreation: Bool) {
        self.topic = topic
        self.version = version
        self.isCreation = isCreation
    }
}

/// A bounded history of recent topic changes.
public struct GroupTopicChanges: Sendable {
    /// The maximum number of retained changes. A reader that misses more must refresh everything.
    public static let limit = 1000

    private var changes: ArraySlice<GroupTopicChange> = []
    /// The metadata version after which all topic changes are still retained.
    private var completeSince: Int64

    /// Creates an empty history.
    ///
    /// - Parameter version: The current metadata version.
    public init(since version: Int64) { completeSince = version }

    public mutating func note(_ change: GroupTopicChange) {
        changes.append(change)
        guard changes.count > Self.limit else { return }
        // Drop all changes of the oldest version together.
        completeSince = changes[changes.startIndex].version
        changes = changes.drop { $0.version <= completeSince }
    }

    /// The changes after `version`; `nil` when some of them are no longer known.
    public func since(_ version: Int64) -> ArraySlice<GroupTopicChange>? {
        guard version >= completeSince else { return nil }
        return changes.drop { $0.version <= version }
    }
}

/// A cluster without topics.
private struct NoGroupMetadata: GroupMetadataSource {
    var version: Int64 { -1 }
    var topicNames: [String] { [] }
    var groupVersion: Int16 { 0 }
    var streamsVersion: Int16 { 0 }
    var shareVersion: Int16 { 0 }
    func topicChanges(since version: Int64) -> ArraySlice<GroupTopicChange>? { nil }
    func topicID(of name: String) -> KafkaUUID? { nil }
    func topicName(of id: KafkaUUID) -> String? { nil }
    func partitionCount(of topic: KafkaUUID) -> Int32? { nil }
    func racks(of topic: KafkaUUID, partition: Int32) -> [String] { [] }
    func groupConfigs(of group: String) -> ConfigSet { [:] }
}

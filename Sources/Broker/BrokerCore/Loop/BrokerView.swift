import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaText
import KafkaWire
import LogStorage
import PartitionCells
import ShareLeaders
import TieredStorage

/// An immutable snapshot of the cluster and this node, published as a whole to every event loop.
///
/// It has value semantics but is a class: it is passed along with every partition read, and copying
/// so many fields costs as much as the read.
public final class BrokerView: Sendable {
    /// The metadata image and the node's settings, for read-only requests.
    public let controller: Controller
    public var image: MetadataImage { controller.image }
    /// The destination of requests that only the active controller can handle.
    public let activeController: ControllerLocation
    /// Receives broker heartbeats; `nil` unless this node is the active controller.
    let heartbeats: HeartbeatInbox?
    /// The last metadata log offset included in `image`.
    public let imageOffset: Offset
    public let settings: BrokerSettings
    /// The log directories, for the requests that query them.
    public let directories: any DirectoryAccess
    /// The minimum levels at which this node's events are logged.
    let logLevels: LogLevels
    let withdrawals: Withdrawals
    /// The ids of the log directories, by path.
    let directoryIDs: [String: KafkaUUID]
    /// The voters of the metadata quorum besides this node, in order of id.
    let otherVoters: [(id: BrokerID, endpoint: PeerEndpoint)]
    private let byID: ShardedDictionary<KafkaUUID, TopicCells>
    /// The encoded parts of Metadata responses; `nil` if they are not cached.
    let metadataCache: MetadataCache?
    /// Recently fenced brokers that Metadata responses still list.
    let lingeringBrokers: Set<Int32>
    /// Whether partitions of this node may be in a failed log directory.
    private let hasOfflineDirectories: Bool
    /// The partitions that this node follows.
    let fetchers: FetcherPlans
    let quotas: ReplicationQuotas?
    let damage: DamageReports?
    let expiryClock: ExpiryClock?
    let scrub: ScrubProgress?
    /// The ACL authorizer; `nil` if all operations are allowed.
    let authorizer: Authorizer?
    /// Receives authorization decisions if auditing is enabled. May be called from any thread.
    let audit: (@Sendable (AuditEvent) -> Void)?
    /// Whether `audit` receives each resource on which an operation is allowed.
    let auditsGrants: Bool
    /// The clients' quota usage; `nil` if no quotas are configured.
    let clientQuotas: ClientQuotas?
    /// The coordinator shards of this node.
    let coordinators: CoordinatorCells
    /// The node's share sessions and share-partitions; `nil` if it serves none.
    let shares: ShareRegistry?
    /// The metrics of tiered storage; `nil` if the node has no remote store.
    let tieringMetrics: TieringMetrics?
    /// The replicas whose `ResumeMarker` needs work on the tiering thread.
    let resuming: [TopicPartition: PartitionCell]
    /// The replicas whose partitions are being reassigned without a new replica.
    let reducing: [TopicPartition: PartitionCell]
    /// The position of `image` that tiered storage compares with the remote store.
    let history: HistoryPosition
    /// The cluster metadata and settings used by group coordinators.
    let groupEnvironment: GroupEnvironment
    /// The transaction coordinator's configs and the `transaction.version` feature level.
    let transactionSettings: TransactionSettings
    /// The links to other clusters, and this broker's status of them once there has been one.
    let links: ConfiguredLinks
    let linkBoard: LinkBoard?
    let balancer: BalancerView?
    /// The limits on the state that clients create.
    let items: ItemLedger?
    private let idsByName: ShardedDictionary<UTF8Key, KafkaUUID>

    init(
        controller: Controller, activeController: ControllerLocation = .here,
        heartbeats: HeartbeatInbox? = nil, imageOffset: Offset,
        settings: BrokerSettings,
        directories: any DirectoryAccess, logLevels: LogLevels, withdrawals: Withdrawals,
        directoryIDs: [String: KafkaUUID] = [:],
        otherVoters: [(id: BrokerID, endpoint: PeerEndpoint)] = [],
        topics: ShardedDictionary<KafkaUUID, TopicCells>,
        idsByName: ShardedDictionary<UTF8Key, KafkaUUID>, lingeringBrokers: Set<Int32> = [],
        hasOfflineDirectories: Bool = false,
        fetchers: FetcherPlans = FetcherPlans(),
        quotas: ReplicationQuotas? = nil,
        damage: DamageReports? = nil, expiryClock: ExpiryClock? = nil,
        scrub: ScrubProgress? = nil, clientQuotas: ClientQuotas? = nil,
        authorizer: Authorizer? = nil,
        audit: (@Sendable (AuditEvent) -> Void)? = nil, auditsGrants: Bool = true,
        coordinators: CoordinatorCells = CoordinatorCells(),
        shares: ShareRegistry? = nil, resuming: [TopicPartition: PartitionCell] = [:],
        reducing: [TopicPartition: PartitionCell] = [:],
        tieringMetrics: TieringMetrics? = nil, history: HistoryPosition = HistoryPosition(),
        topicChanges: GroupTopicChanges = GroupTopicChanges(since: .max),
        metadataCache: MetadataCache? = nil,
        coordination: CoordinationSettings? = nil, links: ConfiguredLinks = ConfiguredLinks(),
        linkBoard: LinkBoard? = nil, balancer: BalancerView? = nil, items: ItemLedger? = nil
    ) {
        self.controller = controller
        self.activeController = activeController
        self.heartbeats = heartbeats
        self.imageOffset = imageOffset
        self.settings = settings
        self.directories = directories
        self.logLevels = logLevels
        self.withdrawals = withdrawals
        self.directoryIDs = directoryIDs
        self.otherVoters = otherVoters
        self.byID = topics
        self.idsByName = idsByName
        self.metadataCache = metadataCache
        self.lingeringBrokers = lingeringBrokers
        self.hasOfflineDirectories = hasOfflineDirectories
        self.fetchers = fetchers
        self.quotas = quotas
        self.damage = damage
        self.expiryClock = expiryClock
        self.scrub = scrub
        self.authorizer = authorizer
        self.audit = audit
        self.auditsGrants = auditsGrants && audit != nil
        self.clientQuotas = controller.image.quotas.isEmpty ? nil : clientQuotas
        self.coordinators = coordinators
        self.shares = shares
        self.resuming = resuming
        self.reducing = reducing
        self.tieringMetrics = tieringMetrics
        self.history = history
        self.links = links
        self.linkBoard = linkBoard
        self.balancer = balancer
        self.items = items
        let coordination = coordination ?? CoordinationSettings(controller)
        transactionSettings = coordination.transactions
        groupEnvironment = GroupEnvironment(
            settings: coordination.groups,
            metadata: ImageGroupMetadata(
                image: controller.image, version: imageOffset.rawValue, changes: topicChanges,
                links: links))
    }

    /// Returns this node's partitions of a topic.
    public func topic(named name: String) -> TopicCells? {
        idsByName[UTF8Key(name)].flatMap { byID[$0] }
    }

    /// Looks up a topic by id from version 13 of Produce and Fetch, and by name in earlier
    /// versions.
    public func topic(id: KafkaUUID, name: String, version: Int16) -> TopicCells? {
        version >= 13 ? byID[id] : topic(named: name)
    }

    /// The node id of the active controller; -1 if unknown.
    var activeControllerID: Int32 {
        switch activeController {
        case .here: settings.nodeID.rawValue
        case .at(let node, _): node.rawValue
        case .unknown: -1
        }
    }

    /// Returns the inter-broker endpoint of `broker`, or `nil` if it is not registered.
    func endpoint(of broker: BrokerID) -> PeerEndpoint? {
        image.brokers[broker.rawValue]?.endpoint(of: settings.replication.listener).map {
            PeerEndpoint(host: $0.host, port: $0.port)
        }
    }

    /// Returns the error for a requested partition of which this node has no replica.
    public func lookupError(named name: String, _ partition: Int32) -> KafkaError {
        lookupError(image.topics[name]?[partition])
    }

    /// Like `lookupError(named:_:)`, but looks up the topic by id from version 13 of Produce and
    /// Fetch.
    public func lookupError(
        id: KafkaUUID, name: String, version: Int16, _ partition: Int32
    ) -> KafkaError {
        guard version >= 13 else { return lookupError(named: name, partition) }
        guard let topic = image.topics[id] else { return .unknownTopicID }
        return lookupError(topic[partition])
    }

    /// Returns the error for a partition that is not open on this node. If it is assigned to this
    /// node and a log directory is offline, the error is KAFKA_STORAGE_ERROR; otherwise the replica
    /// is elsewhere or about to be created, and the error is NOT_LEADER_OR_FOLLOWER.
    private func lookupError(_ partition: PartitionImage?) -> KafkaError {
        guard let partition else { return .unknownTopicOrPartition }
        let isHere = partition.hasReplica(on: settings.nodeID.rawValue)
        return isHere && hasOfflineDirectories ? .kafkaStorageError : .notLeaderOrFollower
    }

    /// All topics of this node, in order of name.
    public var topicsByName: [TopicCells] {
        idsByName.sorted { $0.key < $1.key }.compactMap { byID[$0.value] }
    }

    /// All replicas of this node, ordered by topic and partition.
    var allCells: [PartitionCell] { topicsByName.flatMap { $0.partitions.compactMap { $0 } } }

    /// All replicas of this node, ordered by topic id, which is much cheaper than by name.
    var allCellsByID: [PartitionCell] {
        byID.keys.sorted().flatMap { byID[$0]?.partitions ?? [] }.compactMap { $0 }
    }
}

/// The node settings that handlers need, as of one published view.
public struct BrokerSettings: Sendable {
    public var nodeID: BrokerID
    public var clusterID: String
    public var durability: Durability
    /// `fetch.max.bytes`: the maximum record bytes in one response.
    public var fetchMaxBytes: Int32
    /// `auto.create.topics.enable`
    public var autoCreateTopics: Bool
    /// `max.request.partition.size.limit`: the maximum number of partitions in one
    /// DescribeTopicPartitions response.
    public var maxPartitionsPerResponse: Int32
    public var replication: ReplicationSettings
    /// Whether the cluster has any client metrics subscriptions (KIP-714).
    public var wantsClientMetrics = false
    /// Whether the broker is fenced although its metadata does not show it.
    public var isIsolated = false
    /// The level of `kraft.version`, which the quorum stores.
    public var kraftVersion: Int16
    /// Feature names with the levels that this build supports, in order of name.
    public var supportedFeatures: [SupportedFeature]

    public struct SupportedFeature: Sendable {
        public var name: String
        public var minimum: Int16
        public var maximum: Int16
        public init(name: String, minimum: Int16, maximum: Int16) {
            self.name = name
            self.minimum = minimum
            self.maximum = maximum
        }
    }

    public init(
        nodeID: BrokerID, clusterID: String, durability: Durability = .flushed,
        fetchMaxBytes: Int32 = 57_671_680, autoCreateTopics: Bool = true,
        maxPartitionsPerResponse: Int32 = 2000, replication: ReplicationSettings = .init(),
        kraftVersion: Int16 = 0,
        supportedFeatures: [SupportedFeature] = []
    ) {
        self.nodeID = nodeID
        self.clusterID = clusterID
        self.durability = durability
        self.fetchMaxBytes = fetchMaxBytes
        self.autoCreateTopics = autoCreateTopics
        self.maxPartitionsPerResponse = maxPartitionsPerResponse
        self.replication = replication
        self.kraftVersion = kraftVersion
        self.supportedFeatures = supportedFeatures
    }
}

/// The status of one log directory, as reported by DescribeLogDirs.
public struct DirectoryStatus: Sendable {
    public var path: String
    /// Whether the directory is closed to new partitions (`cordoned.log.dirs`).
    public var isCordoned = false
    /// `none` while the directory is online.
    public var error: KafkaError
    /// The volume's total and free space in bytes; -1 if unknown.
    public var totalBytes: Int64
    public var usableBytes: Int64
    public init(path: String, error: KafkaError, totalBytes: Int64, usableBytes: Int64) {
        self.path = path
        self.error = error
        self.totalBytes = totalBytes
        self.usableBytes = usableBytes
    }
}

/// The log directory operations available to handlers on an I/O thread.
public protocol DirectoryAccess: AnyObject, Sendable {
    /// Returns the status of every configured directory.
    func statuses() -> [DirectoryStatus]
    /// Durably writes a directory's checkpoint from the current state of its logs. Writers of one
    /// file are serialized, so an older state never replaces a newer one.
    func checkpoint(_ kind: OffsetCheckpoint.Kind, of directory: String) throws(FileError)
    /// Durably removes partitions from a directory's checkpoints. Call this before creating new
    /// logs for them there, because the entries describe earlier logs.
    func forget(_ names: Set<TopicPartition>, in directory: String) throws(FileError)
    /// The replica moves between log directories.
    var moves: ReplicaMoves { get }
    /// The free space of the directories.
    var space: DiskSpace { get }
    /// Transfers a replica's cleaner checkpoint, and its share of the partition count, from the log
    /// directory `source` to `target`.
    func recordMove(_ partition: TopicPartition, from source: String, to target: String)
    /// Returns the offset up to which a log is compacted, or `nil` if it has never been compacted.
    func cleanedOffset(of partition: TopicPartition, in directory: String) -> Offset?
    /// Records the offset up to which a log is compacted, for the next checkpoint. Returns whether
    /// the offset changed.
    @discardableResult
    func recordCleaned(
        _ partition: TopicPartition, to offset: Offset?, in directory: String
    ) -> Bool
}

/// The configs and features that govern coordinators, as of one metadata image.
public struct CoordinationSettings: Sendable {
    let transactions: TransactionSettings
    let groups: GroupSettings

    init(_ controller: Controller) {
        let configs = controller.brokerConfigs
        transactions = TransactionSettings(
            version: controller.image.features.level(of: .transaction), configs)
        groups = GroupSettings(configs)
    }
}

import KafkaConfig
import KafkaProtocol
public import KafkaSecurity
import KafkaWire

/// The controller's settings from the node's own configuration.
public struct ControllerSettings: Sendable {
    /// The id of this node.
    public var nodeID: Int32
    public var clusterID: String
    /// The voters of the metadata quorum.
    public var quorumNodeIDs: [Int32]
    /// `num.partitions`: for topics created with -1 partitions.
    public var defaultPartitions: Int32
    /// `default.replication.factor`: for topics created with a factor of -1.
    public var defaultReplicationFactor: Int16
    /// The configs from `server.properties`, by key.
    public var staticConfigs: ConfigSet
    /// Machine-specific defaults that differ from Kafka's, such as the number of event loops.
    public var givenConfigs: ConfigSet = [:]
    /// The feature levels that this node supports, by name.
    public var supportedFeatures: [String: VersionRange]
    /// The level of `kraft.version`, which the quorum manages.
    public var kraftVersion: Int16
    /// The settings for ACL authorization, or `nil` to allow every operation.
    public var authorization: Authorizer.Settings?
    /// The delegation token settings, or `nil` if tokens are disabled.
    public var delegationTokens: DelegationTokenSettings?
    /// `broker.session.timeout.ms`: the time without a heartbeat after which a broker is fenced.
    public var brokerSessionTimeoutMs: Int64

    public init(
        nodeID: Int32, clusterID: String, quorumNodeIDs: [Int32]? = nil,
        defaultPartitions: Int32 = 1, defaultReplicationFactor: Int16 = 1,
        staticConfigs: ConfigSet = [:],
        supportedFeatures: [String: VersionRange]? = nil,
        kraftVersion: Int16 = 1, brokerSessionTimeoutMs: Int64 = 9000
    ) {
        self.nodeID = nodeID
        self.clusterID = clusterID
        self.quorumNodeIDs = quorumNodeIDs ?? [nodeID]
        self.defaultPartitions = defaultPartitions
        self.defaultReplicationFactor = defaultReplicationFactor
        self.staticConfigs = staticConfigs
        let allowUnstable = staticConfigs.flagIfSet(.unstableFeatureVersionsEnable) == true
        self.supportedFeatures =
            supportedFeatures ?? SupportedFeatures.ranges(allowUnstable: allowUnstable)
        self.kraftVersion = kraftVersion
        self.brokerSessionTimeoutMs = brokerSessionTimeoutMs
    }
}

/// Validates and computes changes to the cluster metadata.
///
/// A controller is a value: an image and the settings. Its methods compute records and a response
/// from a request and have no side effects. The caller appends the records to the metadata log,
/// replays them into its image, and responds once they are committed. Request-level authorization
/// (admission) has already happened.
public struct Controller: Sendable {
    public var image: MetadataImage
    public var settings: ControllerSettings

    /// The maximum number of records that one request may generate, as in Kafka.
    public static let maxRecordsPerRequest = 10_000

    public init(image: MetadataImage, settings: ControllerSettings) {
        self.image = image
        self.settings = settings
    }

    /// Builds the image's indexes that only the active controller needs.
    package mutating func indexForDecisions() {
        image.indexReplicas()
        if let tokens = settings.delegationTokens { image.security.indexTokens(tokens) }
    }
}

extension MetadataVersion {
    /// Returns the version in which to write `record` so that every node at this level can read it.
    public func version(of record: MetadataRecord) -> Int16 {
        switch record {
        case .registerBrokerRecord: registerBrokerVersion
        case .partitionRecord, .partitionChangeRecord: partitionVersion
        case .brokerRegistrationChangeRecord(let change):
            if change.cordonedLogDirs != nil {
                3
            } else if !change.logDirs.isEmpty {
                2
            } else {
                change.inControlledShutdown != 0 ? 1 : 0
            }
        default: 0
        }
    }
}

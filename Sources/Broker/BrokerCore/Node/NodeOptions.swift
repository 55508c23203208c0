import BrokerMetrics
import ClusterController
import KafkaConfig
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum
import PartitionCells
import RemoteLog
import TieredStorage

/// A node's startup options.
public struct NodeOptions: Sendable {
    /// An address that the node advertises.
    public struct Listener: Sendable, Equatable {
        /// The listener's name (`PLAINTEXT`).
        public var name: String
        public var host: String
        public var port: UInt16
        /// Kafka's number of the security protocol: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3
        /// SASL_SSL.
        public var securityProtocol: Int16
        public init(name: String, host: String, port: UInt16, securityProtocol: Int16 = 0) {
            self.name = name
            self.host = host
            self.port = port
            self.securityProtocol = securityProtocol
        }
    }

    public var nodeID: BrokerID
    /// `process.roles`: whether it holds partitions and serves clients, and whether it may vote in
    /// the metadata quorum and lead it.
    public var isBroker = true
    public var isController = true
    /// `log.dirs`, absolute paths.
    public var logDirectories: [String]
    /// `metadata.log.dir`; the first log directory when not set.
    public var metadataDirectory: String
    /// `martlet.journal.dirs`, by log directory.
    package var journalDirectories: [String: String] = [:]
    /// The addresses advertised to clients (`advertised.listeners`).
    public var listeners: [Listener]
    /// The first of `controller.listener.names`, through which other nodes reach this controller.
    public var controllerListener: Listener
    /// The other controller listeners, which serve clients with `bootstrap.controllers`.
    public var otherControllerListeners: [Listener] = []
    /// How this node finds the metadata quorum; `nil`: it is the only voter.
    public var quorum: QuorumSettings?
    public var rack: String?
    /// `martlet.durability`
    public var durability = Durability.flushed
    /// Whether the program that runs this node also writes the tables that are assigned to it.
    package var writesTables = false
    /// The values from the configuration file and the command line, by key.
    public var staticConfigs: ConfigSet = [:]
    /// `num.partitions`
    public var defaultPartitions: Int32 = 1
    /// `default.replication.factor`
    public var defaultReplicationFactor: Int16 = 1
    /// Bytes of metadata log after which a snapshot is written
    /// (`metadata.log.max.record.bytes.between.snapshots`).
    public var snapshotBytes = 20_971_520
    /// The maximum time in ms that committed records may go without a snapshot
    /// (`metadata.log.max.snapshot.interval.ms`); 0 for no limit.
    public var snapshotMs: Int64 = 3_600_000

    public init(
        nodeID: BrokerID, logDirectories: [String], metadataDirectory: String? = nil,
        listeners: [Listener], controllerListener: Listener
    ) {
        precondition(!logDirectories.isEmpty, "a node needs at least one log directory")
        self.nodeID = nodeID
        self.logDirectories = logDirectories
        self.metadataDirectory = metadataDirectory ?? logDirectories[0]
        self.listeners = listeners
        self.controllerListener = controllerListener
    }
}

extension NodeOptions {
    /// Whether this node forms a single-node cluster.
    public var isAlone: Bool {
        guard let quorum else { return true }
        let others = quorum.staticVoters.ids.contains { $0 != nodeID }
        return isController && !others && quorum.bootstrap.isEmpty
    }

    /// Returns the path for new journals of a log directory, if it is outside that directory.
    package func journalPath(of directory: LogDirectory) -> String? {
        guard let place = journalDirectories[directory.path], let id = directory.id else {
            return nil
        }
        return JournalSite.path(in: place, for: id)
    }

    /// The configured metadata quorum settings or, without any, settings with this node as the only
    /// voter.
    var quorumSettings: QuorumSettings {
        if var quorum {
            func isSet(_ key: ConfigKey<Int64>) -> Bool { staticConfigs[key] != nil }
            quorum.isFetchTimeoutExplicit = isSet(.controllerQuorumFetchTimeoutMs)
            quorum.isRequestTimeoutExplicit = isSet(.controllerQuorumRequestTimeoutMs)
            quorum.isRetryBackoffExplicit = isSet(.controllerQuorumRetryBackoffMs)
            return quorum
        }
        let listener = QuorumListener(
            name: controllerListener.name,
            endpoint: QuorumEndpoint(host: controllerListener.host, port: controllerListener.port))
        let own = Voter(key: MemberKey(nodeID), listeners: [listener])
        return QuorumSettings(
            staticVoters: VoterSet([own]), listeners: [listener], listenerName: listener.name,
            mayVote: true)
    }
}

/// The services that the node's core needs from its environment.
public struct NodeEnvironment: Sendable {
    public var fileSystem: any FileSystem
    public var makeLock: @Sendable () -> any PartitionLock
    /// Reports an event to the operator. May be called from any thread.
    public var report: @Sendable (NodeEvent) -> Void
    /// The minimum levels at which events are logged.
    public let logLevels: LogLevels
    /// Receives authorization decisions. May be called from any thread.
    public var audit: (@Sendable (AuditEvent) -> Void)?
    /// Whether `audit` needs the allowed operations too, and not only the denied ones.
    package var auditsGrants = true
    /// The node's remote stores.
    package var stores = RemoteStores()
    /// Where this controller runs, by which the store recognizes a copy of its files.
    package var site: SiteMarker?
    /// The reasons to withdraw replicas, and the running syncs.
    let withdrawals: Withdrawals
    let retainedFiles: RetainedFiles
    let items: ItemLedger

    public init(
        fileSystem: any FileSystem, makeLock: @escaping @Sendable () -> any PartitionLock,
        logLevels: LogLevels? = nil, report: @escaping @Sendable (NodeEvent) -> Void
    ) {
        self.fileSystem = fileSystem
        self.makeLock = makeLock
        self.report = report
        withdrawals = Withdrawals(makeLock: makeLock)
        retainedFiles = RetainedFiles(lock: makeLock())
        items = ItemLedger(lock: makeLock(), report: report)
        self.logLevels = logLevels ?? LogLevels(lock: makeLock())
    }
}

/// An error that prevents a node from starting.
public struct NodeError: Error, CustomStringConvertible, Sendable {
    public let description: String
    public init(_ description: String) { self.description = description }
}

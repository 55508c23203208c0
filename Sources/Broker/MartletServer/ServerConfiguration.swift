import BrokerCore
public import ClusterController
import Foundation
import KafkaConfig
import KafkaReplication
public import KafkaSecurity
import KafkaText
import KafkaWire
import MetadataQuorum
import NIOCore
import StoreBackends

/// The complete configuration of a `Server`.
public struct ServerConfiguration: Sendable {
    public var node: NodeOptions
    /// The bind addresses, in the order of `node.listeners`.
    public var bindings: [Binding]
    /// The bind addresses of the controller listeners; empty on a node without the controller role.
    public var controllerBindings: [Binding] = []
    /// `num.network.threads`: the number of event loops.
    public var networkThreads: Int
    /// `num.io.threads`: the number of threads for blocking work.
    public var ioThreads: Int
    public var limits = LoopLimits()
    public var intervals = MaintenanceIntervals()
    public var connections = ConnectionSettings()
    /// The listeners that use TLS, including those of other nodes that this node connects to.
    public var tls: [TLSOptions] = []
    /// The SASL settings of the listeners, and this node's credentials for other nodes.
    public var logins = SaslOptions()
    /// The configuration that `tls` and `logins` were read from; dynamic configs override it.
    var source: BrokerConfig?
    /// The remote stores of tiered storage.
    var stores = StoreSettings()
    /// `inter.broker.listener.name`
    public var interBrokerListener = "PLAINTEXT"
    /// The ACL authorizer's settings; `nil` allows every operation.
    public var authorization: Authorizer.Settings?
    /// The delegation token settings; `nil` disables tokens.
    public var delegationTokens: DelegationTokenSettings?
    /// The file that authorization decisions are logged to (`martlet.audit.log`); `nil` disables
    /// the audit log.
    public var auditLog: String?
    /// The HTTP listener; `nil` for none.
    public var http: HTTPSettings?
    /// The collector to which metrics are periodically exported; `nil` disables the export.
    public var otlp: OTLPSettings?
    /// Whether events are logged with structured fields in addition to the message
    /// (`martlet.log.format=json`).
    public var logsFields = false

    /// - Precondition: one binding for each of the node's listeners.
    public init(
        node: NodeOptions, bindings: [Binding], networkThreads: Int, ioThreads: Int = 8
    ) {
        precondition(
            bindings.count == node.listeners.count,
            "every listener must have a bound and an advertised address")
        self.node = node
        self.bindings = bindings
        self.networkThreads = networkThreads
        self.ioThreads = ioThreads
    }

    /// The names of the non-loopback listeners that require neither TLS nor SASL.
    var openListeners: [String] {
        let guarded = Set(tls.map(\.listener)).union(logins.listeners.keys)
        return (bindings + controllerBindings).filter {
            !$0.isLoopback && !guarded.contains($0.name)
        }.map(\.name)
    }

    func controllerSettings(clusterID: String) -> ControllerSettings {
        var settings = ControllerSettings(
            nodeID: node.nodeID.rawValue, clusterID: clusterID,
            defaultPartitions: node.defaultPartitions,
            defaultReplicationFactor: node.defaultReplicationFactor,
            staticConfigs: node.staticConfigs)
        if let timeout = node.staticConfigs.numberIfSet(.brokerSessionTimeoutMs) {
            settings.brokerSessionTimeoutMs = timeout
        }
        settings.authorization = authorization
        settings.delegationTokens = delegationTokens
        settings.givenConfigs = [
            "node.id": "\(node.nodeID)", "broker.id": "\(node.nodeID)",
            "num.network.threads": "\(networkThreads)", "num.io.threads": "\(ioThreads)",
            "martlet.memory.max": "\(connections.memoryMax)",
        ]
        return settings
    }
}

extension ServerConfiguration {
    /// Builds the server configuration from a node's properties.
    ///
    /// - Parameter workingDirectory: the base of relative log directories.
    /// - Throws: `NodeError` for a setting that this version does not support, with the key, its
    ///   value and the remedy.
    public init(_ config: BrokerConfig, workingDirectory: String) throws(NodeError) {
        try SecurityPlugIns.check(config)
        do { try config.checkSupported() } catch { throw NodeError(error.description) }
        func absolute(_ path: String) -> String {
            var path = path.hasPrefix("./") ? String(path.dropFirst(2)) : path
            if !path.hasPrefix("/") { path = "\(workingDirectory)/\(path)" }
            while path.count > 1, path.hasSuffix("/") { path.removeLast() }
            return path
        }
        let host = ProcessInfo.processInfo.hostName
        func advertised(_ endpoint: ListenerEndpoint) -> NodeOptions.Listener {
            NodeOptions.Listener(
                name: endpoint.name, host: endpoint.host ?? host, port: UInt16(endpoint.port),
                securityProtocol: Int16(endpoint.securityProtocol.code))
        }
        let controllerListeners = config.advertisedControllerListeners.map(advertised)
        var node = NodeOptions(
            nodeID: BrokerID(config.nodeID), logDirectories: config.logDirs.map(absolute),
            metadataDirectory: absolute(config.metadataLogDir),
            listeners: config.brokerListeners.map { bound in
                advertised(config.advertisedListeners.first { $0.name == bound.name } ?? bound)
            },
            controllerListener: controllerListeners.first
                ?? .init(name: config.controllerListenerNames.first ?? "", host: "", port: 0))
        try node.placeJournals(in: config.listIfSet(.martletJournalDirs)?.map(absolute) ?? [])
        node.isBroker = config.isBroker
        node.isController = config.isController
        node.otherControllerListeners = Array(controllerListeners.dropFirst())
        node.quorum = QuorumSettings(config, listeners: controllerListeners)
        node.rack = config.text(.brokerRack)
        node.durability = config.durability == .flushed ? .flushed : .replicated
        node.staticConfigs = config.staticConfigs
        node.defaultPartitions = Int32(clamping: config.number(.numPartitions))
        node.defaultReplicationFactor = Int16(
            clamping: config.number(.defaultReplicationFactor))
        node.snapshotBytes = Int(config.number(.metadataLogMaxRecordBytesBetweenSnapshots))
        node.snapshotMs = config.number(.metadataLogMaxSnapshotIntervalMs)
        self.init(
            node: node,
            bindings: config.brokerListeners.map { Binding($0) },
            networkThreads: config.networkThreads ?? ProcessInfo.processInfo.activeProcessorCount,
            ioThreads: Int(config.number(.numIOThreads)))
        if config.isController {
            controllerBindings = config.controllerListeners.map {
                Binding($0, serves: .controller)
            }
        }
        do { stores = try StoreSettings(config, workingDirectory: workingDirectory) } catch {
            throw NodeError(error.description)
        }
        readLimits(config)
        connections = ConnectionSettings(config)
        interBrokerListener = config.interBrokerListenerName
        source = config
        tls = try TLSOptions.all(config)
        logins = try SaslOptions(config, isAlone: node.isAlone)
        authorization = try Authorizer.Settings(config)
        delegationTokens = DelegationTokenSettings(config)
        auditLog = config.text(.martletAuditLog).map(absolute)
        http = config.adminListener.map { HTTPSettings(host: $0.host, port: $0.port) }
        otlp = try OTLPSettings(config)
        logsFields = config.text(.martletLogFormat) == "json"
        readIntervals(config)
    }

    private mutating func readLimits(_ config: BrokerConfig) {
        limits.frameBytes = Int(config.number(.socketRequestMaxBytes))
        let idleMs = config.number(.connectionsMaxIdleMs)
        limits.idleNs =
            idleMs < 0 ? nil : min(idleMs, Int64.max / 2_000_000) * 1_000_000
        limits.fetchSessions = max(
            1,
            Int(config.number(.maxIncrementalFetchSessionCacheSlots)) / networkThreads)
        limits.newcomers = max(
            1, Int(config.number(.martletUnauthenticatedConnectionsMax)) / networkThreads)
        limits.flushPace.intervalMs = config.number(.martletFlushIntervalMs)
        limits.flushPace.intervalBytes = Int(config.number(.martletFlushIntervalBytes))
        limits.flushPace.journalBytes = Int(config.number(.martletJournalMaxBytes))
        limits.flushPace.tailBytes = Int(config.number(.martletJournalBufferBytes))
        limits.outstandingPerConnection = min(
            limits.outstandingPerConnection, Int(config.number(.queuedMaxRequests)))
    }

    private mutating func readIntervals(_ config: BrokerConfig) {
        func interval(_ key: ConfigKey<Int64>) -> TimeAmount {
            .milliseconds(max(1, config.number(key)))
        }
        let highWatermarks = ConfigKey.replicaHighWatermarkCheckpointIntervalMs
        intervals.highWatermarks = interval(highWatermarks)
        intervals.checkpointsWhileIdle = config.staticConfigs[highWatermarks] != nil
        intervals.recoveryPoints = interval(.logFlushOffsetCheckpointIntervalMs)
        intervals.logStartOffsets = interval(.logFlushStartOffsetCheckpointIntervalMs)
        intervals.retention = interval(.logRetentionCheckIntervalMs)
        if config.staticConfigs[.producerIDExpirationCheckIntervalMs] != nil {
            intervals.producers = interval(.producerIDExpirationCheckIntervalMs)
        }
        if config.staticConfigs[.logInitialTaskDelayMs] != nil {
            intervals.initialDelay = interval(.logInitialTaskDelayMs)
        }
        intervals.cleaning = interval(.logCleanerBackoffMs)
    }
}

extension NodeOptions {
    /// Assigns the directories of `martlet.journal.dirs` to the log directories.
    fileprivate mutating func placeJournals(in places: [String]) throws(NodeError) {
        guard !places.isEmpty else { return }
        guard places.count == 1 || places.count == logDirectories.count else {
            throw NodeError(
                "martlet.journal.dirs has \(places.count) directories, but log.dirs has "
                    + "\(logDirectories.count); name one for all, or one for each")
        }
        for (index, directory) in logDirectories.enumerated() {
            let place = places[index % places.count]
            // Apache Kafka would not start beside it.
            if let outer = logDirectories.first(where: { place.hasPrefix("\($0)/") }) {
                throw NodeError(
                    "martlet.journal.dirs has \(place), which is inside the log directory "
                        + "\(outer); name a directory outside it")
            }
            // Creating it would hide a device that is not mounted.
            var isDirectory = ObjCBool(false)
            guard FileManager.default.fileExists(atPath: place, isDirectory: &isDirectory),
                isDirectory.boolValue, FileManager.default.isWritableFile(atPath: place)
            else {
                throw NodeError(
                    "martlet.journal.dirs has \(place), which is not a writable directory; mount "
                        + "its device for writing, or create it, and check its permissions")
            }
            if place != directory { journalDirectories[directory] = place }
        }
    }
}

extension DelegationTokenSettings {
    /// Reads the delegation token settings; `nil` if `delegation.token.secret.key` is not set.
    fileprivate init?(_ config: BrokerConfig) {
        guard let secret = config.text(.delegationTokenSecretKey) else { return nil }
        self.init(secret: Secret(secret))
        maxLifetimeMs = config.number(.delegationTokenMaxLifetimeMs)
        expiryMs = config.number(.delegationTokenExpiryTimeMs)
        checkMs = config.number(.delegationTokenExpiryCheckIntervalMs)
    }
}

extension QuorumSettings {
    /// - Parameter listeners: this node's advertised controller listeners.
    fileprivate init(_ config: BrokerConfig, listeners: [NodeOptions.Listener]) {
        let name = config.controllerListenerNames.first ?? ""
        func endpoint(_ address: HostPort) -> QuorumEndpoint {
            QuorumEndpoint(host: address.host, port: UInt16(address.port))
        }
        self.init(
            staticVoters: VoterSet(
                config.quorumVoters.map { voter in
                    Voter(
                        key: MemberKey(BrokerID(voter.id)),
                        listeners: [.init(name: name, endpoint: endpoint(voter.address))])
                }),
            bootstrap: config.quorumBootstrapServers.map(endpoint),
            listeners: config.isController
                ? listeners.map {
                    .init(name: $0.name, endpoint: QuorumEndpoint(host: $0.host, port: $0.port))
                } : [],
            listenerName: name, mayVote: config.isController)
        autoJoin = config.flag(.controllerQuorumAutoJoinEnable)
        electionTimeoutMs = config.number(.controllerQuorumElectionTimeoutMs)
        fetchTimeoutMs = config.number(.controllerQuorumFetchTimeoutMs)
        electionBackoffMaxMs = config.number(.controllerQuorumElectionBackoffMaxMs)
        requestTimeoutMs = config.number(.controllerQuorumRequestTimeoutMs)
        retryBackoffMs = config.number(.controllerQuorumRetryBackoffMs)
        fetchMaxBytes = Int32(clamping: config.number(.controllerQuorumFetchMaxBytes))
        fetchSnapshotMaxBytes = Int32(
            clamping: config.number(.controllerQuorumFetchSnapshotMaxBytes))
        retentionBytes = config.number(.metadataMaxRetentionBytes)
        retentionMs = config.number(.metadataMaxRetentionMs)
        segmentBytes = Int(config.number(.metadataLogSegmentBytes))
        segmentMs = config.number(.metadataLogSegmentMs)
    }
}

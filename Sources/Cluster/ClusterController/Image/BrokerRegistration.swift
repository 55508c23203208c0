import KafkaProtocol
import KafkaText
import KafkaWire

/// The address of one of a node's listeners.
public struct Endpoint: Hashable, Sendable {
    public var listener: String
    public var host: String
    public var port: UInt16
    /// Kafka's security protocol id: 0 PLAINTEXT, 1 SSL, 2 SASL_PLAINTEXT, 3 SASL_SSL.
    public var securityProtocol: Int16

    public init(listener: String, host: String, port: UInt16, securityProtocol: Int16) {
        self.listener = listener
        self.host = host
        self.port = port
        self.securityProtocol = securityProtocol
    }
}

/// A broker's registration and its fencing state.
public struct BrokerRegistration: Equatable, Sendable {
    public var id: Int32
    /// The broker epoch: the offset at which its registration was written. It increases with each
    /// incarnation and fences requests from earlier ones.
    public var epoch: Int64
    /// An id that is generated each time the process starts.
    public var incarnationID: KafkaUUID
    /// The endpoints, in the order in which the broker registered them.
    public var endpoints: [Endpoint]
    /// The feature levels that the broker supports, by feature name.
    public var features: [String: VersionRange]
    @ComparedByBytes public var rack: String?
    /// Whether the broker is fenced. A fenced broker cannot lead or join an ISR, and Metadata
    /// responses omit it.
    public var isFenced: Bool { didSet { if !isFenced { servedEpoch.value = epoch } } }
    /// The epoch of the last registration under which the broker was unfenced. Snapshots do not
    /// store it, so after loading one it is the current epoch.
    private(set) var servedEpoch: ReplayOnly<Int64>
    /// Whether the broker has requested shutdown and is handing over its leaderships.
    public var inControlledShutdown: Bool
    public var isMigratingZkBroker: Bool
    /// The log directories that are online, sorted.
    public var logDirs: [KafkaUUID]
    /// The directories that accept no new replicas (KIP-1066), or `nil` until the broker reports
    /// them.
    public var cordonedLogDirs: [KafkaUUID]?

    /// Whether the broker is neither fenced nor shutting down, and so may lead and join an ISR.
    public var isActive: Bool { !isFenced && !inControlledShutdown }

    /// Whether any directory accepts new replicas.
    public var hasUncordonedDirs: Bool {
        guard let cordonedLogDirs, !logDirs.isEmpty else { return true }
        return !logDirs.allSatisfy(cordonedLogDirs.contains)
    }

    /// Returns whether a broker that shut down cleanly at broker epoch `epoch` still has all the
    /// data that the cluster relies on. That holds if no later registration was unfenced, because
    /// then none was in an ISR.
    ///
    /// `epoch` can be older than the latest registration if that registration's response was lost.
    func hasAllDataSince(_ epoch: Int64) -> Bool {
        epoch >= servedEpoch.value && epoch <= self.epoch
    }

    /// Returns the endpoint of `listener`, if the broker has one.
    public func endpoint(of listener: String) -> Endpoint? {
        endpoints.first { $0.listener == listener }
    }

    /// Returns whether a replica assigned to `directory` is online.
    public func isOnline(_ directory: KafkaUUID) -> Bool {
        DirectoryID.isOnline(directory, among: logDirs)
    }

    /// The directory for a new replica: the broker's only directory, or a placeholder that lets the
    /// broker choose.
    var defaultDirectory: KafkaUUID {
        if logDirs.isEmpty { return DirectoryID.migrating }
        return logDirs.count == 1 ? logDirs[0] : DirectoryID.unassigned
    }
}

/// A value derived by replay that snapshots do not store. It is ignored when comparing images.
struct ReplayOnly<Value: Sendable>: Equatable, Sendable {
    var value: Value

    static func == (_: Self, _: Self) -> Bool { true }
}

extension BrokerRegistration {
    /// Creates a registration from `record`, given the broker's previous registration `earlier`.
    init(_ record: RegisterBrokerRecord, after earlier: BrokerRegistration?) {
        id = record.brokerID
        epoch = record.brokerEpoch
        let served = record.fenced ? earlier?.servedEpoch.value : nil
        servedEpoch = .init(value: served ?? record.brokerEpoch)
        incarnationID = record.incarnationID
        endpoints = record.endPoints.map {
            Endpoint(
                listener: $0.name, host: $0.host, port: $0.port,
                securityProtocol: $0.securityProtocol)
        }
        features = Dictionary(minimumCapacity: record.features.count)
        for feature in record.features {
            features[feature.name] = VersionRange(
                feature.minSupportedVersion, feature.maxSupportedVersion)
        }
        rack = record.rack
        isFenced = record.fenced
        inControlledShutdown = record.inControlledShutdown
        isMigratingZkBroker = record.isMigratingZkBroker
        logDirs = record.logDirs.sorted()
        cordonedLogDirs = record.cordonedLogDirs
    }

    /// Returns the record that re-creates this registration, omitting fields that `version` does
    /// not support.
    func record(at version: MetadataVersion) -> RegisterBrokerRecord {
        var record = RegisterBrokerRecord()
        record.brokerID = id
        record.brokerEpoch = epoch
        record.incarnationID = incarnationID
        record.endPoints = endpoints.map {
            .init(
                name: $0.listener, host: $0.host, port: $0.port,
                securityProtocol: $0.securityProtocol)
        }
        record.features = features.sorted { $0.key < $1.key }.map {
            .init(
                name: $0.key, minSupportedVersion: $0.value.min,
                maxSupportedVersion: $0.value.max)
        }
        record.rack = rack
        record.fenced = isFenced
        record.inControlledShutdown = inControlledShutdown
        if version.registerBrokerVersion >= 2 { record.isMigratingZkBroker = isMigratingZkBroker }
        if version.supportsDirectories { record.logDirs = logDirs }
        if version.supportsCordonedDirectories { record.cordonedLogDirs = cordonedLogDirs }
        return record
    }
}

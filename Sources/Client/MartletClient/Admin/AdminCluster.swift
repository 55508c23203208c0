public import ClientCore
import KafkaProtocol
public import KafkaWire

/// The brokers of a cluster.
public struct ClusterDescription: Sendable, Hashable {
    public struct Node: Sendable, Hashable {
        public var id: BrokerID
        public var address: BrokerAddress
        public var rack: String?
        /// Whether the broker is registered but fenced.
        public var isFenced: Bool
    }
    public var clusterID: String
    /// A broker that accepts requests for the controller; `nil` if there is none.
    public var controller: BrokerID?
    /// The nodes, sorted by id.
    public var nodes: [Node]
}

/// The cluster's finalized feature levels, and the ranges that the broker supports (KIP-584).
public struct FeatureMetadata: Sendable, Hashable {
    public var finalized: [String: Int16]
    public var supported: [String: ClosedRange<Int16>]
    /// The epoch of the finalized features, which increases with each change; -1 if unknown.
    public var epoch: Int64
}

/// A change to a feature's level.
public struct FeatureUpdate: Sendable, Hashable {
    public enum Kind: Int8, Sendable {
        case upgrade = 1
        case safeDowngrade = 2
        /// A downgrade that loses the metadata that the lower level cannot represent.
        case unsafeDowngrade = 3
    }
    /// The new level; 0 disables the feature.
    public var level: Int16
    public var kind: Kind

    public init(level: Int16, kind: Kind = .upgrade) {
        self.level = level
        self.kind = kind
    }
}

/// The metadata quorum (KIP-595).
public struct QuorumDescription: Sendable, Hashable {
    public struct Replica: Sendable, Hashable {
        public var id: BrokerID
        public var directoryID: KafkaUUID
        public var logEndOffset: Offset
        /// Milliseconds since the epoch; `nil` when unknown.
        public var lastFetchTimestamp: Int64?
        public var lastCaughtUpTimestamp: Int64?
    }
    public var leader: BrokerID
    public var leaderEpoch: Int32
    public var highWatermark: Offset
    public var voters: [Replica]
    public var observers: [Replica]
    /// The controllers' addresses, by node id and listener name.
    public var endpoints: [BrokerID: [String: BrokerAddress]]
}

extension Admin {
    /// Returns the cluster's id, brokers and controller. A client that is bootstrapped from
    /// controllers gets the controllers instead of the brokers.
    public func describeCluster(
        includingFenced: Bool = false
    ) async throws(ClientError) -> ClusterDescription {
        let asksControllers = settings.network.asksControllers
        do throws(ClientError) {
            return try await call(
                .any, atLeast: asksControllers ? 1 : 0,
                { version in
                    var request = DescribeClusterRequest()
                    if version >= 2 { request.includeFencedBrokers = includingFenced }
                    if asksControllers { request.endpointType = 2 }
                    return request
                }
            ) { response, _ throws(ClientError) in
                try ClientError.check(code: response.errorCode, response.errorMessage)
                return ClusterDescription(response)
            }
        } catch {
            // Brokers before 2.8 lack DescribeCluster, so fall back to Metadata.
            guard case .unsupportedRequest = error, !asksControllers else { throw error }
        }
        return ClusterDescription(try await metadata([]))
    }

    /// Unregisters a broker that has been shut down permanently.
    public func unregisterBroker(_ id: BrokerID) async throws(ClientError) {
        try await call(.controller, UnregisterBrokerRequest(brokerID: id.rawValue)) {
            response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
        }
    }

    // MARK: Features

    /// Returns the request versions that a node supports, by API key.
    public func apiVersions(
        of node: BrokerID
    ) async throws(ClientError) -> [Int16: ClosedRange<Int16>] {
        try await requestVersions(.broker(node)) { response in
            var versions: [Int16: ClosedRange<Int16>] = [:]
            for key in response.apiKeys where key.minVersion <= key.maxVersion {
                versions[key.apiKey] = key.minVersion...key.maxVersion
            }
            return versions
        }
    }

    private func requestVersions<Value: Sendable>(
        _ target: AdminTarget, _ read: @escaping @Sendable (ApiVersionsResponse) -> Value
    ) async throws(ClientError) -> Value {
        try await call(
            target,
            { version in
                var request = ApiVersionsRequest()
                if version >= 3 {
                    request.clientSoftwareName = "martlet"
                    request.clientSoftwareVersion = "4.4.0"
                }
                return request
            }
        ) { response, _ throws(ClientError) in
            try ClientError.check(code: response.errorCode)
            return read(response)
        }
    }

    /// Returns the cluster's features as reported by `node`, or by any node if it is `nil`.
    public func describeFeatures(
        at node: BrokerID? = nil
    ) async throws(ClientError) -> FeatureMetadata {
        try await requestVersions(node.map { .broker($0) } ?? .any) { response in
            var features = FeatureMetadata(
                finalized: [:], supported: [:], epoch: response.finalizedFeaturesEpoch)
            for one in response.finalizedFeatures {
                features.finalized[one.name] = one.maxVersionLevel
            }
            for one in response.supportedFeatures where one.minVersion <= one.maxVersion {
                features.supported[one.name] = one.minVersion...one.maxVersion
            }
            return features
        }
    }

    /// Updates features atomically.
    ///
    /// - Throws: `broker` with the reason why the update was rejected.
    public func updateFeatures(
        _ updates: [String: FeatureUpdate], validateOnly: Bool = false
    ) async throws(ClientError) {
        let timeout = timeoutMs
        try await call(
            .controller,
            { version in
                var request = UpdateFeaturesRequest(
                    timeoutMs: timeout,
                    featureUpdates: updates.sorted { $0.key < $1.key }.map { name, update in
                        version >= 1
                            ? .init(
                                feature: name, maxVersionLevel: update.level,
                                upgradeType: update.kind.rawValue)
                            : .init(
                                feature: name, maxVersionLevel: update.level,
                                allowDowngrade: update.kind != .upgrade)
                    })
                if version >= 1 { request.validateOnly = validateOnly }
                return request
            }
        ) { response, _ throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            for result in response.results {
                try ClientError.check(
                    code: result.errorCode, result.errorMessage ?? result.feature)
            }
        }
    }

    // MARK: Metadata quorum

    /// Describes the voters and observers of the metadata quorum.
    public func describeQuorum() async throws(ClientError) -> QuorumDescription {
        let request = DescribeQuorumRequest(
            topics: [.init(topicName: "__cluster_metadata", partitions: [.init(partitionIndex: 0)])]
        )
        return try await call(.controller, request) { response throws(ClientError) in
            try ClientError.check(code: response.errorCode, response.errorMessage)
            guard let part = response.topics.first?.partitions.first else {
                throw .malformedResponse("the DescribeQuorum response contains no partition")
            }
            try ClientError.check(code: part.errorCode, part.errorMessage)
            var endpoints: [BrokerID: [String: BrokerAddress]] = [:]
            for node in response.nodes {
                for listener in node.listeners {
                    endpoints[BrokerID(node.nodeID), default: [:]][listener.name] = BrokerAddress(
                        host: listener.host, port: listener.port)
                }
            }
            return QuorumDescription(
                leader: BrokerID(part.leaderID), leaderEpoch: part.leaderEpoch,
                highWatermark: Offset(part.highWatermark),
                voters: part.currentVoters.map(Self.replica),
                observers: part.observers.map(Self.replica), endpoints: endpoints)
        }
    }

    private static func replica(
        _ state: DescribeQuorumResponse.ReplicaState
    ) -> QuorumDescription.Replica {
        .init(
            id: BrokerID(state.replicaID), directoryID: state.replicaDirectoryID,
            logEndOffset: Offset(state.logEndOffset),
            lastFetchTimestamp: state.lastFetchTimestamp < 0 ? nil : state.lastFetchTimestamp,
            lastCaughtUpTimestamp: state.lastCaughtUpTimestamp < 0
                ? nil : state.lastCaughtUpTimestamp)
    }
}

extension ClusterDescription {
    fileprivate init(_ response: DescribeClusterResponse) {
        self.init(
            clusterID: response.clusterID,
            controller: response.controllerID < 0 ? nil : BrokerID(response.controllerID),
            nodes: response.brokers.map {
                Node($0.brokerID, $0.host, $0.port, $0.rack, isFenced: $0.isFenced)
            }.sorted { $0.id < $1.id })
    }

    fileprivate init(_ response: MetadataResponse) {
        self.init(
            clusterID: response.clusterID ?? "",
            controller: response.controllerID < 0 ? nil : BrokerID(response.controllerID),
            nodes: response.brokers.map {
                Node($0.nodeID, $0.host, $0.port, $0.rack, isFenced: false)
            }.sorted { $0.id < $1.id })
    }
}

extension ClusterDescription.Node {
    fileprivate init(
        _ id: Int32, _ host: String, _ port: Int32, _ rack: String?, isFenced: Bool
    ) {
        self.init(
            id: BrokerID(id), address: BrokerAddress(host: host, port: UInt16(clamping: port)),
            rack: rack, isFenced: isFenced)
    }
}

import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// One API that this node serves: its handler and the permissions that it requires.
///
/// Each API is declared in its handler's file and listed in `all`, which drives dispatch, the
/// ApiVersions response and forwarding. The API's schema defines its listeners and versions.
struct API: Sendable {
    /// Decodes the request whose body starts at the given offset of a frame, and responds to it.
    typealias Handler =
        @Sendable (BrokerLoop, inout MutableRawSpan, Int, RequestContext) throws(RequestError)
        -> Void

    let key: APIKey
    /// Whether only the active controller handles the API. A broker forwards client requests to it
    /// (KIP-590).
    let isDecidedByController: Bool
    let access: Access
    let handle: Handler

    /// Creates an API whose handler receives the decoded request.
    init<Request: KafkaRequest>(
        _: Request.Type, needs access: Access, isDecidedByController: Bool = false,
        _ response:
            @escaping @Sendable (BrokerLoop, Request, RequestContext) throws(RequestError) ->
            Void
    ) {
        key = Request.apiKey
        self.isDecidedByController = isDecidedByController
        self.access = access
        handle = { loop, frame, start, context throws(RequestError) in
            let request = try Request.decode(frame.bytes, from: start, context)
            try response(loop, request, context)
        }
    }

    /// Creates an API that requires an ACL for one of `operations` on the cluster resource. Other
    /// callers get CLUSTER_AUTHORIZATION_FAILED.
    ///
    /// - Parameter isDecidedByController: if `true`, the request is authorized on the active
    ///   controller's node.
    init<Request: RejectableRequest>(
        _: Request.Type, needsOfCluster operations: ACLOperation...,
        isDecidedByController: Bool = false,
        _ response:
            @escaping @Sendable (BrokerLoop, Request, RequestContext) throws(RequestError) ->
            Void
    ) {
        key = Request.apiKey
        self.isDecidedByController = isDecidedByController
        access = .cluster(operations)
        handle = { loop, frame, start, context throws(RequestError) in
            let request = try Request.decode(frame.bytes, from: start, context)
            let isForwarded = isDecidedByController && loop.forwards(context)
            if !isForwarded, let error = loop.clusterAuthorizationError(context) {
                return loop.respond(request.errorResponse(error), to: context)
            }
            try response(loop, request, context)
        }
    }

    /// Creates an API whose handler parses the frame itself and may modify its records in place.
    init(inPlace key: APIKey, needs access: Access, _ handle: @escaping Handler) {
        self.key = key
        isDecidedByController = false
        self.access = access
        self.handle = handle
    }

    /// Creates an API that the active controller handles.
    init<Request: ControllerRequest>(decided request: Request.Type, needs access: Access) {
        self.init(request, needs: access, isDecidedByController: true) { $0.toController($1, $2) }
    }

    /// Creates an API that the active controller handles and that requires `operation` on the
    /// cluster.
    init<Request: ControllerRequest>(
        decided request: Request.Type, needsOfCluster operation: ACLOperation
    ) {
        self.init(request, needsOfCluster: operation, isDecidedByController: true) {
            $0.toController($1, $2)
        }
    }
}

extension API {
    /// All APIs that a node serves.
    static let all: [API] =
        [
            produce, fetch, listOffsets, metadata, findCoordinator, apiVersions, deleteRecords,
            offsetForLeaderEpoch, describeCluster, describeTopicPartitions, saslHandshake,
            saslAuthenticate, shareFetch, shareAcknowledge,
        ] + groups + shareGroups + transactions + telemetry + admin + controllers

    private static let groups = [
        offsetCommit, offsetFetch, offsetDelete, joinGroup, syncGroup, heartbeat, leaveGroup,
        listGroups, describeGroups, deleteGroups, consumerGroupHeartbeat, consumerGroupDescribe,
        streamsGroupHeartbeat, streamsGroupDescribe, streamsGroupTopologyDescriptionUpdate,
    ]
    private static let shareGroups =
        [
            shareGroupHeartbeat, shareGroupDescribe, describeShareGroupOffsets,
            alterShareGroupOffsets, deleteShareGroupOffsets,
        ] + shareGroupState
    private static let transactions = [
        initProducerID, addPartitionsToTxn, addOffsetsToTxn, endTxn, txnOffsetCommit,
        writeTxnMarkers, describeProducers, describeTransactions, listTransactions,
    ]
    /// The APIs for client metrics (KIP-714).
    static let telemetry = [getTelemetrySubscriptions, pushTelemetry]
    private static let admin = [
        createTopics, deleteTopics, createPartitions, describeConfigs, alterConfigs,
        incrementalAlterConfigs, listConfigResources, updateFeatures, electLeaders,
        alterPartitionReassignments, listPartitionReassignments, unregisterBroker,
        unregisterController, describeClientQuotas, alterClientQuotas,
        describeUserScramCredentials, alterUserScramCredentials, describeAcls, createAcls,
        deleteAcls, describeLogDirs, alterReplicaLogDirs, createDelegationToken,
        renewDelegationToken, expireDelegationToken, describeDelegationToken,
    ]
    private static let controllers = [
        vote, beginQuorumEpoch, endQuorumEpoch, fetchSnapshot, describeQuorum, addRaftVoter,
        removeRaftVoter, updateRaftVoter, brokerRegistration, brokerHeartbeat,
        allocateProducerIDs, controllerRegistration, alterPartition, assignReplicasToDirs, envelope,
    ]

    /// The APIs, indexed by API key.
    private static let byKey: [API?] = {
        let highest = all.map(\.key.rawValue).max() ?? 0
        var table = [API?](repeating: nil, count: Int(highest) + 1)
        for api in all { table[Int(api.key.rawValue)] = api }
        return table
    }()

    /// Returns the API with the given key, or `nil` if this node does not serve it.
    static func with(key: Int16) -> API? {
        let index = Int(key)
        return byKey.indices.contains(index) ? byKey[index] : nil
    }

    /// Returns whether the given kind of listener serves this API.
    func isServed(on listeners: APIListeners) -> Bool {
        key.listeners.contains(listeners.contains(.controller) ? .controller : .broker)
    }

    /// Returns the APIs that the given kind of listener serves and advertises, in key order.
    static func served(on listeners: APIListeners) -> [API] {
        listeners.contains(.controller) ? servedByControllers : servedByBrokers
    }
    private static let servedByBrokers = byKey.compactMap(\.self).filter {
        $0.isServed(on: .broker)
    }
    private static let servedByControllers = byKey.compactMap(\.self).filter {
        $0.isServed(on: .controller)
    }

    /// Whether brokers forward client requests for this API to the active controller.
    var isForwarded: Bool { isDecidedByController && isServed(on: .broker) }
}

extension KafkaRequest {
    /// Decodes the request body. Trailing bytes are ignored, as in Kafka: librdkafka 2 sends three
    /// after some Metadata requests.
    fileprivate static func decode(
        _ frame: RawSpan, from start: Int, _ context: RequestContext
    ) throws(RequestError) -> Self {
        do throws(WireError) {
            let body = frame.extracting(start..<frame.byteCount)
            var reader = WireReader(body)
            return try Self(from: &reader, version: context.apiVersion)
        } catch {
            throw .badBody(context.apiKey, context.apiVersion, error)
        }
    }
}

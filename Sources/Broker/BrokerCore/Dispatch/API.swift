import KafkaProtocol
import KafkaSecurity
import KafkaWire

/// One API that this node serves: who answers it, and what a caller has to be allowed.
///
/// Declared in the file of its handler and listed in `all`; what is dispatched, advertised by
/// ApiVersions and forwarded follows from there. Which listeners serve it, and in which versions,
/// is in its schema.
struct API: Sendable {
    /// Decodes the request in a frame, whose body begins at an offset, and answers it.
    typealias Handler =
        @Sendable (BrokerLoop, inout MutableRawSpan, Int, RequestContext) throws(RequestError)
        -> Void

    let key: APIKey
    /// Only the active controller answers: a broker forwards to it what clients ask (KIP-590).
    let isDecidedByController: Bool
    let access: Access
    let handle: Handler

    /// An API whose handler gets the decoded request.
    init<Request: KafkaRequest>(
        _: Request.Type, needs access: Access, isDecidedByController: Bool = false,
        _ answer:
            @escaping @Sendable (BrokerLoop, Request, RequestContext) throws(RequestError) ->
            Void
    ) {
        key = Request.apiKey
        self.isDecidedByController = isDecidedByController
        self.access = access
        handle = { loop, frame, start, context throws(RequestError) in
            let request = try loop.decode(Request.self, frame.bytes, from: start, context)
            try answer(loop, request, context)
        }
    }

    /// An API for those who may do one of `operations` with the cluster; it refuses others.
    ///
    /// - Parameter isDecidedByController: the active controller asks whether they may, where it is.
    init<Request: RefusableRequest>(
        _: Request.Type, needsOfCluster operations: ACLOperation...,
        isDecidedByController: Bool = false,
        _ answer:
            @escaping @Sendable (BrokerLoop, Request, RequestContext) throws(RequestError) ->
            Void
    ) {
        key = Request.apiKey
        self.isDecidedByController = isDecidedByController
        access = .cluster(operations)
        handle = { loop, frame, start, context throws(RequestError) in
            let request = try loop.decode(Request.self, frame.bytes, from: start, context)
            let isForwarded = isDecidedByController && loop.forwards(context)
            if !isForwarded, let error = loop.clusterRefusal(context) {
                return loop.answer(request.refusal(error), to: context)
            }
            try answer(loop, request, context)
        }
    }

    /// An API whose handler reads the frame itself, and may change records in it.
    init(inPlace key: APIKey, needs access: Access, _ handle: @escaping Handler) {
        self.key = key
        isDecidedByController = false
        self.access = access
        self.handle = handle
    }

    /// An API that the active controller decides.
    init<Request: ControllerRequest>(decided request: Request.Type, needs access: Access) {
        self.init(request, needs: access, isDecidedByController: true) { $0.toController($1, $2) }
    }

    /// The same for those who may do `operation` with the cluster.
    init<Request: ControllerRequest>(
        decided request: Request.Type, needsOfCluster operation: ACLOperation
    ) {
        self.init(request, needsOfCluster: operation, isDecidedByController: true) {
            $0.toController($1, $2)
        }
    }
}

extension API {
    /// All that a node serves.
    static let all: [API] =
        [
            produce, fetch, listOffsets, metadata, findCoordinator, apiVersions, deleteRecords,
            offsetForLeaderEpoch, describeCluster, describeTopicPartitions, saslHandshake,
            saslAuthenticate,
        ] + groups + transactions + telemetry + admin + controllers

    private static let groups = [
        offsetCommit, offsetFetch, offsetDelete, joinGroup, syncGroup, heartbeat, leaveGroup,
        listGroups, describeGroups, deleteGroups, consumerGroupHeartbeat, consumerGroupDescribe,
        streamsGroupHeartbeat, streamsGroupDescribe, streamsGroupTopologyDescriptionUpdate,
    ]
    private static let transactions = [
        initProducerID, addPartitionsToTxn, addOffsetsToTxn, endTxn, txnOffsetCommit,
        writeTxnMarkers, describeProducers, describeTransactions, listTransactions,
    ]
    /// Clients bring their metrics (KIP-714).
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

    /// By the number of their keys.
    private static let byKey: [API?] = {
        let highest = all.map(\.key.rawValue).max() ?? 0
        var table = [API?](repeating: nil, count: Int(highest) + 1)
        for api in all { table[Int(api.key.rawValue)] = api }
        return table
    }()

    /// The API with that key; `nil` when this node does not serve it.
    static func with(key: Int16) -> API? {
        let index = Int(key)
        return byKey.indices.contains(index) ? byKey[index] : nil
    }

    /// Whether a listener of that kind serves it.
    func isServed(on listeners: APIListeners) -> Bool {
        key.listeners.contains(listeners.contains(.controller) ? .controller : .broker)
    }

    /// What a listener of that kind serves, and so advertises, in order of the keys.
    static func served(on listeners: APIListeners) -> [API] {
        listeners.contains(.controller) ? servedByControllers : servedByBrokers
    }
    private static let servedByBrokers = byKey.compactMap(\.self).filter {
        $0.isServed(on: .broker)
    }
    private static let servedByControllers = byKey.compactMap(\.self).filter {
        $0.isServed(on: .controller)
    }

    /// Whether clients ask it of the active controller through a broker.
    var isForwarded: Bool { isDecidedByController && isServed(on: .broker) }
}

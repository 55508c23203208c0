import ClusterController
import ClusterPeers
import DequeModule
import KafkaConfig
import KafkaConnection
import KafkaProtocol
import KafkaReplication
import KafkaWire
import MetadataQuorum

/// Runs an `ActiveController` while this node leads the quorum, and delivers its responses.
final class ControllerRole {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    private let peers: NodePeers
    /// The initial records for an empty metadata log.
    private let bootstrap: [MetadataRecord]
    /// The active controller; `nil` unless this node has that role.
    private(set) var active: ActiveController?
    /// The most recent leader of the quorum.
    private var lastLeader: BrokerID?
    /// Unprocessed responses to this process's own requests.
    private var localResponses = Deque<() -> Void>()

    init(
        _ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica,
        peers: NodePeers, bootstrap: [MetadataRecord]
    ) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        self.peers = peers
        self.bootstrap = bootstrap
    }

    /// The active controller, unless the node has failed.
    var writable: ActiveController? { context.failure == nil ? active : nil }

    // MARK: Leadership

    /// Resigns or activates the controller. All earlier records must have been applied.
    ///
    /// - Parameters:
    ///   - isBrokerRegistered: whether the broker of this process has registered.
    ///   - amend: returns a new active controller's first records, given the usual ones.
    /// - Returns: whether this node has just become the active controller.
    /// - Throws: if those records cannot be appended, which is fatal for the node.
    func leadershipChanged(
        to leader: BrokerID?, _ epoch: LeaderEpoch, isBrokerRegistered: Bool,
        amend: ([MetadataRecord]) -> [MetadataRecord]
    ) throws(NodeError) -> Bool {
        defer { lastLeader = leader ?? lastLeader }
        let isSelf = leader == context.options.nodeID
        if !isSelf || active?.epoch != epoch { resign(.notController) }
        guard isSelf, active == nil else { return false }
        metadata.indexForDecisions()
        let activated = ActiveController(
            committed: metadata.controller, quorum: quorum,
            random: SplitMix64(seed: context.random.next()),
            restarted: isBrokerRegistered ? nil : context.nodeID,
            snapshotMs: context.options.snapshotMs, clock: context.clock,
            environment: context.environment)
        active = activated
        // A disk failure surfaces through `ActiveController.fault`. Without its bootstrap records,
        // a restored node would set all its replicas aside.
        if activated.write(amend(openingRecords())) == .unknownServerError {
            throw NodeError("the first records of the active controller cannot be appended")
        }
        if let lastLeader, lastLeader != leader { activated.suspect(lastLeader.rawValue) }
        return true
    }

    /// Returns the first records that a new active controller writes.
    private func openingRecords() -> [MetadataRecord] {
        guard metadata.image.features.metadataVersion == nil else {
            return BootstrapRecords.activation(of: metadata.replayedImage)
        }
        let minimum =
            metadata.controller.settings.staticConfigs.numberIfSet(.minInsyncReplicas) ?? 1
        return BootstrapRecords.activation(of: bootstrap, minInSyncReplicas: "\(minimum)")
    }

    /// Fails all pending requests after a fatal error of the node.
    func abort() {
        resign(.kafkaStorageError)
        while runLocalResponse() {}
    }

    private func resign(_ error: KafkaError) {
        for (sink, message) in active?.resign(error) ?? [] { reject(sink, error, message) }
        active = nil
    }

    // MARK: Requests

    /// Passes a request to the active controller, or rejects it if this node is not the active
    /// controller.
    func serve(
        _ request: any ControllerRequest, _ decision: DecisionContext, for sink: ResponseSink
    ) {
        guard let active = writable else {
            let error: KafkaError = context.failure == nil ? .notController : .kafkaStorageError
            return reject(sink, error, request.errorResponse(error))
        }
        active.respond(request, decision, for: sink)
    }

    /// Delivers one response whose records are now committed. Returns `false` if there is none.
    func deliverCommittedResponse() -> Bool {
        guard let (sink, message) = active?.nextResponse(at: quorum.highWatermark) else {
            return false
        }
        deliver(message, to: sink)
        return true
    }

    /// Queues the callback of one of this process's own requests.
    func enqueueLocalResponse(_ callback: @escaping () -> Void) { localResponses.append(callback) }

    /// Runs the oldest queued callback. Returns `false` if there is none.
    func runLocalResponse() -> Bool {
        guard let callback = localResponses.popFirst() else { return false }
        callback()
        return true
    }

    /// Delivers an error response. For a forwarded request, NOT_CONTROLLER is returned in the
    /// Envelope response instead of to the client.
    private func reject(_ sink: ResponseSink, _ error: KafkaError, _ message: any KafkaMessage) {
        if case .forwarded(let ticket) = sink, error == .notController {
            // The forwarding broker will find the controller and retry.
            context.complete(ticket, EnvelopeResponse(errorCode: error.rawValue))
        } else {
            deliver(message, to: sink)
        }
    }

    private func deliver(_ message: any KafkaMessage, to sink: ResponseSink) {
        switch sink {
        case .request(let ticket), .forwarded(let ticket): context.complete(ticket, message)
        case .own(let then): localResponses.append { then(message) }
        }
    }

    // MARK: Probes

    /// Probes a broker whose process may have died. Returns `false` if no probe is due.
    ///
    /// Once a process has exited, connecting to its port fails with "connection refused", and the
    /// broker is fenced within a few round trips. A broker that is merely unreachable has
    /// `martlet.fast.failover.ms` to reconnect.
    func probeSuspects(now: Int64) -> Bool {
        func listener() -> String {
            ReplicationSettings(metadata.controller, brokerEpoch: -1).listener
        }
        guard let active,
            let (broker, endpoint, then) = active.takeProbe(now: now, listener: listener)
        else { return false }
        peers.send(
            to: BrokerID(broker), at: PeerEndpoint(host: endpoint.host, port: endpoint.port),
            lane: .probe, ApiVersionsRequest.ofMartlet, timeoutMs: active.suspects.graceMs
        ) { [unowned self] outcome in
            guard self.active === active else { return }
            then(outcome)
        }
        return true
    }
}

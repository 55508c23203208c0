import BrokerMetrics
import ClusterController
import KafkaConnection
import KafkaProtocol
import KafkaWire

/// Detects that this broker has been fenced although its own metadata does not show it. Its clients
/// would otherwise never learn of the new leaders (ADR 11).
///
/// A broker whose session has lapsed queries the other brokers in turn. It is isolated if one has
/// later metadata that omits it. So the loss of all controllers isolates no broker.
final class BrokerIsolation {
    /// The interval between queries, and their timeout.
    private static let queryMs: Int64 = 1000

    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let peers: NodePeers
    private let heartbeats: BrokerHeartbeats
    /// The earliest time of the next query, in monotonic ms; `.max` while one is in flight.
    private var nextQuery = Int64.min
    private var lastWitness: Int32
    /// The metadata offset at which the isolation ends; `nil` unless the broker is isolated.
    private var awaitedOffset: Int64?

    init(
        _ context: NodeContext, metadata: CommittedMetadata, peers: NodePeers,
        heartbeats: BrokerHeartbeats
    ) {
        self.context = context
        self.metadata = metadata
        self.peers = peers
        self.heartbeats = heartbeats
        lastWitness = context.nodeID
    }

    /// Whether the broker must send its clients to other brokers.
    var isIsolated: Bool { awaitedOffset != nil }

    /// When the next query is due, in monotonic ms.
    var nextAction: Int64 { isIsolated ? .max : max(nextQuery, heartbeats.sessionEndMs) }

    /// Ends the isolation, or sends a query. Returns `false` if neither is due.
    func step(now: Int64) -> Bool {
        if let offset = awaitedOffset {
            guard metadata.lastOffset.rawValue >= offset || now < heartbeats.sessionEndMs else {
                return false
            }
            setAwaitedOffset(nil, .isolationEnded)
            return true
        }
        guard now >= nextAction, mayBeFencedUnknowingly else { return false }
        nextQuery = now + Self.queryMs
        let others = metadata.image.brokers.values.filter { $0.id != context.nodeID }
        guard let witness = others.first(where: { $0.id > lastWitness }) ?? others.first else {
            return false
        }
        lastWitness = witness.id
        // The epoch of the features is the offset of the witness's metadata.
        query(witness, ApiVersionsRequest.ofMartlet) { [unowned self] in
            confirmFencing(with: witness, at: $0.finalizedFeaturesEpoch)
        }
        return true
    }

    private var mayBeFencedUnknowingly: Bool {
        context.clock().monotonicMs >= heartbeats.sessionEndMs
            && metadata.ownRegistration?.isActive == true
    }

    private func confirmFencing(with witness: BrokerRegistration, at offset: Int64) {
        guard offset > metadata.lastOffset.rawValue else { return }
        query(witness, DescribeClusterRequest()) { [unowned self] cluster in
            let own = metadata.lastOffset.rawValue
            guard cluster.errorCode == 0, offset > own, mayBeFencedUnknowingly,
                cluster.brokers.contains(where: { $0.brokerID == witness.id }),
                !cluster.brokers.contains(where: { $0.brokerID == context.nodeID })
            else { return }
            setAwaitedOffset(
                offset, .isolated(witness: witness.id, offset: own, witnessOffset: offset))
        }
    }

    /// A failure is not evidence, so `then` is not called and the next broker is queried.
    private func query<Request: KafkaRequest>(
        _ witness: BrokerRegistration, _ request: Request,
        then: @escaping (Request.Response) -> Void
    ) {
        let listener = ReplicationSettings(metadata.controller, brokerEpoch: -1).listener
        guard let endpoint = witness.endpoint(of: listener) else { return }
        let next = nextQuery
        nextQuery = .max
        peers.send(
            to: BrokerID(witness.id), at: PeerEndpoint(host: endpoint.host, port: endpoint.port),
            lane: .probe, request, timeoutMs: Self.queryMs
        ) { [unowned self] outcome in
            nextQuery = next
            if case .success(let response) = outcome.decoded(Request.Response.self) {
                then(response)
            }
        }
    }

    private func setAwaitedOffset(_ offset: Int64?, _ event: NetworkEvent) {
        awaitedOffset = offset
        context.report(.network(event))
        context.invalidateView()
    }
}

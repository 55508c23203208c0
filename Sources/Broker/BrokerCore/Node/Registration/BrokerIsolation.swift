import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaConnection
import KafkaProtocol
import KafkaReplication
import KafkaWire

/// Detects that this broker has been fenced although its own metadata does not show it. Its clients
/// would otherwise never learn of the new leaders (ADR 11).
///
/// A broker whose session has lapsed queries the other brokers in turn. It is isolated if one has
/// later metadata that omits it. So the loss of all controllers isolates no broker.
///
/// A leader that reaches no node at all cannot know whether it has been replaced. If writes wait
/// for its followers, it rejects clients for short periods. Those that reach another broker move
/// there, and the others continue afterwards.
final class BrokerIsolation {
    /// The interval between queries, and their timeout.
    private static let queryMs: Int64 = 1000
    /// A query that outlasts its timeout shows that this process is short of CPU. The next one
    /// waits for this multiple of the excess, up to the maximum (ADR 97).
    private static let slowdownFactor: Int64 = 8
    private static let maxSlowdownMs: Int64 = 10_000
    /// The unanswered queries after which a broker is cut off.
    private static let cutOffQueries = 2
    /// How long a broker that is cut off rejects clients, and the longest pause before it does so
    /// again.
    private static let redirectMs: Int64 = 5000
    private static let maxRedirectPauseMs: Int64 = 60_000

    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let peers: NodePeers
    private let heartbeats: BrokerHeartbeats
    /// The earliest time of the next query, in monotonic ms; `.max` while one is in flight.
    private var nextQuery = Int64.min
    private var lastWitness: Int32
    /// The metadata offset at which the isolation ends; `nil` unless the broker is isolated.
    private var awaitedOffset: Int64?
    private let table: PartitionTable
    /// The consecutive queries that have met neither a response nor a closed port.
    private var silentQueries = 0
    /// Until when clients are rejected because the broker is cut off, in monotonic ms.
    private var redirectEnd: Int64?
    private var nextRedirect = Int64.min
    private var redirectPauseMs = redirectMs

    init(
        _ context: NodeContext, metadata: CommittedMetadata, peers: NodePeers,
        heartbeats: BrokerHeartbeats, table: PartitionTable
    ) {
        self.table = table
        self.context = context
        self.metadata = metadata
        self.peers = peers
        self.heartbeats = heartbeats
        lastWitness = context.nodeID
    }

    /// Whether the broker must send its clients to other brokers.
    var isIsolated: Bool { awaitedOffset != nil || redirectEnd != nil }

    /// When the next query is due, in monotonic ms.
    var nextAction: Int64 {
        redirectEnd ?? (isIsolated ? .max : max(nextQuery, heartbeats.sessionEndMs))
    }

    /// Ends the isolation, or sends a query. Returns `false` if neither is due.
    func step(now: Int64) -> Bool {
        if now < heartbeats.sessionEndMs {
            silentQueries = 0
            nextRedirect = .min
            redirectPauseMs = Self.redirectMs
        }
        if let end = redirectEnd {
            guard now >= end || now < heartbeats.sessionEndMs else { return false }
            redirectEnd = nil
            silentQueries = 0
            context.invalidateView()
            return true
        }
        if let offset = awaitedOffset {
            guard metadata.lastOffset.rawValue >= offset || now < heartbeats.sessionEndMs else {
                return false
            }
            setAwaitedOffset(nil, .isolationEnded)
            return true
        }
        guard now >= nextAction, mayBeFencedUnknowingly else { return false }
        if redirectIfCutOff(now: now) { return true }
        nextQuery = now + Self.queryMs
        let brokers = metadata.image.brokers.values
        let node = context.nodeID
        guard
            let witness = brokers.first(where: { $0.id > lastWitness && $0.id != node })
                ?? brokers.first(where: { $0.id != node })
        else { return false }
        lastWitness = witness.id
        // The epoch of the features is the offset of the witness's metadata.
        query(witness, ApiVersionsRequest.ofMartlet) { [unowned self] in
            confirmFencing(with: witness, at: $0.finalizedFeaturesEpoch)
        }
        return true
    }

    /// Starts rejecting clients if the broker is cut off and that is due. Returns whether it did.
    private func redirectIfCutOff(now: Int64) -> Bool {
        guard silentQueries >= Self.cutOffQueries, now >= nextRedirect else { return false }
        let lastFetch = context.environment.withdrawals.contacts.latest(
            of: Array(metadata.image.brokers.keys))
        guard lastFetch < now - Self.redirectMs,
            table.cells.contains(where: { $0.locked(\.awaitsFollowers) })
        else { return false }
        redirectPauseMs = min(2 * redirectPauseMs, Self.maxRedirectPauseMs)
        redirectEnd = now + Self.redirectMs
        nextRedirect = now + Self.redirectMs + redirectPauseMs
        context.report(.network(.cutOff(ms: Self.redirectMs)))
        context.invalidateView()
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
            let excessMs = max(0, context.clock().monotonicMs - next)
            nextQuery = next + min(excessMs * Self.slowdownFactor, Self.maxSlowdownMs)
            switch outcome {
            // A closed port shows that the witness is down, and the network is not (ADR 11).
            case .answered, .failed(.refused): silentQueries = 0
            case .failed: silentQueries += 1
            }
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

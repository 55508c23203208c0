import BrokerMetrics
import ClusterPeers
import DequeModule
import KafkaProtocol
import KafkaReplication
import KafkaWire
import MetadataQuorum

/// Connects this node's member of the metadata quorum to the other members, and passes on its
/// commits and leadership changes in order.
final class QuorumDriver {
    /// The result of processing one effect of the quorum.
    enum Step {
        /// The effect was a message or a report, which has been sent.
        case sent
        case committed([MetadataBatch])
        /// A snapshot replaces the metadata below `end`.
        case installed(SnapshotContents, end: Offset)
        case leadership(BrokerID?, LeaderEpoch)
        /// The local log and the quorum's have different histories.
        case historyConflict(String)
        case logFailed(String)
    }

    private let context: NodeContext
    private let quorum: QuorumReplica
    private let peers: NodePeers
    /// The quorum's effects that have not been processed yet.
    private var pending = Deque<QuorumEffect>()
    /// Requests from other nodes that are waiting for the quorum's response.
    private var tickets: [QuorumTicket: WaitTicket] = [:]
    private var lastTicket: UInt64 = 0
    /// The voters as last logged.
    private var voters: VoterSet
    /// When a rejection by each endpoint was last logged, in monotonic ms.
    private var rejectionsLoggedMs: [QuorumEndpoint: Int64] = [:]
    private(set) var voterDelays = VoterDelays()

    init(_ context: NodeContext, quorum: QuorumReplica, peers: NodePeers) {
        self.context = context
        self.quorum = quorum
        self.peers = peers
        voters = quorum.voters
    }

    /// Hands a request of another node to this member of the quorum.
    ///
    /// - Parameter receivedMs: when an event loop received it, in monotonic ms.
    func receive(
        _ message: QuorumMessage, version: Int16, for ticket: WaitTicket, receivedMs: Int64
    ) {
        lastTicket += 1
        let number = QuorumTicket(lastTicket)
        tickets[number] = ticket
        if case .fetch(let request) = message {
            voterDelays.fetched(request, number, among: quorum.voters, receivedMs: receivedMs)
        }
        quorum.receive(message, version: version, ticket: number, now: context.clock())
    }

    /// Processes the quorum's next effect. Returns `nil` if there is none.
    func step() -> Step? {
        for effect in quorum.takeEffects() { pending.append(effect) }
        guard let effect = pending.popFirst() else { return nil }
        if voters != quorum.voters {
            let old = exchange(&voters, with: quorum.voters).names
            let new = voters.names
            if old != new { context.report(.quorum(.votersChanged(from: old, to: new))) }
        }
        switch effect {
        case .committed(let batches): return .committed(batches)
        case .installed(let id, let contents): return .installed(contents, end: id.endOffset)
        case .leadership(let leader, let epoch, _): return .leadership(leader, epoch)
        case .failed(let reason):
            return quorum.hasHistoryConflict ? .historyConflict(reason) : .logFailed(reason)
        case .send(let request): send(request.message, of: request)
        case .answer(let ticket, let message):
            voterDelays.responded(to: ticket) { context.clock().monotonicMs }
            if let waiting = tickets.removeValue(forKey: ticket) {
                context.complete(waiting, message)
            }
        case .report(let report):
            switch report {
            case .rejected(let endpoint, let reason):
                guard admitsRejection(by: endpoint, reason) else { return .sent }
            case .abstains, .damaged, .repaired, .superseded, .cannotReadSnapshot: break
            // The other events of a single-voter quorum are not worth reporting.
            default: guard quorum.voters.count > 1 else { return .sent }
            }
            context.report(NodeEvent(report))
        }
        return .sent
    }

    /// Records a rejection, and returns whether to log it.
    private func admitsRejection(by endpoint: QuorumEndpoint, _ reason: String) -> Bool {
        peers.controllerFailure = "\(endpoint): \(reason)"
        let now = context.clock().monotonicMs
        if let last = rejectionsLoggedMs[endpoint], now - last < FailureThrottle.intervalMs {
            return false
        }
        rejectionsLoggedMs[endpoint] = now
        return true
    }

    private func send<Message: KafkaRequest>(_ message: Message, of request: QuorumRequest) {
        peers.send(
            to: request.node,
            at: PeerEndpoint(
                host: request.endpoint.host, port: request.endpoint.port, isController: true),
            lane: request.lane == .fetch ? .quorumFetch : .control, message,
            versions: request.versions, timeoutMs: request.timeoutMs
        ) { [unowned self] outcome in
            quorum.answered(request.id, QuorumOutcome(outcome), now: context.clock())
        }
    }
}

extension QuorumOutcome {
    fileprivate init(_ outcome: PeerOutcome) {
        switch outcome {
        case .answered(let version, let body): self = .answered(version: version, body: body)
        case .failed(.unsupportedVersion): self = .unsupportedVersion
        case .failed(.refused(let reason)), .failed(.unreachable(let reason)),
            .failed(.closed(let reason)):
            self = .disconnected(reason)
        case .failed(let failure): self = .failed(failure.description)
        }
    }
}

extension NodeEvent {
    fileprivate init(_ report: QuorumReport) {
        self =
            switch report {
            case .requestsVotes(let epoch): .quorum(.electionStarted(epoch))
            case .leads(let epoch, let start): .quorum(.leads(epoch, from: start))
            case .lostLeadership(let epoch): .quorum(.lostLeadership(epoch))
            case .lostMajority(let silentMs): .quorum(.majorityLost(silentMs: silentMs))
            case .truncatesLog(let offset): .quorum(.logTruncated(at: offset))
            case .fetchesSnapshot(let name): .quorum(.snapshotFetched(name))
            case .cannotReadSnapshot(let reason): .quorum(.snapshotNotRead(reason: reason))
            case .abstains(let reason): .quorum(.abstains(reason: reason))
            case .damaged(let path, let reason): .quorum(.files(.damaged(path, reason: reason)))
            case .repaired(let end, let kept): .quorum(.files(.repaired(end: end, kept: kept)))
            case .superseded(let kept): .quorum(.files(.superseded(kept: kept)))
            case .refuses(let reason): .quorum(.messageRejected(reason: reason))
            case .rejected(let endpoint, let reason):
                .quorum(.messageRejected(reason: "\(endpoint) rejects this node with \(reason)"))
            }
    }
}

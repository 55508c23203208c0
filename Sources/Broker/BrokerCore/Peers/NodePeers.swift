import ClusterPeers
import KafkaProtocol
import KafkaWire

/// The controller thread's requests to other nodes.
final class NodePeers {
    private let context: NodeContext
    private var calls = PeerCalls<(PeerOutcome) -> Void>()
    /// Why the last connection to a controller failed; `nil` if one has responded since.
    var controllerFailure: String?

    init(_ context: NodeContext) {
        self.context = context
    }

    /// Sends a request to another node; `then` gets its outcome, on the controller's thread.
    func send<Request: KafkaRequest>(
        to node: BrokerID, at endpoint: PeerEndpoint, lane: PeerLane = .control,
        _ message: Request, versions: ClosedRange<Int16>? = nil, timeoutMs: Int64,
        then: @escaping (PeerOutcome) -> Void
    ) {
        let id = calls.add { [unowned self] outcome in
            if endpoint.isController { noteController(outcome, at: endpoint) }
            then(outcome)
        }
        context.send(
            PeerRequest(
                id: id, to: endpoint, node: node, lane: lane, message: message,
                versions: versions, timeoutMs: timeoutMs))
    }

    private func noteController(_ outcome: PeerOutcome, at endpoint: PeerEndpoint) {
        switch outcome {
        case .answered: controllerFailure = nil
        case .failed(.refused(let text)), .failed(.unreachable(let text)),
            .failed(.closed(let text)):
            controllerFailure = text
        case .failed(let failure):
            controllerFailure = controllerFailure ?? "\(endpoint): \(failure)"
        }
    }

    /// Passes the outcome of a request to its callback.
    func complete(_ id: UInt64, _ outcome: PeerOutcome) { calls.take(id)?(outcome) }
}

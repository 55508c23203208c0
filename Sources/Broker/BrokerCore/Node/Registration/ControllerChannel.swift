import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaWire
import MetadataQuorum

/// Where the active controller is.
public enum ControllerLocation: Equatable, Sendable {
    /// In this process.
    case here
    case at(BrokerID, PeerEndpoint)
    /// There is none, or it is not known yet.
    case unknown
}

/// Sends this process's requests to the active controller. If that is in this process, only the
/// network is bypassed (ADR 8).
final class ControllerChannel {
    private let context: NodeContext
    private let metadata: CommittedMetadata
    private let quorum: QuorumReplica
    private let role: ControllerRole
    private let peers: NodePeers
    /// By API, why the last request got no response, and why the last response was an error. A
    /// retry that fails in the same way is not reported again.
    private var lastFailures: [APIKey: PeerFailure] = [:]
    private var lastRejections: [APIKey: Int16] = [:]

    init(
        _ context: NodeContext, metadata: CommittedMetadata, quorum: QuorumReplica,
        role: ControllerRole, peers: NodePeers
    ) {
        self.context = context
        self.metadata = metadata
        self.quorum = quorum
        self.role = role
        self.peers = peers
    }

    /// The active controller as far as this node knows.
    var location: ControllerLocation {
        if role.active != nil { return .here }
        guard let leader = quorum.leaderAndEpoch.leader, leader != context.options.nodeID,
            let endpoint = quorum.endpoint(of: leader)
        else { return .unknown }
        return .at(
            leader, PeerEndpoint(host: endpoint.host, port: endpoint.port, isController: true))
    }

    /// Whether the active controller's location is known.
    var knowsController: Bool { location != .unknown }

    /// A sentence with the last failure of a connection to a controller; empty if there is none.
    var lastFailureText: String { peers.controllerFailure.map { ". Last failure: \($0)" } ?? "" }

    /// Sends a request to the local or remote active controller. `then` receives the response or an
    /// error, never before this call returns.
    func send<Request: ControllerRequest>(
        _ request: Request, lane: PeerLane = .control,
        then: @escaping (Result<Request.Response, KafkaError>) -> Void
    ) {
        switch location {
        case .unknown: role.enqueueLocalResponse { then(.failure(.notController)) }
        case .here:
            let decision = DecisionContext(
                now: context.clock().wallMs, requestVersion: Request.validVersions.upperBound)
            role.serve(
                request, decision,
                for: .own { message in
                    guard let response = message as? Request.Response else {
                        preconditionFailure(
                            "received a response of a different API for a \(Request.apiKey.name) "
                                + "request")
                    }
                    then(.success(response))
                })
        case .at(let node, let endpoint):
            peers.send(
                to: node, at: endpoint, lane: lane, request,
                timeoutMs: metadata.controller.settings.brokerSessionTimeoutMs / 2
            ) { [unowned self] outcome in then(decode(outcome)) }
        }
    }

    private func decode<Response: KafkaResponse>(_ outcome: PeerOutcome) -> Result<
        Response, KafkaError
    > {
        let previous = lastFailures.removeValue(forKey: Response.apiKey)
        return outcome.decoded(Response.self).mapError { failure in
            lastFailures[Response.apiKey] = failure
            if failure != previous { report(Response.apiKey, failure.description) }
            return failure == .timedOut ? .requestTimedOut : .networkException
        }
    }

    /// Sends a request whose caller treats all errors alike. `then` receives `nil` after an error,
    /// whose cause is reported here.
    func send<Request: ControllerRequest>(
        _ request: Request, checking errorCode: @escaping (Request.Response) -> Int16,
        then: @escaping (Request.Response?) -> Void
    ) {
        send(request) { [unowned self] result in
            guard case .success(let response) = result else { return then(nil) }
            let code = errorCode(response)
            let previous = lastRejections.updateValue(code, forKey: Request.apiKey)
            guard code != KafkaError.none.rawValue else { return then(response) }
            if code != previous { report(Request.apiKey, KafkaError(code: code).name) }
            then(nil)
        }
    }

    private func report(_ api: APIKey, _ reason: String) {
        context.report(.controller(.requestFailed(api: api.name, reason: reason)))
    }
}

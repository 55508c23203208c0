import ClusterController
import KafkaProtocol
import KafkaWire
import MetadataQuorum
import Replication

/// Requests between this node and the other nodes of the quorum.
extension NodeController {
    // MARK: Active controller

    /// Passes a request to the active controller, or rejects it if this node is not the active
    /// controller.
    func serve(_ request: any ControllerRequest, _ context: DecisionContext, for sink: ResponseSink)
    {
        guard let active, failure == nil else {
            let error: KafkaError = failure == nil ? .notController : .kafkaStorageError
            return reject(sink, error, request.errorResponse(error))
        }
        active.respond(request, context, for: sink)
    }

    /// Delivers an error response. For a forwarded request, NOT_CONTROLLER is returned in the
    /// Envelope response instead of to the client.
    func reject(_ sink: ResponseSink, _ error: KafkaError, _ message: any KafkaMessage) {
        if case .forwarded(let ticket) = sink, error == .notController {
            // The forwarding broker will find the controller and retry.
            complete(ticket, EnvelopeResponse(errorCode: error.rawValue))
        } else {
            deliver(message, to: sink)
        }
    }

    /// Sends a request to the local or remote active controller. `then` receives the response or an
    /// error, always in a later step of `settle`.
    func sendRequest<Request: ControllerRequest>(
        _ request: Request, lane: PeerLane = .control,
        then: @escaping (Result<Request.Response, KafkaError>) -> Void
    ) {
        switch controllerLocation {
        case .unknown: localResponses.append { then(.failure(.notController)) }
        case .here:
            let context = DecisionContext(
                now: clock().wallMs, requestVersion: Request.validVersions.upperBound)
            serve(
                request, context,
                for: .own { message in
                    guard let response = message as? Request.Response else {
                        preconditionFailure(
                            "received a response of a different API for a \(Request.apiKey.name) "
                                + "request")
                    }
                    then(.success(response))
                })
        case .at(let node, let endpoint):
            sendRequest(
                node, at: endpoint, lane: lane, request,
                timeoutMs: controller.settings.brokerSessionTimeoutMs / 2
            ) { outcome in
                then(
                    outcome.decoded(Request.Response.self).mapError { failure in
                        failure == .timedOut ? .requestTimedOut : .networkException
                    })
            }
        }
    }

    // MARK: Quorum

    /// Hands a request of another node to this member of the quorum.
    func receive(_ message: QuorumMessage, version: Int16, for ticket: WaitTicket) {
        nextQuorumTicket += 1
        let number = QuorumTicket(nextQuorumTicket)
        quorumTickets[number] = ticket
        quorum.receive(message, version: version, ticket: number, now: quorumTime)
    }

    func send(_ request: QuorumRequest) { send(request.message, of: request) }

    private func send<Message: KafkaRequest>(_ message: Message, of request: QuorumRequest) {
        sendRequest(
            request.node,
            at: PeerEndpoint(
                host: request.endpoint.host, port: request.endpoint.port, isController: true),
            lane: request.lane == .fetch ? .quorumFetch : .control, message,
            versions: request.versions, timeoutMs: request.timeoutMs
        ) { [unowned self] outcome in
            quorum.answered(request.id, QuorumOutcome(outcome), now: quorumTime)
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

import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire
import MetadataQuorum

extension BrokerLoop {
    /// Routes a request to the active controller, on this node or another.
    func toController<Request: ControllerRequest>(_ request: Request, _ context: RequestContext) {
        toController(
            request, context,
            here: { [view, self] context in
                .decide(
                    request,
                    DecisionContext(
                        now: context.now.wallMs, principal: context.requester.principal,
                        clientID: context.clientID, requestVersion: context.apiVersion,
                        allows: view.access(of: context), mutations: mutationQuota(context)),
                    isForwarded: context.envelope != nil)
            }, errorResponse: { request.errorResponse($0) })
    }

    /// Routes DescribeQuorum, AddRaftVoter and RemoveRaftVoter to the leader of the metadata
    /// quorum. Other quorum requests, such as Vote, are handled by this node's own Raft replica.
    func toQuorum(_ message: QuorumMessage, _ context: RequestContext) {
        let here = { (context: RequestContext) in
            ControllerWork.quorum(
                message, version: context.apiVersion, receivedMs: context.now.monotonicMs)
        }
        switch message {
        case .describeQuorum(let request):
            toController(request, context, here: here) { request.errorResponse($0) }
        case .addRaftVoter(let request):
            toController(request, context, here: here) { request.errorResponse($0) }
        case .removeRaftVoter(let request):
            toController(request, context, here: here) { request.errorResponse($0) }
        case .fetch(let request):
            let sender =
                context.apiVersion >= 15 ? request.replicaState.replicaID : request.replicaID
            onController(context, here(context), isUrgent: view.image.controllers[sender] != nil)
        case .fetchSnapshot(let request):
            let isController = view.image.controllers[request.replicaID] != nil
            onController(context, here(context), isUrgent: isController)
        case .vote, .beginQuorumEpoch, .endQuorumEpoch, .updateRaftVoter:
            onController(context, here(context), isUrgent: true)
        }
    }

    /// Returns whether a request for the active controller must be forwarded to another node.
    ///
    /// A request received on a controller listener is meant for this node; its sender locates the
    /// active controller itself.
    func forwards(_ context: RequestContext) -> Bool {
        context.serves == .broker && view.activeController != .here
    }

    /// Hands a request to the node's controller thread, which responds to it.
    func onController(_ context: RequestContext, _ work: ControllerWork) {
        onController(context, work, isUrgent: false)
    }

    private func onController(_ context: RequestContext, _ work: ControllerWork, isUrgent: Bool) {
        let ticket = suspend(context)
        emit(.controller(ControllerJob(ticket: ticket, work: work, isUrgent: isUrgent)))
    }

    /// Routes a request to the active controller. `here` builds the work item if that is this node.
    func toController(
        _ request: some KafkaRequest, _ context: RequestContext,
        here: @escaping (RequestContext) -> ControllerWork,
        errorResponse: @escaping (KafkaError) -> any KafkaMessage
    ) {
        guard forwards(context) else { return onController(context, here(context)) }
        let envelope: EnvelopeRequest
        do throws(WireError) {
            envelope = try EnvelopeRequest(forwarding: request, context)
        } catch {
            reportForwarding(context, "the request cannot be encoded: \(error)")
            return respond(errorResponse(.unknownServerError), to: context)
        }
        let ticket = suspend(context)
        let timeoutMs = view.requestTimeoutMs
        Forwarding(
            envelope, context, ticket, deadline: context.now.deadline(afterMs: timeoutMs),
            here: here, errorResponse: errorResponse
        ).resume(on: self, now: context.now)
    }

    /// Logs the cause of an UNKNOWN_SERVER_ERROR, which the response does not carry.
    fileprivate func reportForwarding(_ context: RequestContext, _ reason: String) {
        emit(.report(.controller(.requestFailed(api: context.apiKey.name, reason: reason))))
    }
}

/// A client request being forwarded to the active controller on another node (KIP-590), until the
/// response arrives or `request.timeout.ms` expires.
///
/// If there is no active controller, or the previous one has lost its leadership or its connection,
/// the request waits for the next active controller. If a controller hangs, the request is sent
/// again as soon as its successor is known.
///
/// After a broken connection it is unknown whether the request was executed, so a change may be
/// attempted twice, as with Apache Kafka or with a client that retries. No change is applied twice:
/// a forwarded request names the target state (a topic, a partition count, a value, a level), and
/// the second attempt finds that state already reached. The client may see this as an error such as
/// TOPIC_ALREADY_EXISTS. Failing instead would turn every controller failover into client errors,
/// and clients could only retry.
private final class Forwarding: Resumable {
    private let envelope: EnvelopeRequest
    private let context: RequestContext
    private let ticket: WaitTicket
    private let here: (RequestContext) -> ControllerWork
    private let errorResponse: (KafkaError) -> any KafkaMessage
    /// The time at which the client's request times out (monotonic ns).
    private let deadline: Int64

    /// The controller whose response to the latest attempt is awaited.
    private var target: BrokerID?
    private var attempts = 0
    private var check: WaitTicket?

    /// The backoff before a retry.
    private static let retryMs: Int64 = 50
    /// How often a request in flight checks whether its controller has been replaced.
    private static let checkMs: Int64 = 1000

    init(
        _ envelope: EnvelopeRequest, _ context: RequestContext, _ ticket: WaitTicket,
        deadline: Int64, here: @escaping (RequestContext) -> ControllerWork,
        errorResponse: @escaping (KafkaError) -> any KafkaMessage
    ) {
        self.envelope = envelope
        self.context = context
        self.ticket = ticket
        self.deadline = deadline
        self.here = here
        self.errorResponse = errorResponse
    }

    /// Sends the request to the current active controller.
    func resume(on loop: BrokerLoop, now: ClockReading) {
        // The client may have disconnected.
        guard loop.isSuspended(ticket) else { return }
        let leftMs = (deadline - now.monotonicNs) / 1_000_000
        guard leftMs > 0 else {
            return loop.completed(ticket, message: errorResponse(.requestTimedOut), now: now)
        }
        switch loop.view.activeController {
        case .at(let node, _) where node == target: checkLater(on: loop, now)
        case .unknown where target != nil: checkLater(on: loop, now)
        case .here:
            target = nil
            loop.delayed.remove(ticket)
            if let error = loop.clusterAuthorizationError(context) {
                return loop.respond(errorResponse(error), to: context)
            }
            loop.onController(context, here(context.at(now)))
        case .unknown: later(on: loop, now)
        case .at(let node, let endpoint):
            target = node
            attempts += 1
            checkLater(on: loop, now)
            loop.sendRequest(node, at: endpoint, envelope, timeoutMs: leftMs) {
                [self, attempt = attempts, unowned loop] outcome, now in
                guard attempt == attempts, target != nil else { return }
                target = nil
                if let check { loop.delayed.removeOperation(check) }
                handle(outcome, on: loop, now)
            }
        }
    }

    private func checkLater(on loop: BrokerLoop, _ now: ClockReading) {
        check = loop.delayed.resume(self, at: now.deadline(afterMs: Self.checkMs))
    }

    private func later(on loop: BrokerLoop, _ now: ClockReading) {
        sometimes(.controllerAwaited)
        loop.delayed.resume(self, at: now.deadline(afterMs: Self.retryMs))
    }

    private func handle(_ outcome: PeerOutcome, on loop: BrokerLoop, _ now: ClockReading) {
        guard loop.isSuspended(ticket) else { return }
        switch outcome.decoded(EnvelopeResponse.self) {
        case .failure(.refused), .failure(.unreachable), .failure(.closed): later(on: loop, now)
        case .failure(.timedOut):
            loop.completed(ticket, message: errorResponse(.requestTimedOut), now: now)
        case .failure(let failure): fail(failure.description, on: loop, now)
        case .success(let response) where response.errorCode == KafkaError.notController.rawValue:
            sometimes(.forwardedToFormer)
            later(on: loop, now)
        case .success(let response) where response.errorCode != KafkaError.none.rawValue:
            let error = KafkaError(code: response.errorCode)
            fail("its envelope was rejected with \(error.name)", on: loop, now)
        case .success(let response):
            guard let bytes = response.responseData, bytes.hasCorrelationID(context.correlationID)
            else { return fail("the envelope holds no matching response", on: loop, now) }
            loop.delayed.remove(ticket)
            loop.muteIfThrottled(by: bytes, context)
            loop.finish(context, with: OutgoingResponse(encoded: bytes))
        }
    }

    private func fail(_ reason: String, on loop: BrokerLoop, _ now: ClockReading) {
        loop.reportForwarding(context, reason)
        loop.completed(ticket, message: errorResponse(.unknownServerError), now: now)
    }
}

extension [UInt8] {
    /// Returns whether an encoded response starts with this correlation id.
    fileprivate func hasCorrelationID(_ id: Int32) -> Bool {
        count >= 4
            && prefix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) } == UInt32(bitPattern: id)
    }
}

extension EnvelopeRequest {
    /// Wraps the request as the client sent it, with its original version and header and the
    /// client's identity.
    init(
        forwarding request: some KafkaRequest, _ context: RequestContext
    ) throws(WireError) {
        var writer = WireWriter()
        try RequestHeader(
            requestAPIKey: context.apiKey.rawValue, requestAPIVersion: context.apiVersion,
            correlationID: context.correlationID, clientID: context.clientID
        ).encode(
            to: &writer, version: context.apiKey.requestHeaderVersion(for: context.apiVersion))
        try request.encode(to: &writer, version: context.apiVersion)
        let requester = context.requester
        let principal = DefaultPrincipalData(
            type: requester.principal.type, name: requester.principal.name,
            tokenAuthenticated: requester.usesToken)
        self.init(
            requestData: writer.toArray(),
            requestPrincipal: [0, 0] + (try principal.encoded(version: 0)),
            clientHostAddress: NetworkAddress(requester.host)?.bytes ?? [0, 0, 0, 0])
    }
}

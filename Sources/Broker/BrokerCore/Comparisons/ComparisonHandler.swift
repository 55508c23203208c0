import ClusterController
import ClusterPeers
import KafkaProtocol
import KafkaSecurity
import KafkaWire
import NodeStatus
import ReplicaComparison

/// Serves the DescribeConfigs requests with which another broker compares a partition (ADR 73).
/// They need CLUSTER_ACTION.
struct ComparisonHandler {
    unowned let loop: BrokerLoop

    /// Responds to a step of a comparison. Returns `false` for any other request.
    func handle(_ request: DescribeConfigsRequest, _ context: RequestContext) -> Bool {
        guard let board = loop.view.scrub?.comparisons, request.resources.count == 1,
            let resource = request.resources.first, let keys = resource.configurationKeys,
            resource.resourceType == ConfigResourceType.broker.rawValue,
            keys.first == ComparisonRequest.configKey
        else { return false }
        func response(_ error: KafkaError, _ reply: ComparisonReply? = nil) -> any KafkaMessage {
            var result = DescribeConfigsResponse.DescribeConfigsResult(
                errorCode: error.rawValue, errorMessage: error == .none ? nil : error.message,
                resourceType: resource.resourceType, resourceName: resource.resourceName)
            if let reply {
                result.configs = [.init(name: ComparisonRequest.configKey, value: reply.text)]
            }
            return DescribeConfigsResponse(results: [result])
        }
        let isAllowed = loop.view.allows(.clusterAction, context)
        // An address may have passed to another broker, whose log must not count twice.
        guard isAllowed, keys.count == 2, resource.resourceName == "\(loop.view.settings.nodeID)",
            let step = ComparisonRequest(keys[1])
        else {
            let error: KafkaError = isAllowed ? .invalidRequest : .clusterAuthorizationFailed
            loop.respond(response(error), to: context)
            return true
        }
        let held = loop.suspend(context)
        let waiter = loop.delayed.whenWoken { loop, now in
            let reply = board.takeReply(to: held)
            precondition(reply != nil, "a comparison's request must be woken by its reply")
            loop.completed(held, message: response(.none, reply), now: now)
        }
        loop.emit(.wake(board.post(.request(step, id: held, waiter: waiter))))
        return true
    }
}

extension ComparisonReply {
    /// Interprets a peer's response to a `ComparisonRequest`.
    init(_ outcome: PeerOutcome) {
        switch outcome.decoded(DescribeConfigsResponse.self).map(\.results.first) {
        case .failure(let failure): self = .failed(reason: "its request failed (\(failure))")
        case .success(let result?) where result.errorCode != KafkaError.none.rawValue:
            let error = KafkaError(rawValue: result.errorCode) ?? .unknownServerError
            self = .failed(reason: "it has rejected the request with \(error.name)")
        case .success(let result?) where result.configs.isEmpty:
            self = .failed(reason: ComparisonVerdict.Skipped.unsupported)
        case .success(let result):
            self =
                result?.configs.first?.value.flatMap { ComparisonReply($0) }
                ?? .failed(reason: "its response is malformed")
        }
    }
}

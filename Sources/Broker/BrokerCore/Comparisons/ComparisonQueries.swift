import ClusterPeers
import KafkaProtocol
import KafkaWire
import NodeStatus
import ReplicaComparison

extension StatusRequest {
    /// Passes on a step with which another broker compares a partition (ADR 73). The agent's reply
    /// is the response. Returns an error for an invalid step.
    func startComparisonStep() -> Result? {
        // An address may have passed to another broker, whose log must not count twice.
        guard let board = loop.view.scrub?.comparisons, arguments.count == 1,
            resource.resourceName == "\(loop.view.settings.nodeID)",
            let step = ComparisonRequest(arguments[0])
        else { return failure(.invalidRequest) }
        let held = loop.suspend(context)
        let waiter = loop.delayed.whenWoken { _, now in
            guard let reply = board.takeReply(to: held) else {
                preconditionFailure("a comparison's request must be woken by its reply")
            }
            complete(held, with: success([.init(name: key.rawValue, value: reply.text)]), now: now)
        }
        loop.emit(.wake(board.post(.request(step, id: held, waiter: waiter))))
        return nil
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

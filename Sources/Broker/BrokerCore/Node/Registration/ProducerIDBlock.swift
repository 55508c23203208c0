import DequeModule
import KafkaProtocol
import KafkaWire

/// The block of producer ids that the controller allocated to this broker, and the callers waiting
/// for an id (KIP-730).
struct ProducerIDBlock {
    var free: Range<Int64> = 0..<0
    var waiters = Deque<(Result<ProducerID, KafkaError>) -> Void>()
    /// Whether a request for a block is in flight.
    var isAsking = false

    mutating func take() -> ProducerID {
        defer { free = free.lowerBound + 1..<free.upperBound }
        return ProducerID(free.lowerBound)
    }
}

extension NodeController {
    /// Hands out ids to the waiters, and requests a new block when the current one is exhausted.
    func handOutProducerIDs() -> Bool {
        guard !producerIDs.waiters.isEmpty, !producerIDs.isAsking else { return false }
        if !producerIDs.free.isEmpty {
            let id = producerIDs.take()
            producerIDs.waiters.removeFirst()(.success(id))
            return true
        }
        guard brokerEpoch >= 0, knowsController else {
            failProducerIDRequests(.coordinatorNotAvailable)
            return true
        }
        producerIDs.isAsking = true
        sendRequest(
            AllocateProducerIDsRequest(brokerID: options.nodeID.rawValue, brokerEpoch: brokerEpoch)
        ) { [unowned self] result in
            producerIDs.isAsking = false
            if case .success(let response) = result, response.errorCode == 0 {
                let start = response.producerIDStart
                producerIDs.free = start..<start + Int64(max(0, response.producerIDLen))
            }
            // If no block was allocated, fail the waiting callers with a retriable error; the
            // controller may be available when their clients retry.
            if producerIDs.free.isEmpty { failProducerIDRequests(.coordinatorNotAvailable) }
        }
        return true
    }

    /// Fails all callers that are waiting for a producer id.
    func failProducerIDRequests(_ error: KafkaError) {
        while !producerIDs.waiters.isEmpty { producerIDs.waiters.removeFirst()(.failure(error)) }
    }
}

import ClusterController
import DequeModule
import KafkaProtocol
import KafkaWire

/// The block of producer ids that the controller allocated to this broker, and the callers waiting
/// for an id (KIP-730).
final class ProducerIDBlock {
    private let context: NodeContext
    private let channel: ControllerChannel
    private var free: Range<Int64> = 0..<0
    private var waiters = Deque<(Result<ProducerID, KafkaError>) -> Void>()
    /// The start of the range that the controller allocates from.
    private var floor: Int64 = 0
    /// Whether a request for a block is in flight.
    private var isInFlight = false

    init(_ context: NodeContext, channel: ControllerChannel) {
        self.context = context
        self.channel = channel
    }

    /// Queues a request for an unused id, which a later `step` completes.
    func allocate(then: @escaping (Result<ProducerID, KafkaError>) -> Void) { waiters.append(then) }

    /// Stops using a block from before a link moved the allocator, whose ids the link may copy.
    func allocatorMoved(to next: Int64) {
        floor = (next >> TakeoverGaps.producerIDShift) << TakeoverGaps.producerIDShift
    }

    /// Hands out ids to the waiters, and requests a new block when the current one is exhausted.
    /// Returns `false` if there is nothing to do.
    func step(brokerEpoch: Int64) -> Bool {
        guard !waiters.isEmpty, !isInFlight else { return false }
        if !free.isEmpty, free.lowerBound >= floor {
            let id = ProducerID(free.removeFirst())
            waiters.removeFirst()(.success(id))
            return true
        }
        guard brokerEpoch >= 0, channel.knowsController else {
            failWaiters(.coordinatorNotAvailable)
            return true
        }
        isInFlight = true
        let request = AllocateProducerIDsRequest(brokerID: context.nodeID, brokerEpoch: brokerEpoch)
        channel.send(request, checking: \.errorCode) { [unowned self] response in
            isInFlight = false
            free = 0..<0
            if let response {
                let start = response.producerIDStart
                free = start..<start + Int64(max(0, response.producerIDLen))
            }
            // If no block was allocated, fail the waiting callers with a retriable error; the
            // controller may be available when their clients retry.
            if free.isEmpty { failWaiters(.coordinatorNotAvailable) }
        }
        return true
    }

    /// Fails all callers that are waiting for a producer id.
    func failWaiters(_ error: KafkaError) {
        while !waiters.isEmpty { waiters.removeFirst()(.failure(error)) }
    }
}

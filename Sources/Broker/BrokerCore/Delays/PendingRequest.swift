import KafkaProtocol
import KafkaWire

/// A client request that waits for a partition, a timer, the controller or background work.
final class PendingRequest {
    enum Kind {
        case produce(ProduceExchange)
        case fetch(PendingFetch)
        /// The request waits for the controller, a coordinator or a background job, which delivers
        /// the response through `BrokerLoop.completed`.
        case external
        /// The request waits for several coordinator partitions. This entry receives one partial
        /// response through `BrokerLoop.completed`, and passes it to the closure.
        case part((any KafkaMessage, ClockReading) -> Void)
    }
    var context: RequestContext
    let kind: Kind

    init(context: RequestContext, kind: Kind) {
        self.context = context
        self.kind = kind
    }
}

/// An operation that waits on an event loop for a change in a partition or for a deadline.
protocol Resumable: AnyObject {
    /// Performs the work that is now possible or due, and waits again for the rest.
    func resume(on loop: BrokerLoop, now: ClockReading)
}

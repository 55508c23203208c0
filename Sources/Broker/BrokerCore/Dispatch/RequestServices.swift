import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaSecurity
import KafkaWire
import PartitionCells
import TieredStorage

/// The operations of an event loop that a request handler may use.
///
/// A handler is a stateless struct that is created for each request. It holds its loop as
/// `unowned let loop: any RequestServices`, so that a callback can capture the handler without
/// keeping the loop alive. Only the handlers that maintain a part of the loop (connections, fetch
/// sessions, telemetry) or are on the hot path hold the `BrokerLoop` itself.
protocol RequestServices: AnyObject {
    /// The current cluster metadata, settings and local partitions.
    var view: BrokerView { get }

    // MARK: Authorization

    /// Returns whether the requester may perform an operation on a resource.
    ///
    /// - Parameter auditsDenial: whether a denial rejects the request and is therefore audited.
    func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String,
        _ context: RequestContext, auditsDenial: Bool
    ) -> Bool

    /// Looks up a topic that a request names and authorizes `operation` on it.
    func topic(
        named name: String, for operation: ACLOperation, _ context: RequestContext
    ) -> FoundTopic

    // MARK: Responses

    /// Encodes `message` and sends it after the responses to all earlier requests.
    func respond(_ message: some KafkaMessage, to context: RequestContext)

    /// Returns whether the request's connection is still open.
    func isConnected(_ context: RequestContext) -> Bool

    /// Holds a request until `completed` is called with the returned ticket.
    func suspend(_ context: RequestContext) -> WaitTicket

    /// Returns whether a suspended request still needs a response.
    func isSuspended(_ ticket: WaitTicket) -> Bool

    /// Responds to a suspended request, unless its client has disconnected.
    func completed(_ ticket: WaitTicket, message: any KafkaMessage, now: ClockReading)

    // MARK: Waiting

    /// Runs `body` after a delay of `milliseconds`.
    func after(
        _ milliseconds: Int64, now: ClockReading, _ body: @escaping (Self, ClockReading) -> Void
    )

    /// Runs `body` once the records that were acknowledged to producers in these partitions are
    /// synced to disk, and so readable as far as followers have replicated them. Runs it
    /// immediately if they already are, and after `maxWaitMs` at the latest.
    func whenReadable(
        _ cells: [PartitionCell], _ urgency: FlushUrgency, maxWaitMs: Int64, now: ClockReading,
        _ body: @escaping (Self) -> Void
    )

    /// Calls `slice` at once, and then once in each turn of the loop, until it returns `true`. Each
    /// call has a new budget, and the loop serves its connections in between.
    func inSlices(now: ClockReading, _ slice: @escaping (inout WorkBudget, ClockReading) -> Bool)

    /// Runs `work` on the I/O threads and responds with its result.
    func inBackground(
        _ context: RequestContext, _ work: @escaping BackgroundJob.Work<any KafkaMessage>)

    /// Runs `work` on the I/O threads and passes its result to `then`, on this loop.
    func inBackground<Value: Sendable>(
        _ work: @escaping BackgroundJob.Work<Value>, then: @escaping (Value, ClockReading) -> Void
    )

    /// Runs `work` on the tiering thread and passes its result to `then`, on this loop, or else
    /// `nil` at `deadline` (monotonic, ns). The node must have a remote store.
    func onTiering<Value: Sendable>(
        until deadline: Int64?, _ work: @escaping NodeTiering.Call<Value>,
        then: @escaping (Value?, ClockReading) -> Void
    )

    // MARK: Controller

    /// Routes a request to the active controller, on this node or another.
    func toController(_ request: some ControllerRequest, _ context: RequestContext)

    /// Hands a request to this node's controller thread, which responds to it.
    func onController(_ context: RequestContext, _ work: ControllerWork)
}

extension RequestServices {
    /// Returns whether the requester may perform an operation on a resource, and audits a denial.
    func allows(
        _ operation: ACLOperation, _ resource: ACLResource, _ name: String,
        _ context: RequestContext
    ) -> Bool {
        allows(operation, resource, name, context, auditsDenial: true)
    }
}

extension BrokerLoop: RequestServices {
    func isConnected(_ context: RequestContext) -> Bool { connections[context.connection] != nil }

    func suspend(_ context: RequestContext) -> WaitTicket { delayed.add(context, kind: .external) }

    func isSuspended(_ ticket: WaitTicket) -> Bool { delayed[ticket] != nil }

    func after(
        _ milliseconds: Int64, now: ClockReading,
        _ body: @escaping (BrokerLoop, ClockReading) -> Void
    ) {
        delayed.after(milliseconds, now: now, body)
    }

    func whenReadable(
        _ cells: [PartitionCell], _ urgency: FlushUrgency, maxWaitMs: Int64, now: ClockReading,
        _ body: @escaping (BrokerLoop) -> Void
    ) {
        ReadableWait.start(cells, urgency, until: now.deadline(afterMs: maxWaitMs), on: self, body)
    }

    func inBackground<Value: Sendable>(
        _ work: @escaping BackgroundJob.Work<Value>, then: @escaping (Value, ClockReading) -> Void
    ) {
        emit(.background(BackgroundJob(for: delayed.callback(then), work)))
    }
}

import ClusterController
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import MetadataQuorum

/// A request that can be rejected as a whole.
protocol RejectableRequest: KafkaRequest where Response: RejectableResponse {
    /// A response with one default entry for each requested item, in which errors can then be set.
    var emptyResponse: Response { get }
}

/// A request that only the active controller handles. The sender may be a client (through this node
/// or another), another node, or the broker in this process.
protocol ControllerRequest: RejectableRequest {
    /// Handles the request and returns the response to send once all records that the active
    /// controller has appended so far are committed.
    func response(by active: ActiveController, _ context: DecisionContext) -> Response
    /// Returns the steps that replace `response` for a large request, or `nil` if it needs none.
    func steps(for controller: Controller, _ context: DecisionContext) -> RequestSteps?
}

/// Does a bounded part of a request's work with each call. The last call returns the response.
typealias RequestSteps = (ActiveController) -> (any KafkaMessage)?

extension ControllerRequest {
    func steps(for controller: Controller, _ context: DecisionContext) -> RequestSteps? { nil }

    /// Whether this is a node's own request, which never waits for the steps of a large one.
    var keepsClusterAvailable: Bool {
        switch Self.apiKey {
        case .brokerHeartbeat, .brokerRegistration, .controllerRegistration, .alterPartition,
            .assignReplicasToDirs, .allocateProducerIDs:
            true
        default: false
        }
    }
}

extension ControllerRequest where Self: DivisibleRequest {
    func steps(for controller: Controller, _ context: DecisionContext) -> RequestSteps? {
        guard var rest = slices(for: controller)?[...] else { return nil }
        var merged = Response()
        return { active in
            if let next = rest.popFirst() {
                Self.merge(next.response(by: active, context), into: &merged)
            }
            return rest.isEmpty ? merged : nil
        }
    }
}

extension RejectableRequest {
    var emptyResponse: Response { Response() }

    /// Returns a response that rejects the whole request.
    func errorResponse(_ error: KafkaError) -> Response {
        var response = emptyResponse
        response.fail(error)
        return response
    }
}

/// A response that can report that the whole request failed.
protocol RejectableResponse: KafkaResponse {
    /// Marks every successful result in the response as failed.
    mutating func fail(_ error: KafkaError)
}

/// A response with one error code for the whole request.
protocol TopLevelErrorResponse: RejectableResponse {
    var errorCode: Int16 { get set }
}

extension TopLevelErrorResponse {
    mutating func fail(_ error: KafkaError) {
        if errorCode == KafkaError.none.rawValue { errorCode = error.rawValue }
    }
}

/// A response with one error code and its message for the whole request.
protocol ExplainedErrorResponse: RejectableResponse, ResponseItem {}

extension ExplainedErrorResponse {
    mutating func fail(_ error: KafkaError) { setError(error) }
}

/// The result for one of several items in a request.
protocol ResponseItem {
    var errorCode: Int16 { get set }
    var errorMessage: String? { get set }
}

extension ResponseItem {
    /// Sets `error` unless there is one already, with `message` or the default message.
    mutating func setError(_ error: KafkaError, message: String? = nil) {
        guard errorCode == KafkaError.none.rawValue else { return }
        errorCode = error.rawValue
        errorMessage = message ?? error.message
    }
}

extension MutableCollection where Element: ResponseItem {
    /// Sets `error` on every result that has none yet, with `message` or the default message.
    mutating func fail(_ error: KafkaError, message: String? = nil) {
        for index in indices { self[index].setError(error, message: message) }
    }
}

/// The recipient of a response from the active controller.
enum ResponseSink {
    /// A request that an event loop received directly from a client or another node.
    case request(WaitTicket)
    /// A request of an event loop that arrived in an Envelope.
    case forwarded(WaitTicket)
    /// A callback for a request that this node sent to its own active controller.
    case own((any KafkaMessage) -> Void)
}

/// Work that an event loop submits to the node's controller thread, and the request that waits for
/// it.
public struct ControllerJob: Sendable {
    public let ticket: WaitTicket
    let work: ControllerWork
    /// Whether the job may run before older ones. The requests of other controllers are urgent,
    /// because delaying them causes an election.
    public internal(set) var isUrgent = false
}

enum ControllerWork: Sendable {
    /// A request for the active controller. It is rejected if this node is not the active
    /// controller.
    case decide(any ControllerRequest, DecisionContext, isForwarded: Bool)
    /// Withdraws replicas of this broker, on whichever node is the active controller.
    case withdraw(
        AssignReplicasToDirsRequest, @Sendable (AssignReplicasToDirsResponse) -> WaitResult)
    /// Allocates an unused producer id from this broker's block.
    case producerID(@Sendable (Result<ProducerID, KafkaError>) -> WaitResult)
    /// Auto-creates the topics that a request needs, on whichever node is the active controller.
    /// The response is built from the result and from this node's metadata at that time.
    case createTopics(
        CreateTopicsRequest, @Sendable (CreateTopicsResponse, Controller) -> WaitResult)
    /// Sends a link's or the balancer's steps to the controller. An unknown response is `nil`.
    case steps(
        IncrementalAlterConfigsRequest, @Sendable (IncrementalAlterConfigsResponse?) -> WaitResult)
    /// A request from another node to this member of the metadata quorum, and when it arrived
    /// (monotonic ms).
    case quorum(QuorumMessage, version: Int16, receivedMs: Int64)
}

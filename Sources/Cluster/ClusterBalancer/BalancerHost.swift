import ClusterController
import KafkaProtocol
import NodeStatus

/// The services of a broker that its `BalancerAgent` uses. All callbacks run on the agent's thread,
/// exactly once, and never before the call returns.
package protocol BalancerHost: AnyObject {
    /// The committed metadata, with the broker's settings.
    var controller: Controller { get }
    /// The monotonic time of the current callback, in ms.
    var nowMs: Int64 { get }

    /// Runs `body` after a delay.
    func after(ms: Int64, _ body: @escaping () -> Void)

    /// Runs `work` on a thread that may block or compute for seconds.
    func inBackground<Value: Sendable>(
        _ work: @escaping @Sendable () -> Value, then: @escaping (Value) -> Void
    )

    /// Requests the values of `BrokerLoad.entries` from a broker, which may be this one. `then`
    /// receives none if the request fails.
    func load(of broker: Int32, _ scope: BrokerLoad.Scope, then: @escaping ([String]) -> Void)

    /// Sends a request to the active controller. `then` receives `nil` if the outcome is unknown.
    func submit(
        _ request: IncrementalAlterConfigsRequest,
        then: @escaping (IncrementalAlterConfigsResponse?) -> Void
    )

    /// Replaces the status that the broker reports; `nil` if it does not run the balancer.
    func publish(_ status: BalancerStatus?)

    /// Writes to the node's log, as a warning if `isProblem`.
    func log(_ text: String, isProblem: Bool)
}

import BrokerMetrics
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
public import KafkaSecurity
import KafkaWire
import LogStorage
import PartitionCells
import TieredStorage

/// An action that an event loop's core requests from its shell.
///
/// Large cases are indirect, so that the cases used by every request are cheap to move.
public enum LoopEffect {
    /// Send a response on a connection. Responses must be sent in the order of their effects.
    case send(ConnectionID, OutgoingResponse)
    /// Close the connection and log why. A routine closure is not a warning.
    case close(ConnectionID, reason: String, isRoutine: Bool)
    /// Sync this partition's log. All requests made before the sync share it.
    case flush(PartitionCell, FlushUrgency = .required)
    /// Wake delayed requests, of this loop or of others.
    case wake([WaitTicket])
    /// Submit a job to the node's controller thread; the result is delivered through `completed`.
    indirect case controller(ControllerJob)
    /// Run slow work on a partition or directory; the result is delivered through `completed`.
    indirect case background(BackgroundJob)
    /// Read these file ranges into the page cache on an I/O thread, then resume the waiting fetch
    /// by passing its ticket to `warmed`.
    case warm([FileSlice], WaitTicket)
    /// Submit a job to the node's `NodeTiering`.
    indirect case tiering(TieringJob)
    /// Send a request to another node; the outcome is delivered through `peerResponded`.
    indirect case peer(PeerRequest)
    /// Propose ISR changes to the controller.
    case isr([IsrProposal])
    /// A broker's heartbeat connection was lost.
    case brokerDisconnected(Int32, epoch: Int64)
    /// Complete a delayed request or a callback on another loop.
    indirect case complete(WaitTicket, WaitResult)
    /// Reload a coordinator because a write to its log failed.
    case reloadCoordinator(PartitionCell)
    /// Take a log directory offline after an I/O error.
    indirect case directoryFailed(path: String, FileError)
    /// Report an event to the operator.
    indirect case report(NodeEvent)
    /// Stop reading from this connection until `resumeReading` with the same reason.
    case pauseReading(ConnectionID, ReadingPause)
    case resumeReading(ConnectionID, ReadingPause)
    /// Verify the credentials of an authenticating client; the verdict is delivered through
    /// `credentialsChecked`.
    indirect case checkCredentials(ConnectionID, listener: String, UnverifiedCredentials)
    /// The client has authenticated, so the normal frame size limit applies.
    case loggedIn(ConnectionID)
    /// This connection's in-flight requests now hold `bytes` bytes.
    case holding(ConnectionID, bytes: Int)
}

/// The reason why reading from a connection is paused.
public enum ReadingPause: Sendable {
    /// The client has reached its limit of in-flight requests.
    case outstanding
    /// The client has exceeded a quota.
    case quota
}

/// Slow work to run off the loop, and the request or callback that waits for its result.
public struct BackgroundJob: Sendable {
    /// Blocking work that computes a value, and records the actions that must follow it.
    typealias Work<Value> = @Sendable (inout BackgroundEffects) -> Value

    public let ticket: WaitTicket
    /// Whether the job validates produced batches, and must not queue with jobs that need a disk.
    public let isValidation: Bool
    private let work: Work<WaitResult>

    /// Creates a job that computes the value for a callback.
    init<Value>(
        for callback: Callback<Value>, isValidation: Bool = false, _ work: @escaping Work<Value>
    ) {
        ticket = callback.ticket
        self.isValidation = isValidation
        self.work = { callback.result(work(&$0)) }
    }

    /// Runs the job. The shell performs the effects, and then passes the result to `completed`.
    public func run() -> (result: WaitResult, effects: BackgroundEffects) {
        var effects = BackgroundEffects()
        let result = work(&effects)
        return (result, effects)
    }
}

/// The actions that a background job requests from the shell.
public struct BackgroundEffects {
    /// Delayed requests that the work has satisfied.
    public var wakes: [WaitTicket] = []
    /// The log directories that failed with an I/O error.
    public var failures: [(directory: String, error: FileError)] = []
    /// Metrics that a client has pushed.
    public var clientMetrics: ClientPush?
}

import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum

/// The actions that the shell must perform after a call of `NodeController`.
public struct NodeEffects {
    /// A new view to publish to the event loops.
    public var view: BrokerView?
    /// Delayed requests to wake.
    public var wakes: [WaitTicket] = []
    /// Logs of coordinators to replay on I/O threads.
    public var loads: [CoordinatorLoad] = []
    /// Coordinator tasks, to run on any event loop.
    public var tasks: [CoordinatorTask] = []
    /// Responses for delayed requests.
    public var completions: [(ticket: WaitTicket, result: WaitResult)] = []
    /// Jobs for the I/O threads; the results are delivered through `finished`.
    public var jobs: [DiskJob] = []
    /// Requests to other nodes; the outcomes are delivered through `peerResponded`.
    public var peers: [PeerRequest] = []
    /// The local metadata has caught up and the partitions are open, so clients may connect and
    /// the broker requests unfencing. Reported once.
    public var serves = false
    /// The fatal error for which the node must be stopped. Reported once.
    public var failure: String?
}

/// The inputs and outputs that the parts of a `NodeController` share: the node's options, clock,
/// random source and pending effects. It refers to none of the parts.
final class NodeContext {
    let options: NodeOptions
    let environment: NodeEnvironment
    let directories: NodeDirectories
    let clock: @Sendable () -> ClockReading
    let balancerBoard: BalancerBoard
    var random: SplitMix64
    /// The fatal error of this node, if any.
    private(set) var failure: String?
    private var effects = NodeEffects()
    private var isViewOutdated = false

    init(
        options: NodeOptions, environment: NodeEnvironment, directories: NodeDirectories,
        random: SplitMix64, clock: @escaping @Sendable () -> ClockReading
    ) {
        self.options = options
        self.environment = environment
        self.directories = directories
        self.random = random
        self.clock = clock
        balancerBoard = BalancerBoard(makeLock: environment.makeLock)
    }

    /// `node.id`, as metadata records and requests hold it.
    var nodeID: Int32 { options.nodeID.rawValue }
    var fileSystem: any FileSystem { environment.fileSystem }

    func randomUUID() -> KafkaUUID { KafkaUUID.random(using: &random) }

    /// Returns whether the resource holds this broker's dynamic configs or the cluster-wide ones.
    func appliesToThisBroker(_ resource: ConfigResource) -> Bool {
        resource.type == .broker && (resource == .allBrokers || resource == .broker(nodeID))
    }

    /// Reports an event to the operator.
    func report(_ event: NodeEvent) { environment.report(event) }

    // MARK: Effects

    /// Wakes delayed requests.
    func wake(_ tickets: [WaitTicket]) { effects.wakes += tickets }

    /// Responds to a delayed request.
    func complete(_ ticket: WaitTicket, _ message: any KafkaMessage) {
        complete(ticket, with: .response(message))
    }

    func complete(_ ticket: WaitTicket, with result: WaitResult) {
        effects.completions.append((ticket, result))
    }

    /// Queues a request that `NodePeers` has registered.
    func send(_ request: PeerRequest) { effects.peers.append(request) }

    /// Requests a new view for the event loops.
    func invalidateView() { isViewOutdated = true }

    /// Lets clients connect.
    func startServing() { effects.serves = true }

    /// Records the error of `NodeFailures.failNode` and passes it to the shell.
    func recordFailure(_ reason: String) {
        failure = reason
        effects.failure = reason
    }

    /// Returns the effects accumulated since the last call, with a view if one was requested.
    func takeEffects(makeView: () -> BrokerView) -> NodeEffects {
        defer { effects = NodeEffects() }
        if isViewOutdated { effects.view = makeView() }
        isViewOutdated = false
        return effects
    }

    // MARK: Disk work

    /// Queues work for an I/O thread.
    func runInBackground(_ work: DiskJob.Work) { effects.jobs.append(job(work)) }

    /// Runs short work on the controller thread.
    func runNow(_ work: DiskJob.Work) -> DiskJobResult.Outcome { job(work).run().outcome }

    private func job(_ work: DiskJob.Work) -> DiskJob {
        DiskJob(work: work, directories: directories, fileSystem: fileSystem, now: clock().wallMs)
    }
}

import ClusterController
import Coordinators
import DequeModule
import KafkaConfig
import KafkaProtocol
import KafkaRecords
import KafkaSecurity
import KafkaWire
import LogStorage
import MetadataQuorum
import Replication

/// A node's handling of the cluster metadata. The node takes part in the metadata quorum, makes
/// decisions while it is the active controller and, as a broker, reconciles its partitions with the
/// metadata.
///
/// `controller` holds the committed metadata, which partitions and views follow. `active` also sees
/// appended records that are not yet committed (ADR 8). The broker talks to the controller through
/// ordinary requests (`sendRequest`), which are short-circuited when the active controller is in
/// this process. Everything here runs on the controller thread, and each call returns once no work
/// is left (`settle`).
public final class NodeController {
    /// The actions that the shell must perform after a call.
    public struct Effects {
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

    /// The committed metadata.
    public internal(set) var controller: Controller
    /// The end offset (exclusive) of the committed metadata records that this node has applied. It
    /// is ahead of the offset published to the event loops while the latest records change nothing
    /// that they use.
    public internal(set) var committedEnd: Offset
    /// The initial records for an empty metadata log.
    let bootstrap: [MetadataRecord]
    let options: NodeOptions
    let environment: NodeEnvironment
    let quorum: QuorumReplica
    /// The quorum's effects that have not been processed yet.
    var quorumEffects = Deque<QuorumEffect>()
    /// Requests from other nodes that are waiting for the quorum's response.
    var quorumTickets: [QuorumTicket: WaitTicket] = [:]
    var nextQuorumTicket: UInt64 = 0
    /// The most recent leader of the quorum.
    var lastLeader: BrokerID?
    /// The position that tiered storage compares with the remote store.
    var history = HistoryPosition()
    /// A metadata transaction whose end is not committed yet.
    var openTransaction: MetadataRun?
    /// The active controller; `nil` unless this node has that role.
    var active: ActiveController?
    let table: PartitionTable
    private let expiryClock: ExpiryClock
    /// The authorizer for the ACLs last published to the event loops; `nil` after the ACLs change.
    var authorizer: Authorizer?
    /// The clients' quota usage.
    private let clientQuotas: ClientQuotas
    private let shares: ShareRegistry
    /// The log directories; safe to use from any thread.
    public let directories: NodeDirectories
    let tieredTopics: TieredTopics
    let coordinators: NodeCoordinators
    var lifecycle: BrokerLifecycle
    var controllerUpdates = ControllerUpdates()
    var registration: ControllerLifecycle
    var producerIDs = ProducerIDBlock()
    var isrProposals = IsrProposals()
    var pendingDeletions = PendingDeletions()
    var removals = ReplicaRemovals()
    /// The queued operations on the partitions' files.
    var logOperations = LogOperationQueue()
    /// Whether the partitions on disk have been opened. No partition is created before that.
    var hasOpenedPartitions = false
    /// The time of the last snapshot, or of the node's start, in monotonic ms.
    var lastSnapshotMs: Int64
    /// No snapshot is written before this instant, in monotonic ms.
    var snapshotRetryMs = Int64.min
    var isWritingSnapshot = false
    /// A snapshot of up to this many partitions is written synchronously (30 ms). A larger one is
    /// written on an I/O thread, because elections and heartbeats cannot wait for seconds.
    var promptSnapshotPartitions = 10_000
    /// The level of `kraft.version` last published to the event loops.
    var shownKRaftVersion: Int16 = 0
    /// While log creations are still queued: when to next publish the partitions created so far to
    /// the event loops, in monotonic ms.
    var nextBulkView = Int64.min
    /// The copies of replicas that were moving between log directories, kept until the replicas are
    /// open.
    var foundCopies: [PlannedOpen] = []
    /// Whether startup has begun to open the logs found in the log directories. From then on,
    /// metadata changes add and remove local partitions.
    var holdsPartitions = false
    /// A cache of the configs of topics whose logs are being created or opened. It is reset for
    /// each image change and each job.
    var knownConfigs: [String: LogConfig] = [:]
    var random: SplitMix64
    let clock: @Sendable () -> ClockReading
    var effects = Effects()
    var peerCalls = PeerCalls<(PeerOutcome) -> Void>()
    /// The fatal error of this node, if any.
    var failure: String?
    /// Unprocessed responses from the active controller to this process.
    var localResponses = Deque<() -> Void>()
    var topicChanges: GroupTopicChanges
    /// Recently fenced brokers that Metadata responses still list.
    var lingering = LingeringBrokers()
    /// The controller thread's counters for metrics.
    var counts = ControllerCounts()
    private var isSettling = false
    /// When this node last checked for due requests to the controller, such as heartbeats and ISR
    /// changes, in monotonic ms.
    var settledAt = Int64.min
    private var isViewOutdated = false
    /// The cached settings for views; `nil` after configs or features change.
    private var knownSettings: (broker: BrokerSettings, coordination: CoordinationSettings)?

    /// The epoch of this broker's registration, -1 before it.
    public var brokerEpoch: Int64 { lifecycle.epoch }

    init(
        controller: Controller, bootstrap: [MetadataRecord], options: NodeOptions,
        environment: NodeEnvironment,
        quorum: QuorumReplica, directories: NodeDirectories, plans: [LogDirectoryPlan],
        tieredTopics: TieredTopics, random: SplitMix64,
        clock: @escaping @Sendable () -> ClockReading
    ) {
        self.tieredTopics = tieredTopics
        self.controller = controller
        self.committedEnd = .zero
        self.bootstrap = bootstrap
        self.options = options
        self.environment = environment
        self.quorum = quorum
        self.directories = directories
        var random = random
        self.coordinators = NodeCoordinators(
            environment: environment, seed: random.next(),
            groupCompression: Int8(
                exactly: controller.brokerConfigs.number("offsets.topic.compression.codec")
            ).flatMap(CompressionType.init) ?? .none)
        registration = ControllerLifecycle(incarnationID: KafkaUUID.random(using: &random))
        lifecycle = BrokerLifecycle(
            incarnationID: KafkaUUID.random(using: &random), plans: plans,
            configuredDirectories: options.logDirectories.count, controller,
            now: clock().monotonicMs)
        self.random = random
        self.clock = clock
        lastSnapshotMs = clock().monotonicMs
        topicChanges = GroupTopicChanges(since: -1)
        let configs = controller.brokerConfigs
        shares = ShareRegistry(configs, makeLock: environment.makeLock)
        clientQuotas = ClientQuotas(
            windows: max(1, configs.number("quota.window.num") - 1),
            windowSeconds: configs.number("quota.window.size.seconds"),
            makeLock: environment.makeLock)
        expiryClock = ExpiryClock(environment, now: clock())
        self.table = PartitionTable(
            nodeID: options.nodeID, durability: options.durability,
            fetchersPerLeader: Int32(
                clamping: controller.brokerConfigs.number("num.replica.fetchers")),
            environment: environment)
    }

    /// This broker's registration in the image.
    var ownRegistration: BrokerRegistration? {
        controller.image.brokers[options.nodeID.rawValue]
    }

    // MARK: Events

    /// Handles a job from an event loop. The response appears in the effects of this call or a
    /// later one.
    public func submit(_ job: ControllerJob) {
        start(job)
        settle()
    }

    /// Handles the jobs that `next` returns as a group, whose records are flushed together. The
    /// group ends after `groupMs`, which bounds the delay of its first response.
    ///
    /// - Returns: `false` if there was no job.
    @discardableResult
    public func submit(taking next: () -> ControllerJob?) -> Bool {
        guard let first = next() else { return false }
        let end = clock().monotonicMs + Self.groupMs
        quorum.beginGroup()
        start(first)
        while clock().monotonicMs < end, let job = next() { start(job) }
        quorum.commitGroup(now: quorumTime)
        settle()
        return true
    }

    private static let groupMs: Int64 = 20

    private func start(_ job: ControllerJob) {
        let ticket = job.ticket
        switch job.work {
        case .decide(let request, let context, let isForwarded):
            serve(request, context, for: isForwarded ? .forwarded(ticket) : .request(ticket))
        case .producerID(let convert):
            producerIDs.waiters.append { [unowned self] in
                effects.completions.append((ticket, convert($0)))
            }
        case .createTopics(let request, let convert):
            sendRequest(request) { [unowned self] result in
                let created: CreateTopicsResponse
                switch result {
                case .success(let response): created = response
                case .failure(let error): created = request.errorResponse(error)
                }
                effects.completions.append((ticket, convert(created, controller)))
            }
        case .quorum(let message, let version):
            receive(message, version: version, for: ticket)
        }
    }

    /// Runs the timers that are due.
    public func timersDue() {
        let now = clock().monotonicMs
        if let due = quorum.nextDeadline, due <= now { quorum.tick(now: quorumTime) }
        if let active, active.nextDeadline <= now {
            // Renew the session of the broker in this process before expiring sessions. After a
            // process pause it has missed its heartbeats, but it is evidently alive.
            if lifecycle.stage == .serving {
                active.heard(
                    from: options.nodeID.rawValue, epoch: lifecycle.epoch,
                    metadataOffset: committedEnd.rawValue - 1, now: now)
            }
            active.timersDue()
        }
        if lingering.expire(now: now) { publish() }
        settle()
    }

    /// When `timersDue` must be called, in monotonic ms; `nil` if no timer is pending.
    public var nextDeadline: Int64? {
        guard failure == nil else { return nil }
        // Ignore a deadline that had already passed at the last check: that action is waiting for
        // an event, such as a controller election, and a timer for it would fire in a busy loop.
        func own(_ instant: Int64) -> Int64 { instant > settledAt ? instant : .max }
        let next = min(
            quorum.nextDeadline ?? .max, active?.nextDeadline ?? .max, lingering.nextExpiry,
            own(lifecycle.nextAction), own(controllerUpdates.nextAction),
            own(isrProposals.nextAction),
            own(registration.nextAction))
        return next == .max ? nil : next
    }

    /// Handles the loss of the connection over which a broker sent its heartbeats to this node.
    public func brokerDisconnected(_ broker: Int32, epoch: Int64) {
        active?.brokerDisconnected(broker, epoch: epoch)
        settle()
    }

    // MARK: Settling

    /// Processes all pending work until none is left: commits, responses, and this broker's updates
    /// to the controller.
    func settle() {
        guard !isSettling else { return }
        isSettling = true
        defer { isSettling = false }
        while failure == nil {
            if let fault = active?.fault { metadataFailed("\(fault)") }
            if followQuorum() { continue }
            if !localResponses.isEmpty {
                localResponses.removeFirst()()
                continue
            }
            if active?.growInternalTopics() == true { continue }
            guard sendControllerUpdates() else { break }
        }
        active?.inbox.setLease(until: quorum.leadershipLeaseEnd)
    }

    func complete(_ ticket: WaitTicket, _ message: any KafkaMessage) {
        effects.completions.append((ticket, .response(message)))
    }

    func deliver(_ message: any KafkaMessage, to sink: ResponseSink) {
        switch sink {
        case .request(let ticket), .forwarded(let ticket): complete(ticket, message)
        case .own(let then): localResponses.append { then(message) }
        }
    }

    // MARK: Effects

    func publish() {
        directories.publish(table.topics)
        isViewOutdated = true
    }

    /// Invalidates the cached settings after configs or features change.
    func settingsChanged() { knownSettings = nil }

    private func viewSettings() -> (broker: BrokerSettings, coordination: CoordinationSettings) {
        var settings = knownSettings ?? (makeSettings(), CoordinationSettings(controller))
        settings.broker.replication.brokerEpoch = brokerEpoch
        settings.broker.kraftVersion = quorum.committedKRaftVersion
        knownSettings = settings
        return settings
    }

    func makeView() -> BrokerView {
        let settings = viewSettings()
        return BrokerView(
            controller: controller, activeController: controllerLocation,
            heartbeats: active?.inbox,
            imageOffset: committedEnd + -1, settings: settings.broker,
            directories: directories, logLevels: environment.logLevels, topics: table.topics,
            idsByName: table.idsByName,
            lingeringBrokers: lingering.ids,
            hasOfflineDirectories: directories.all.contains { !$0.isOnline },
            fetchers: table.fetchers, quotas: table.quotas, damage: table.damage,
            expiryClock: expiryClock, clientQuotas: clientQuotas,
            authorizer: currentAuthorizer(), audit: environment.audit,
            coordinators: coordinators.cells, shares: shares, tieringMetrics: table.tieringMetrics,
            history: history, topicChanges: topicChanges,
            metadataCache: MetadataCache(lock: environment.makeLock()),
            coordination: settings.coordination)
    }

    /// Returns the authorizer for the committed ACLs, rebuilding it if they have changed.
    private func currentAuthorizer() -> Authorizer? {
        authorizer = authorizer ?? controller.makeAuthorizer()
        return authorizer
    }

    private func makeSettings() -> BrokerSettings {
        let configs = controller.brokerConfigs
        func number(_ key: String) -> Int32 { Int32(clamping: configs.number(key)) }
        var settings = BrokerSettings(
            nodeID: options.nodeID, clusterID: controller.settings.clusterID,
            durability: options.durability,
            fetchMaxBytes: number("fetch.max.bytes"),
            autoCreateTopics: configs.flag("auto.create.topics.enable"),
            maxPartitionsPerResponse: number("max.request.partition.size.limit"),
            replication: ReplicationSettings(controller, brokerEpoch: brokerEpoch),
            supportedFeatures: supportedFeatures.map {
                .init(name: $0.name, minimum: $0.min, maximum: $0.max)
            })
        settings.wantsClientMetrics = controller.image.configs.resources.contains {
            $0.type == .clientMetrics
        }
        return settings
    }

    var supportedFeatures: [(name: String, min: Int16, max: Int16)] {
        controller.settings.supportedFeatures.sorted { $0.key < $1.key }.map {
            ($0.key, $0.value.min, $0.value.max)
        }
    }

    /// The features in this node's registrations. Clients see only `supportedFeatures`.
    var registeredFeatures: [(name: String, min: Int16, max: Int16)] {
        var names = [SupportedFeatures.shareExtensions, SupportedFeatures.longPolls]
        if environment.stores.own != nil { names.append(SupportedFeatures.tieredStorage) }
        if environment.stores.source != nil { names.append(SupportedFeatures.remoteSource) }
        return supportedFeatures + controller.internalTopicFeatures + names.map { ($0, 0, 1) }
    }

    /// Returns the effects accumulated since the last call.
    public func takeEffects() -> Effects {
        defer { effects = Effects() }
        if isViewOutdated { effects.view = makeView() }
        isViewOutdated = false
        let coordination = coordinators.takeEffects()
        effects.loads += coordination.loads
        effects.tasks += coordination.tasks
        effects.completions += coordination.completions
        return effects
    }

    /// Reloads a coordinator after a failed write to its log, if this node still leads its
    /// partition.
    public func reloadCoordinator(_ cell: PartitionCell) { coordinators.update(cell) }

    /// A new snapshot of the committed metadata, this node's settings and its partitions.
    public var currentView: BrokerView { makeView() }
}

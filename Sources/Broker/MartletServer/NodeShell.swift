import BrokerCore
import BrokerMetrics
import ClusterController
import ClusterPeers
import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import NIOConcurrencyHelpers
import NIOCore
import NIOPosix
import PartitionCells
import TieredStorage

/// Connects a node's core to its threads: the event loops, one flush thread per log directory, the
/// controller's thread, the maintenance thread and the I/O pool. It routes effects between them and
/// contains no broker logic.
final class NodeShell: @unchecked Sendable {
    // Sendable: all properties are set before the first connection; `latestView`, `isStarted` and
    // `isDetached` are guarded by `lock`.
    private let log: EventLog
    private let security: NodeSecurity
    private let environment: NodeEnvironment
    let files: DescriptorRecovery
    private let pool: IOThreads
    /// Validates large batches. The event loops limit the number of jobs, and so of threads.
    let validators = IOThreads(count: .max, name: "validator")
    private let clock = Clock()
    private let lock = NIOLock()
    private var latestView: BrokerView
    private var isStarted = false
    private var isDetached = false
    private(set) var loops: [LoopShell] = []
    private var flushers: [String: FlushThread] = [:]
    private var controllerThread: ControllerThread?
    private let controllerSteps: StepHistory
    /// `nil` on a node without a remote store.
    private var tiering: TieringThread?
    /// The controller's connections to other nodes, which the first event loop serves.
    private(set) var controllerPeers: PeerShell?
    private var peerSettings = PeerSettings()
    /// `nil` on a node that has no quorum settings, or is not a broker.
    private var watchdog: LoopWatchdog?
    let maintenance: MaintenanceThread
    let certificateChecks: CertificateChecks
    private var limits = LoopLimits()
    let memory: MemoryGate
    let peerFaults: PeerFaults
    let tables = TableWatch()
    var logins: CredentialVerifiers { security.checks }
    /// The node's file, overridden by the dynamic TLS and SASL configs in effect.
    var securityConfig: BrokerConfig? { security.config }
    /// The metrics that the node's threads report.
    let fold = MetricsAggregator()
    let lags = LagMonitor()
    private let clients: ClientListeners
    /// Called at most once, when the node fails fatally.
    private let nodeFailed: @Sendable (String) -> Void

    init(
        view: BrokerView, environment: NodeEnvironment, files: DescriptorRecovery,
        pool: IOThreads, log: EventLog, security: NodeSecurity,
        maintenance: MaintenanceThread, memoryMax: Int,
        clients: ClientListeners,
        nodeFailed: @escaping @Sendable (String) -> Void
    ) {
        self.clients = clients
        controllerSteps = StepHistory(thread: "controller") { log.report($0) }
        self.peerFaults = PeerFaults(log)
        self.maintenance = maintenance
        self.certificateChecks = CertificateChecks(security.certificates, log)
        self.memory = MemoryGate(limit: memoryMax, maintenance: maintenance, log: log)
        self.nodeFailed = nodeFailed
        self.latestView = view
        self.environment = environment
        self.files = files
        self.pool = pool
        self.log = log
        self.security = security
    }

    /// The latest immutable snapshot of the broker's metadata and partitions, as published by the
    /// controller's thread.
    var view: BrokerView { lock.withLock { latestView } }

    // MARK: Start and stop

    /// Creates the request-handling state (`BrokerLoop`) of each event loop. Connections may be
    /// accepted afterwards.
    func prepare(_ eventLoops: [any EventLoop], _ limits: LoopLimits) {
        let certificates = security.certificates
        let logins = security.logins
        var peers = PeerSettings()
        peers.brokerCredentials = logins.broker
        peers.controllerCredentials = logins.controller
        peers.linkCredentials = { [links = security.links] in links.credentials(of: $0) }
        peers.frameBytes = limits.frameBytes
        peers.clientID = "broker-\(view.settings.nodeID.rawValue)"
        peers.clusterID = view.settings.clusterID
        peers.misrouted = { [peerFaults] in peerFaults.misrouted(node: $0, at: $1) }
        peers.contacted = { [peerFaults] in peerFaults.record($0) }
        peerSettings = peers
        var limits = limits
        limits.loopCount = Int32(eventLoops.count)
        self.limits = limits
        let view = self.view
        var seeds = SystemRandomNumberGenerator()
        loops = eventLoops.enumerated().map { index, eventLoop in
            var settings = SaslListenerSettings()
            settings.listeners = logins.listeners
            settings.secret = .random()
            let core = BrokerLoop(
                index: Int32(index), view: view, limits: limits,
                random: SplitMix64(seed: seeds.next()), logins: settings)
            core.securityConfigValidator = { [security, clients] in
                security.validate($0, beside: clients.added)
            }
            return LoopShell(
                core: core, eventLoop: eventLoop, node: self, clock: clock, log: log,
                peers: peers, certificates: certificates, links: security.links)
        }
        controllerPeers = PeerShell(
            eventLoop: eventLoops[0], clock: clock, settings: peers, certificates: certificates)
        controllerPeers?.answered = { [self] id, outcome in
            peerResponded(outcome)
            onController(as: .nodeResponse) { $0.peerResponded(id, outcome) }
        }
        controllerPeers?.inStep = { [unowned loop = loops[0]] in loop.step(.nodeResponse, $0) }
    }

    /// Watches the event loops from `eventLoop`, which is not one of them.
    func watchLoops(from eventLoop: any EventLoop) throws {
        let peers = PeerShell(
            eventLoop: eventLoop, clock: clock, settings: peerSettings,
            certificates: security.certificates)
        watchdog = try LoopWatchdog(self, on: eventLoop, peers: peers, clients: clients, log: log)
    }

    /// Starts the flush threads, the controller's thread and, if there are stores, the tiering
    /// thread.
    func start(
        _ controller: sending NodeController, _ options: NodeOptions, _ stores: NodeStores?,
        _ intervals: MaintenanceIntervals
    ) {
        // Capture the log directories weakly to avoid a reference cycle: they own the logs, which
        // own the file system that stores this closure.
        files.nodeStarted { [weak logs = controller.directories] in
            logs?.closeIdleFiles()
        } stillFailing: { [weak self] in
            guard let self else { return }
            wake(environment.recordDescriptorFailure(now: Clock().now), except: nil)
        }
        let online = controller.directories.online
        for directory in options.logDirectories {
            flushers[directory] = FlushThread(
                directory: directory,
                journalPath: online.first { $0.path == directory }.flatMap(options.journalPath),
                durability: view.settings.durability, pace: limits.flushPace,
                environment: environment,
                wake: { [self] in wake($0, except: nil) },
                failed: { [self] in directoryFailed($0, $1) })
        }
        tiering = stores.map { stores in
            TieringThread(view: view, stores: stores, pool: pool) { [self] in carryOut($0) }
        }
        controllerThread = ControllerThread(
            controller, removalInterval: intervals.deletions, stepHistory: controllerSteps,
            carryOut: { [self] in carryOut($0) })
        lock.withLock { isStarted = true }
        tiering?.start(environment)
        // Execute the effects left from startup: loading coordinators and accepting clients.
        onController { _ in }
    }

    /// Hands over this node's leaderships while it is still serving.
    func leave() {
        files.nodeStopping()
        controllerThread?.leave()
        tiering?.stop()
    }

    /// Stops submitting work to the event loops, which are about to shut down.
    func detachLoops() { lock.withLock { isDetached = true } }

    /// Runs `body`, which submits work to an event loop, unless the loops are shutting down. They
    /// cannot shut down while it runs.
    func whileLoopsRun(_ body: () -> Void) { lock.withLock { if !isDetached { body() } } }

    /// Stops the threads after their current work. Returns once `last` has run on the controller's
    /// thread.
    func stop(_ last: @escaping @Sendable (NodeController) -> Void) {
        logins.stop()
        watchdog?.stop()
        for flusher in flushers.values { flusher.stop() }
        let done = ConditionLock(value: false)
        controllerThread?.submit { controller in
            last(controller)
            done.lock()
            done.unlock(withValue: true)
        }
        controllerThread?.stop()
        done.lock(whenValue: true)
        done.unlock()
    }

    // MARK: Connections

    /// Prepares for a connection that the calling thread has accepted.
    func connectionAccepted() {
        maintenance.request(.descriptors)
        if certificateChecks.connectionAccepted() { maintenance.request(.certificates) }
    }

    /// Requests a check of the key stores if a request to another node has failed, because a new
    /// connection is likely to follow.
    func peerResponded(_ outcome: PeerOutcome) {
        if case .failed = outcome { maintenance.request(.certificates) }
    }

    // MARK: Metrics

    /// Returns the current metrics of the node's threads, partitions and groups. Blocks briefly
    /// while the threads report.
    func metrics(
        _ scheme: NamingScheme, _ detail: MetricsDetail, listeners: [String]
    ) -> [MetricFamily] {
        let groups = lags.scrape(view, detail) { loops[0].submit($0) }
        maintenance.request(.groupLag)
        refresh(metricsSources)
        let threads = loops.map(\.stepHistory) + [controllerSteps]
        return fold.metrics(view, groups, scheme, detail, listeners: listeners)
            + StepHistory.families(of: threads, now: clock.monotonicNs)
            + view.itemFamilies(memoryBytes: ControlGroup.usableMemory, now: clock.now)
    }

    /// Returns whether the node is the active controller or in contact with it. Blocks briefly
    /// while the controller's thread reports.
    func hasController() -> Bool {
        refresh([.controller])
        return fold.hasController
    }

    private var metricsSources: [MetricsAggregator.Source] {
        [.controller, .quorumConnections] + loops.indices.map { .loop(Int32($0)) }
    }

    private func refresh(_ sources: [MetricsAggregator.Source]) {
        guard lock.withLock({ isStarted }) else { return }
        fold.refresh(sources, request: requestReport)
    }

    private func requestReport(from source: MetricsAggregator.Source) {
        switch source {
        case .loop(let index): loops[Int(index)].report(to: fold)
        case .controller: controllerThread?.report(to: fold)
        case .quorumConnections: whileLoopsRun { controllerPeers?.report(to: fold) }
        }
    }

    /// Samples the end offsets of the partitions that groups consume, on this and other brokers,
    /// for the consumer lag metrics. Returns whether to do so again even if no log changes.
    func sampleGroupLag() -> Bool { lags.sample(view) { loops[0].submit($0) } }

    // MARK: Event loop effects

    /// Wakes delayed requests on their loops.
    func wake(_ tickets: [WaitTicket], except index: Int32?) {
        guard !tickets.isEmpty else { return }
        if loops.count == 1 {
            guard index == nil else { return }
            return loops[0].submit(as: .delayedRequests) { $0.woken(tickets, now: $1) }
        }
        for (number, loop) in loops.enumerated() where index != Int32(number) {
            let own = tickets.filter { $0.loop == Int32(number) }
            if !own.isEmpty { loop.submit(as: .delayedRequests) { $0.woken(own, now: $1) } }
        }
    }

    func flush(_ flushes: [(cell: PartitionCell, urgency: FlushUrgency)]) {
        if flushers.count == 1, let only = flushers.values.first { return only.request(flushes) }
        for (directory, own) in Dictionary(grouping: flushes, by: { $0.cell.logDirectory }) {
            flushers[directory]?.request(own)
        }
    }

    func submit(_ job: ControllerJob, as work: StepWork = .task(.other)) {
        controllerThread?.submit(job: job, as: work)
    }

    func submit(_ job: TieringJob) { tiering?.submit { $0.submit(job, now: $1) } }

    func submit(_ job: BackgroundJob) {
        (job.isValidation ? validators : pool).submit { [self] state in
            guard case .active = state else { return }
            let (result, effects) = job.run()
            if let push = effects.clientMetrics { fold.take(push) }
            wake(effects.wakes, except: nil)
            for (directory, error) in effects.failures { directoryFailed(directory, error) }
            complete(job.ticket, result)
            requestSpaceCheck()
            requestMoves()
        }
    }

    /// Requests the task that watches full directories, because background work may have found one.
    private func requestSpaceCheck() {
        if !view.directories.space.fullDirectories.isEmpty { maintenance.request(.diskSpace) }
    }

    /// Requests the task that advances replica moves between log directories, if it has work.
    private func requestMoves() {
        if view.directories.moves.hasWork { maintenance.request(.moves) }
    }

    /// Reads ranges of log files into the page cache on an I/O thread, so that an event loop does
    /// not block on the disk, and then resumes the waiting fetch.
    func warm(_ slices: [FileSlice], _ ticket: WaitTicket) {
        pool.submit { [self] state in
            guard case .active = state else { return }
            do {
                for slice in slices {
                    try slice.prefetch()
                }
            } catch {
                // Only log the failed read-ahead. The event loop gets the same error when it reads
                // the records, and knows which partition is affected.
                log.report(.log(.readAheadFailed(reason: "\(error)")))
            }
            loops[Int(ticket.loop)].submit { core, _ in core.warmed(ticket) }
        }
    }

    func directoryFailed(_ path: String, _ error: FileError) {
        controllerThread?.submit { $0.fail(directory: path, error: error) }
    }

    /// Completes a delayed request or a callback with `result`, on its loop.
    func complete(_ ticket: WaitTicket, _ result: WaitResult) {
        loops[Int(ticket.loop)].complete(ticket, result)
    }

    // MARK: Controller effects

    /// Runs `work` on the controller's thread.
    func onController(
        as task: StepTask = .other, _ work: @escaping @Sendable (NodeController) -> Void
    ) {
        controllerThread?.submit(as: task, work)
    }

    /// Executes the effects of a periodic maintenance task: wakes delayed requests, requests
    /// flushes, and passes disk failures, deletions, finished moves and ISR changes to the
    /// controller's thread.
    func carryOut(_ outcome: MaintenanceOutcome) {
        wake(outcome.wakes, except: nil)
        for (directory, error) in outcome.failures { directoryFailed(directory, error) }
        flush(outcome.flushes.map { ($0, .required) })
        requestSpaceCheck()
        if !outcome.wakes.isEmpty || !outcome.flushes.isEmpty || !outcome.deletions.isEmpty {
            maintenance.request(.afterLogChange)
        }
        let isIdle =
            outcome.deletions.isEmpty && outcome.directories.isEmpty && outcome.moved.isEmpty
            && outcome.proposals.isEmpty && !outcome.affectsSpace
        guard !isIdle else { return }
        onController { controller in
            for cell in outcome.moved { controller.replicaMoved(cell) }
            controller.removeLater(outcome.deletions)
            controller.removeLater(directories: outcome.directories)
            controller.propose(outcome.proposals)
            if outcome.affectsSpace { controller.spaceChecked() }
        }
    }

    /// Executes the effects of the tiering thread that concern other threads.
    private func carryOut(_ effects: NodeTiering.Effects) {
        carryOut(effects.outcome)
        for job in effects.loopJobs { loops[Int(job.loop)].submit(job.run) }
        for job in effects.controllerJobs { onController(job) }
    }

    private func carryOut(_ effects: NodeController.Effects) {
        // Apply dynamic TLS and SASL configs before the new metadata is published to the event
        // loops, so that the configs that it describes are already in effect.
        let isSecured = followSecurity(effects)
        if let view = effects.view { publish(view) }
        if effects.serves, isSecured { startAcceptingClients() }
        deliver(effects)
        watchdog?.postpone()
        for load in effects.loads { submit(load) }
        for job in effects.jobs { submit(job) }
        if let reason = effects.failure { nodeFailed(reason) }
        for task in effects.tasks { submit(task) }
    }

    /// Makes a view visible to all threads, without waking the event loops.
    private func publish(_ view: BrokerView) {
        // Release the previous view outside of the lock.
        let old = lock.withLock { exchange(&latestView, with: view) }
        tables.imageChanged(from: old.image, to: view.image)
        pool.resize(to: Int(view.controller.brokerConfigs.number(.numIOThreads)))
        // Before the loops, so that none of their jobs reaches it ahead of this view.
        tiering?.publish(view)
        for loop in loops { loop.offer(view) }
        maintenance.request(.afterView)
        requestMoves()
    }

    /// Wakes each event loop that the controller's effects concern, once. A loop with neither
    /// connections nor replication has no use for a new view before its next event.
    private func deliver(_ effects: NodeController.Effects) {
        var deliveries: [Int32: LoopShell.Delivery] = [:]
        if !effects.peers.isEmpty { deliveries[0] = .init(requests: effects.peers) }
        for ticket in effects.wakes {
            deliveries[ticket.loop, default: .init()].wakes.append(ticket)
        }
        for completion in effects.completions {
            deliveries[completion.ticket.loop, default: .init()].completions.append(completion)
        }
        guard !deliveries.isEmpty || effects.view != nil else { return }
        for (index, loop) in loops.enumerated() {
            if let delivery = deliveries[Int32(index)] {
                loop.deliver(delivery)
            } else if let view = effects.view, view.hasReplication || loop.hasConnections {
                loop.wakeForView()
            }
        }
    }

    /// Applies the dynamic TLS and SASL configs. Returns `false` if that stops the node.
    private func followSecurity(_ effects: NodeController.Effects) -> Bool {
        guard effects.view != nil || effects.serves else { return true }
        switch security.follow(effects.view ?? view, startsServing: effects.serves) {
        case .unchanged: return true
        case .changed(let logins):
            // A listener must be closed before its SASL settings go, and opened after they arrive.
            let isOpen = clients.isOpen
            clients.added.close(allBut: security.addedListeners)
            for loop in loops { loop.use(logins) }
            whileLoopsRun {
                controllerPeers?.use(logins)
                watchdog?.peers.use(logins)
            }
            do { if isOpen { try openAddedListeners() } } catch {
                nodeFailed("\(error)")
                return false
            }
            return true
        case .failed(let error):
            nodeFailed(error.description)
            return false
        }
    }

    /// Opens and advertises the listeners that dynamic configs add.
    private func openAddedListeners() throws {
        guard let advertised = try clients.added.open(security.addedListeners, security.logins)
        else { return }
        onController { $0.advertise(advertised) }
    }

    /// Runs a disk job to completion, even while the pool is shutting down.
    private func submit(_ job: DiskJob) {
        pool.submit { [self] _ in
            let result = job.run()
            onController(as: .diskResult) { [self] controller in
                controller.finished(result)
                requestMoves()
            }
        }
    }

    private func startAcceptingClients() {
        // A scrape falls back on these reports if a thread is busy.
        for source in metricsSources { requestReport(from: source) }
        do {
            try clients.open()
            try openAddedListeners()
        } catch {
            nodeFailed("\(error)")
        }
    }

    /// Replays a coordinator's log on an I/O thread, then activates the coordinator on a loop.
    private func submit(_ load: CoordinatorLoad) {
        pool.submit { [self] state in
            guard case .active = state, let task = load.load() else { return }
            submit(task)
        }
    }

    private func submit(_ task: CoordinatorTask) {
        loops[0].submit(as: .coordinators) { core, now in core.run(task, now: now) }
    }
}

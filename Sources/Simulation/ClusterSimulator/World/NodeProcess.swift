import BrokerCore
import ClusterController
import KafkaConfig
import KafkaCoordinators
import KafkaProtocol
import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum
import PartitionCells
import TieredStorage

/// One process of a node. Runs the production cores, with scheduler events in place of threads.
final class NodeProcess {
    private unowned let node: SimulatedNode
    let generation: Int
    let controller: NodeController
    private let environment: NodeEnvironment
    private let cleaner: NodeCleaner
    private let mover: ReplicaMover
    private let loops: [BrokerLoop]
    private var loopPeers: [NodePeers] = []
    private var controllerPeers: NodePeers?
    private var tiering: TieringThread?
    private(set) var view: BrokerView
    private var connections: [ConnectionID: SimulatedConnection] = [:]
    private var nextConnection: UInt64 = 1
    private var timers: [NodeTimer]
    /// The scheduled time of the last task posted to each event loop, and to the controller thread.
    private var lastPosts: [Int64]
    private var lastControllerPost: Int64 = 0
    /// The jobs that wait for the controller thread, which runs them as a group.
    private var controllerJobs: [ControllerJob] = []
    /// The tasks of a controller thread that waits for a hung disk; `nil` while it runs.
    private var blockedTasks: [(NodeController) -> Void]?
    private let controllerTimer = NodeTimer()
    private lazy var flusher = SimulatedFlusher(
        on: node, durability: view.settings.durability, syncs: environment.syncs,
        wake: { [unowned self] in wake($0, except: nil) },
        failed: { [unowned self] path, error in
            onController { $0.fail(directory: path, reason: error.description) }
        })
    private var isLeaving = false
    /// Whether the broker has caught up and opened its partitions.
    private(set) var serves = false

    private var world: SimulatedWorld { node.world }

    /// Returns the log directory paths; the first holds the metadata log.
    static func directories(_ count: Int) -> [String] {
        (1...count).map { $0 == 1 ? "/data" : "/data\($0)" }
    }
    static let brokerPort: UInt16 = 9092
    static let controllerPort: UInt16 = 9093

    /// Returns the node id for an advertised host name.
    static func node(of host: String) -> Int32 { Int32(host.dropFirst(5)) ?? -1 }

    init(_ node: SimulatedNode, _ generation: Int) throws {
        self.node = node
        self.generation = generation
        environment = node.makeSurroundings()
        let settings = node.world.options
        let options = Self.options(node.id, settings)
        controller = try NodeStart.start(
            options,
            settings: {
                var controller = ControllerSettings(
                    nodeID: node.id, clusterID: $0, staticConfigs: options.staticConfigs)
                if let ms = settings.brokerSessionMs { controller.brokerSessionTimeoutMs = ms }
                if settings.links != nil {
                    controller.defaultReplicationFactor = settings.topology.replicationFactor
                }
                if settings.links?.has(.acls) == true {
                    controller.authorization = .init()
                    controller.authorization?.allowsWithoutRules = true
                }
                return controller
            },
            environment: environment, seed: node.world.random.next(), clock: node.makeClock())
        let view = controller.currentView
        self.view = view
        cleaner = NodeCleaner(environment: environment, seed: node.world.random.next())
        mover = ReplicaMover(environment: environment)
        var limits = LoopLimits()
        limits.loopCount = settings.eventLoops
        loops = (0..<settings.eventLoops).map { index in
            BrokerLoop(
                index: index, view: view, limits: limits,
                random: SplitMix64(seed: node.world.random.next()))
        }
        node.world.quorumChecker.record(controller.quorumPromises, of: node.id)
        timers = loops.map { _ in NodeTimer() }
        lastPosts = loops.map { _ in 0 }
    }

    private static func options(_ id: Int32, _ settings: SimulationOptions) -> NodeOptions {
        let topology = settings.topology
        var options = NodeOptions(
            nodeID: BrokerID(id), logDirectories: directories(settings.changes.directories),
            listeners: [.init(name: "PLAINTEXT", host: "node-\(id)", port: brokerPort)],
            controllerListener: .init(
                name: "CONTROLLER", host: "node-\(id)", port: controllerPort))
        options.durability = settings.isFlushed ? .flushed : .replicated
        options.staticConfigs = ConfigSet(settings.configs)
        if settings.cleaning != nil {
            for (key, value) in CleaningPlan.nodeConfigs { options.staticConfigs[key] = value }
        }
        options.rack = settings.balance?.rack(of: id)
        options.snapshotBytes = settings.snapshotBytes
        options.isBroker = topology.brokers.contains(id)
        options.isController = topology.controllers.contains(id)
        if topology.nodes.count > 1 { options.quorum = quorum(id, settings) }
        return options
    }

    private static func quorum(_ id: Int32, _ settings: SimulationOptions) -> QuorumSettings {
        let controllers = settings.topology.controllers
        let isController = controllers.contains(id)
        var quorum = QuorumSettings(
            listeners: isController ? [listener(id)] : [], listenerName: "CONTROLLER",
            mayVote: isController)
        if settings.changes.hasDynamicVoters {
            quorum.bootstrap = controllers.map { listener($0).endpoint }
            quorum.autoJoin = settings.changes.autoJoins
        } else {
            quorum.staticVoters = VoterSet(
                controllers.map {
                    Voter(key: MemberKey(BrokerID($0)), listeners: [listener($0)])
                })
        }
        // Trim the metadata log as early as possible, so that members have to fetch snapshots.
        quorum.retentionBytes = 0
        return quorum
    }

    private static func listener(_ id: Int32) -> QuorumListener {
        QuorumListener(
            name: "CONTROLLER",
            endpoint: QuorumEndpoint(host: "node-\(id)", port: controllerPort))
    }

    /// Starts the event loops, the controller and the maintenance tasks.
    func begin() {
        loopPeers = loops.indices.map { index in
            NodePeers(node, generation) { [unowned self] id, outcome in
                loops[index].peerResponded(id, outcome, now: node.now)
                settle(index)
            }
        }
        controllerPeers = NodePeers(node, generation) { [unowned self] id, outcome in
            onController { $0.peerResponded(id, outcome) }
        }
        tiering = world.store.map {
            TieringThread(self, on: node, environment: environment, store: $0)
        }
        carryOut(controller.takeEffects())
        for index in loops.indices { settle(index) }
        startMaintenance()
        scrub(with: NodeScrubber(environment: environment, now: node.now))
    }

    private func after(us: ClosedRange<Int64>, _ action: @escaping () -> Void) {
        node.after(world.draw(us) * 1000, generation, action)
    }

    // MARK: Connections

    /// Returns whether the port accepts connections. The broker port does so only once the broker
    /// is serving.
    func accepts(_ port: UInt16) -> Bool {
        switch port {
        case Self.controllerPort: world.options.topology.controllers.contains(node.id)
        case Self.brokerPort: serves
        default: false
        }
    }

    func connect(_ connection: SimulatedConnection) {
        let id = ConnectionID(nextConnection)
        nextConnection += 1
        connection.id = id
        connection.loop = Int(id.rawValue) % loops.count
        connections[id] = connection
        let isController = connection.route.port == Self.controllerPort
        loops[connection.loop].connected(
            id, listener: isController ? "CONTROLLER" : "PLAINTEXT",
            serves: isController ? .controller : .broker, clientAddress: "client", now: node.now)
        settle(connection.loop)
    }

    func disconnect(_ connection: SimulatedConnection) {
        guard connections.removeValue(forKey: connection.id) != nil else { return }
        loops[connection.loop].disconnected(connection.id)
        settle(connection.loop)
    }

    /// Handles bytes received on a connection.
    func received(_ bytes: [UInt8], on connection: SimulatedConnection) {
        guard connections[connection.id] != nil else { return }
        loops[connection.loop].bytesArrived(from: connection.id, now: node.now)
        for frame in connection.frames.add(bytes) { take(frame, on: connection) }
    }

    private func take(_ frame: [UInt8], on connection: SimulatedConnection) {
        guard connections[connection.id] != nil else { return }
        if connection.isPaused { return connection.backlog.append(frame) }
        var bytes = frame
        var span = bytes.mutableSpan
        // Safe because `UInt8` has no padding.
        var raw = unsafe span.mutableBytes
        // Vary `isFollowed`, because any frame may arrive together with the start of the next.
        loops[connection.loop].received(
            &raw, on: connection.id, isFollowed: frame.count.isMultiple(of: 2), now: node.now)
        settle(connection.loop)
    }

    // MARK: Effects

    /// Performs a loop's pending effects and sets its timer.
    private func settle(_ index: Int) {
        let loop = loops[index]
        while true {
            let effects = loop.takeEffects()
            if effects.isEmpty { break }
            for effect in effects { carryOut(effect, of: index) }
        }
        timers[index].set(loop.nextDeadline, on: node, generation) { [self] in
            loop.timersDue(now: node.now)
            settle(index)
        }
    }

    private func carryOut(_ effect: LoopEffect, of index: Int) {
        switch effect {
        case .send(let id, let response):
            connections[id]?.answered(ResponseBytes.all(of: response))
        case .close(let id, let reason, _):
            world.trace.record(world.scheduler.now, "connection \(id.rawValue) closed: \(reason)")
            connections.removeValue(forKey: id)?.closeByServer()
        case .flush(let cell, let urgency): flusher.request(cell, urgency)
        case .wake(let tickets):
            loops[index].woken(tickets, now: node.now)
            wake(tickets, except: index)
        case .controller(let job):
            controllerJobs.append(job)
            onController { [self] controller in
                controller.submit(taking: {
                    controllerJobs.isEmpty ? nil : controllerJobs.removeFirst()
                })
            }
        case .background(let job):
            after(us: 1...5000) { [self] in
                // A job that changes a log takes the flush lock.
                whenNotFlushing { [self] in run(job) }
            }
        case .tiering(let job): tiering?.submit(job)
        case .warm(let slices, let ticket):
            after(us: 50...20_000) { [self] in
                // A read error surfaces when the loop retries.
                for slice in slices {
                    try? slice.prefetch()
                }
                loops[index].warmed(ticket)
                settle(index)
            }
        case .peer(let request): loopPeers[index].submit([request])
        case .brokerDisconnected(let id, let epoch):
            onController { $0.brokerDisconnected(id, epoch: epoch) }
        case .isr(let proposals): onController { $0.propose(proposals) }
        case .complete(let ticket, let result): complete(ticket, result)
        case .reloadCoordinator(let cell): onController { $0.reloadCoordinator(cell) }
        case .directoryFailed(let path, let error):
            onController { $0.fail(directory: path, reason: error.description) }
        case .report(let text): environment.report(text)
        case .pauseReading(let id, .outstanding): connections[id]?.isPaused = true
        case .resumeReading(let id, .outstanding): resume(id)
        // The simulation uses neither quotas nor authentication.
        case .pauseReading, .resumeReading, .holding, .loggedIn, .checkCredentials: break
        }
    }

    private func run(_ job: BackgroundJob) {
        let before = node.disk.syncCount
        let (result, effects) = job.run()
        wake(effects.wakes, except: nil)
        for (directory, error) in effects.failures {
            onController { $0.fail(directory: directory, reason: error.description) }
        }
        // As much as the replacement of one file takes.
        let delayUs = min(Int64(node.disk.syncCount - before), 2) * node.stall.extraUs
        guard delayUs > 0 else { return complete(job.ticket, result) }
        node.after(delayUs * 1000, generation) { [self] in complete(job.ticket, result) }
    }

    private func resume(_ id: ConnectionID) {
        guard let connection = connections[id] else { return }
        connection.isPaused = false
        let backlog = connection.backlog
        connection.backlog = []
        for frame in backlog {
            after(us: 0...0) { [self] in take(frame, on: connection) }
        }
    }

    /// Runs `action` after a random delay on a simulated thread that executes tasks in FIFO order.
    private func post(
        us: ClosedRange<Int64>, after last: inout Int64, _ action: @escaping () -> Void
    ) {
        let now = world.scheduler.now
        last = max(last, now + world.draw(us) * 1000)
        node.after(last - now, generation, action)
    }

    /// Runs `action` on an event loop.
    private func onLoop(_ index: Int, _ action: @escaping (BrokerLoop) -> Void) {
        post(us: 0...100, after: &lastPosts[index]) { [self] in
            action(loops[index])
            settle(index)
        }
    }

    private func onController(_ work: @escaping (NodeController) -> Void) {
        post(us: 1...200, after: &lastControllerPost) { [self] in runController(work) }
    }

    /// Runs one task of the controller thread. If it syncs a slow or hung disk, its effects and all
    /// later tasks wait for that disk.
    private func runController(_ work: @escaping (NodeController) -> Void) {
        guard blockedTasks == nil else {
            blockedTasks?.append(work)
            return
        }
        let syncs = node.countingSyncs { work(controller) }
        let effects = controller.takeEffects()
        guard node.stall.includesMetadata, syncs > 0 else { return carryOut(effects) }
        blockedTasks = []
        node.afterSync(us: (syncs - 1) * node.stall.extraUs, generation) { [self] in
            carryOut(effects)
            for task in exchange(&blockedTasks, with: nil) ?? [] {
                node.run(generation) { [self] in runController(task) }
            }
        }
    }

    private func carryOut(_ effects: NodeController.Effects) {
        world.quorumChecker.record(controller.quorumPromises, of: node.id)
        if let view = effects.view {
            self.view = view
            world.checker.published(view, by: node.id)
            world.tierChecker?.published(view)
            world.onPublish?(view)
            tiering?.published(view)
            for index in loops.indices {
                onLoop(index) { $0.published(view) }
            }
        }
        if effects.serves { serves = true }
        wake(effects.wakes, except: nil)
        for (ticket, result) in effects.completions { complete(ticket, result) }
        for load in effects.loads {
            after(us: 10...20_000) { [self] in
                if let task = load.load() { carryOut(task) }
            }
        }
        for task in effects.tasks { carryOut(task) }
        for job in effects.jobs {
            after(us: 10...20_000) { [self] in
                whenNotFlushing { [self] in
                    let result = job.run()
                    let finish = { [self] in onController { $0.finished(result) } }
                    guard job.isMetadataProbe, node.stall.includesMetadata else { return finish() }
                    node.afterSync(us: 0, generation, finish)
                }
            }
        }
        if !effects.peers.isEmpty { controllerPeers?.submit(effects.peers) }
        if let reason = effects.failure { return fail(reason) }
        setControllerTimer()
    }

    /// Performs the effects of the tiering thread on the other threads.
    func carryOut(_ effects: NodeTiering.Effects) {
        for (index, job) in effects.loopJobs { onLoop(Int(index)) { [self] in job($0, node.now) } }
        for job in effects.controllerJobs { onController(job) }
        let outcome = effects.outcome
        let counts = [
            outcome.failures.count, outcome.wakes.count, outcome.deletions.count,
            outcome.proposals.count, outcome.directories.count, outcome.flushes.count,
            outcome.moved.count,
        ]
        if counts.contains(where: { $0 > 0 }) { carryOut(outcome) }
    }

    private func setControllerTimer() {
        let next = controller.nextDeadline.map { $0 * 1_000_000 }
        controllerTimer.set(next, on: node, generation) { [self] in
            runController { $0.timersDue() }
        }
    }

    /// Ends the process after a fatal error. The simulation restarts it later.
    private func fail(_ reason: String) {
        world.nodeFailed(node, reason)
    }

    private func carryOut(_ task: CoordinatorTask) {
        onLoop(0) { [self] in $0.run(task, now: node.now) }
    }

    private func wake(_ tickets: [WaitTicket], except own: Int?) {
        for index in loops.indices where index != own {
            let theirs = tickets.filter { Int($0.loop) == index }
            guard !theirs.isEmpty else { continue }
            onLoop(index) { [self] in $0.woken(theirs, now: node.now) }
        }
    }

    private func complete(_ ticket: WaitTicket, _ result: WaitResult) {
        onLoop(Int(ticket.loop)) { [self] in
            $0.completed(ticket, with: result, now: node.now)
        }
    }

    /// Runs work that may flush logs itself: now, or once the running flushes have finished.
    func whenNotFlushing(_ work: @escaping () -> Void) { flusher.whenNotFlushing(work) }

    // MARK: Maintenance

    private func startMaintenance() {
        every(ms: world.options.checkpointMs) { $0.checkpoint(.highWatermark) }
        let cleaning = world.options.cleaning
        every(ms: cleaning?.checkpointMs ?? 1900) { $0.checkpoint(.recoveryPoint) }
        every(ms: 2300) { [self] round in betweenFlushes { round.checkpoint(.logStartOffset) } }
        let node = self.node
        every(ms: 1000) { [self] round in betweenFlushes { round.flushClosedSegments() } }
        every(ms: 1000) { [self] round in betweenFlushes { round.checkSpace(now: node.now) } }
        let isBrief = world.options.damage != nil || world.options.healing != nil
        let retentionMs = isBrief ? DamagePlan.retentionCheckMs : 3100
        every(ms: tiering == nil ? retentionMs : TierPlan.retentionCheckMs) { [self] round in
            betweenFlushes { round.applyRetention(now: node.now) }
        }
        every(ms: cleaning?.roundMs ?? (isBrief ? DamagePlan.cleanerMs : 2700)) { [self] _ in
            guard let cleaning else {
                return betweenFlushes { [self] in
                    cleaner.round(
                        view, now: node.now.wallMs, expiryMs: view.compactionTime(node.now))
                }
            }
            if cleaner.begin(view, now: node.now.wallMs, expiryMs: view.compactionTime(node.now)) {
                clean(pauseUs: cleaning.pauseUs)
            }
            return .init()
        }
        guard world.options.changes.directories > 1 else { return }
        every(ms: 300) { [self] _ in
            guard isMoving else { return .init() }
            return betweenFlushes { [self] in mover.round(view, now: node.now) }
        }
    }

    /// Continues a cleaner round a few steps at a time, interleaved with other work.
    private func clean(pauseUs: Int64) {
        after(us: 1...pauseUs) { [self] in
            whenNotFlushing { [self] in
                var outcome = MaintenanceOutcome()
                var stepsLeft = world.draw(1...50)
                world.onCleaning?(node)
                let isAlive = node.cleaning {
                    while stepsLeft > 0, cleaner.step(&outcome) { stepsLeft -= 1 }
                }
                guard isAlive else { return }
                carryOut(outcome)
                if stepsLeft == 0 { clean(pauseUs: pauseUs) }
            }
        }
    }

    /// Runs the scrubber a few steps at a time, interleaved with other work.
    private func scrub(with scrubber: NodeScrubber) {
        let waitMs = blockedTasks == nil ? min(scrubber.waitMs(view, now: node.now), 1000) : 1000
        after(us: waitMs * 1000...waitMs * 1000 + 5000) { [self] in
            for _ in 0...world.draw(0...7)
            where blockedTasks == nil && scrubber.waitMs(view, now: node.now) == 0 {
                node.run(generation) { [self] in
                    let outcome = scrubber.step(view, now: node.now) { runController($0) }
                    guard outcome.failures.isEmpty else { return carryOut(outcome) }
                    wake(outcome.wakes, except: nil)
                }
            }
            scrub(with: scrubber)
        }
    }

    /// Whether any replica is moving to another log directory.
    var isMoving: Bool { mover.hasWork(view) }

    /// Runs work that flushes logs itself, deferring it until the current flush round has finished.
    private func betweenFlushes(
        _ work: @escaping () -> MaintenanceOutcome
    ) -> MaintenanceOutcome {
        guard flusher.isFlushing else { return work() }
        whenNotFlushing { [self] in carryOut(work()) }
        return .init()
    }

    private func every(
        ms: Int64, _ round: @escaping (NodeMaintenance) -> MaintenanceOutcome
    ) {
        after(us: ms * 500...ms * 1500) { [self] in
            if !node.stall.isHung {
                carryOut(round(NodeMaintenance(view: view, environment: environment)))
            }
            every(ms: ms, round)
        }
    }

    private func carryOut(_ outcome: MaintenanceOutcome) {
        wake(outcome.wakes, except: nil)
        for cell in outcome.flushes { flusher.request(cell, .required) }
        onController { controller in
            for (directory, error) in outcome.failures {
                controller.fail(directory: directory, reason: error.description)
            }
            for cell in outcome.moved { controller.replicaMoved(cell) }
            controller.removeLater(outcome.deletions)
            controller.removeLater(directories: outcome.directories)
            if outcome.affectsSpace { controller.spaceChecked() }
            controller.propose(outcome.proposals)
            controller.removeDueFiles()
        }
    }

    // MARK: Shutdown

    /// Breaks retain cycles after the process has ended.
    func dropCallbacks() {
        connections = [:]
        blockedTasks = nil
        flusher.dropCallbacks()
        tiering?.stop()
    }

    /// The maximum time that a stopping process waits for other nodes to take over, in ms.
    private static let departureMs: Int64 = 5000

    /// Performs a controlled shutdown: transfers leadership, then stops cleanly.
    func leave() {
        guard !isLeaving else { return }
        isLeaving = true
        world.trace.record(world.scheduler.now, "\(node.name) starts a controlled shutdown")
        onController { $0.leave() }
        awaitDeparture(until: world.scheduler.now + Self.departureMs * 1_000_000)
    }

    private func awaitDeparture(until deadline: Int64) {
        after(us: 5000...20_000) { [self] in
            guard controller.hasLeft || world.scheduler.now >= deadline else {
                return awaitDeparture(until: deadline)
            }
            controller.stop()
            node.stopped()
        }
    }
}

import BrokerMetrics
import ClusterController
import ClusterPeers
public import KafkaConfig
import KafkaProtocol

import KafkaReplication
import KafkaWire
import LogStorage
import MetadataQuorum
import PartitionCells
import TieredStorage

/// The core of the controller thread. It routes events between the parts that take part in the
/// metadata quorum, make decisions while this node is the active controller and, on a broker,
/// reconcile the partitions with the metadata (docs/internals/node.md).
///
/// Each part keeps its state private and refers only to parts that were created before it. Each
/// call returns once no work is left (`runUntilIdle`).
public final class NodeController {
    /// The actions that the shell must perform after a call.
    public typealias Effects = NodeEffects

    private static let groupMs: Int64 = 20

    private let context: NodeContext
    let quorum: QuorumReplica
    let metadata: CommittedMetadata
    private let peers: NodePeers
    private let driver: QuorumDriver
    let snapshots: MetadataSnapshots
    private let diskProbe: MetadataDiskProbe
    private let role: ControllerRole
    private let history: HistoryTracker
    private let channel: ControllerChannel
    let logs: LocalLogs
    private let coordinators: NodeCoordinators
    private let views: ViewBuilder
    private let producerIDs: ProducerIDBlock
    private let isrProposals: IsrProposals
    private let updates: ControllerUpdates
    private let failures: NodeFailures
    private let removals: ReplicaRemovals
    private let partitions: LocalPartitions
    private let registration: ControllerLifecycle
    private let isolation: BrokerIsolation
    let lifecycle: BrokerLifecycle
    let logReporter: LogReporter

    private var counts = ControllerCounts()
    private var fullDirectories: [String] = []
    /// When `sendDueRequest` last ran, in monotonic ms.
    private var lastRequestCheck = Int64.min

    /// - Parameter bootstrap: the initial records for an empty metadata log.
    init(
        _ context: NodeContext, settings: ControllerSettings, bootstrap: [MetadataRecord],
        quorum: QuorumReplica, plans: [LogDirectoryPlan], tieredTopics: TieredTopics
    ) {
        self.context = context
        self.quorum = quorum
        metadata = CommittedMetadata(context, settings: settings)
        peers = NodePeers(context)
        driver = QuorumDriver(context, quorum: quorum, peers: peers)
        snapshots = MetadataSnapshots(context, metadata: metadata, quorum: quorum)
        role = ControllerRole(
            context, metadata: metadata, quorum: quorum, peers: peers, bootstrap: bootstrap)
        let slowness = SlowController(
            context, metadata: metadata, quorum: quorum, driver: driver, role: role)
        diskProbe = MetadataDiskProbe(context, quorum: quorum, slowness: slowness)
        history = HistoryTracker(context, metadata: metadata, quorum: quorum, role: role)
        channel = ControllerChannel(
            context, metadata: metadata, quorum: quorum, role: role, peers: peers)
        logs = LocalLogs(context, metadata: metadata)
        coordinators = NodeCoordinators(
            environment: context.environment, seed: context.random.next(),
            configs: context.options.staticConfigs)
        views = ViewBuilder(
            context, metadata: metadata, quorum: quorum, logs: logs, coordinators: coordinators)
        producerIDs = ProducerIDBlock(context, channel: channel)
        isrProposals = IsrProposals(context, table: logs.table, channel: channel)
        updates = ControllerUpdates(
            context, metadata: metadata, table: logs.table, channel: channel)
        let reports = DirectoryReports(context.directories)
        failures = NodeFailures(
            context, logs: logs, directoryReports: reports, role: role, producerIDs: producerIDs)
        removals = ReplicaRemovals(context, metadata: metadata, logs: logs, failures: failures)
        let startup = PartitionStartup(
            context, metadata: metadata, logs: logs, removals: removals, failures: failures,
            plans: plans)
        let reconciler = PartitionReconciler(
            context, metadata: metadata, logs: logs, removals: removals, coordinators: coordinators,
            updates: updates, directoryReports: reports, tieredTopics: tieredTopics)
        partitions = LocalPartitions(
            context, logs: logs, startup: startup, reconciler: reconciler, removals: removals,
            failures: failures)
        logReporter = LogReporter(
            context, metadata: metadata, quorum: quorum, table: logs.table, startup: startup,
            channel: channel)
        registration = ControllerLifecycle(context, metadata: metadata, channel: channel)
        let heartbeats = BrokerHeartbeats(
            context, metadata: metadata, quorum: quorum, channel: channel, directoryReports: reports
        )
        isolation = BrokerIsolation(
            context, metadata: metadata, peers: peers, heartbeats: heartbeats, table: logs.table)
        lifecycle = BrokerLifecycle(
            context, metadata: metadata, quorum: quorum, channel: channel, heartbeats: heartbeats,
            partitions: partitions, failures: failures)
    }

    // MARK: State

    /// The committed metadata.
    public var controller: Controller { metadata.controller }
    /// The end offset (exclusive) of the committed metadata records that this node has applied. It
    /// is ahead of the offset published to the event loops while the latest records change nothing
    /// that they use.
    public var committedEnd: Offset { metadata.end }
    /// The log directories; safe to use from any thread.
    public var directories: NodeDirectories { context.directories }
    /// The epoch of this broker's registration, -1 before it.
    public var brokerEpoch: Int64 { lifecycle.epoch }
    /// When this broker last received a successful heartbeat response, in monotonic ms.
    public var lastContactMs: Int64 { lifecycle.lastContactMs }
    /// This node's Raft epoch, vote and leadership state, exposed for invariant checks.
    package var quorumPromises: QuorumCommitments { quorum.promises }
    /// The voters of the metadata quorum as this node's log has them, committed or not.
    package var quorumVoters: VoterSet { quorum.voters }
    /// The active controller; `nil` unless this node has that role.
    var active: ActiveController? { role.active }
    var environment: NodeEnvironment { context.environment }

    /// A new snapshot of the committed metadata, this node's settings and its partitions.
    public var currentView: BrokerView {
        views.makeView(
            activeController: channel.location, heartbeats: active?.inbox,
            brokerEpoch: brokerEpoch, history: history.position, isIsolated: isolation.isIsolated)
    }

    /// The dynamic security configs at the end of the local metadata log, and that end offset.
    ///
    /// A restarted node of a cluster learns which records are committed only from the quorum, and
    /// it needs its current certificates to reach the quorum. So these values include records that
    /// are not yet known to be committed.
    public var localSecurityConfigs: (configs: DynamicSecurityConfigs, endOffset: Offset) {
        (metadata.securityConfigs(after: quorum.uncommitted.flatMap(\.records)), quorum.endOffset)
    }

    /// Returns the current report.
    public func report() -> ControllerReport {
        let now = context.clock().monotonicMs
        counts.failedISRUpdates = isrProposals.rejections
        counts.network = NetworkFaults(
            deferredBrokers: active?.countDeferredBrokers() ?? 0,
            stalledBrokers: active?.sessions.stalledCount ?? 0, isIsolated: isolation.isIsolated)
        counts.waitingElections = active?.elections.waitingCounts ?? (0, 0)
        return ControllerReport(
            isActive: active != nil, hasController: quorum.hasLeader(at: now),
            quorum: quorum.measures(), counts: counts, createdMs: now)
    }

    /// Returns the effects accumulated since the last call.
    public func takeEffects() -> Effects {
        var effects = context.takeEffects { currentView }
        let coordination = coordinators.takeEffects()
        effects.loads += coordination.loads
        effects.tasks += coordination.tasks
        effects.completions += coordination.completions
        return effects
    }

    // MARK: Start and stop

    /// Joins the quorum. A single voter becomes leader immediately: when this returns, its broker
    /// is registered and serving, with its partitions open. Other nodes must find their leader
    /// first.
    func start() throws {
        try quorum.start(now: context.clock())
        runUntilIdle()
        if let failure = context.failure { throw NodeError(failure) }
    }

    /// Requests a controlled shutdown, which moves this broker's leaderships, then resigns as the
    /// controller. `hasLeft` becomes `true` when that is done.
    public func leave() {
        if lifecycle.leave() { runUntilIdle() }
    }

    /// Whether this broker leads nothing and another controller has been notified that it may take
    /// over, or no node needs to be notified.
    public var hasLeft: Bool { lifecycle.hasLeft || context.failure != nil }

    /// Shuts down cleanly: leaves the cluster, closes the logs and releases the directories. No
    /// event loop may use the node any more.
    public func stop() {
        leave()
        partitions.finishOperations()
        NodeStop(
            context: context, logs: logs, quorum: quorum, brokerEpoch: brokerEpoch,
            hasFalseClaim: lifecycle.hasFalseClaim, unopenedPlans: partitions.unopenedPlans
        ).run { currentView }
    }

    /// Advertises the listeners that dynamic configs have added.
    package func advertise(_ listeners: [NodeOptions.Listener]) {
        lifecycle.advertise(listeners)
        runUntilIdle()
    }

    /// Stops all work after a fatal error, and passes the reason to the shell.
    package func failNode(_ reason: String) { failures.failNode(reason) }

    // MARK: Requests

    /// Handles a job from an event loop. The response appears in the effects of this call or a
    /// later one.
    public func submit(_ job: ControllerJob) {
        handle(job)
        runUntilIdle()
    }

    /// Handles the jobs that `next` returns as a group, whose records are flushed together. The
    /// group ends after `groupMs`, which bounds the delay of its first response.
    ///
    /// - Returns: `false` if there was no job.
    @discardableResult
    public func submit(taking next: () -> ControllerJob?) -> Bool {
        guard let first = next() else { return false }
        let end = context.clock().monotonicMs + Self.groupMs
        quorum.beginGroup()
        handle(first)
        while context.clock().monotonicMs < end, let job = next() { handle(job) }
        quorum.commitGroup(now: context.clock())
        runUntilIdle()
        return true
    }

    private func handle(_ job: ControllerJob) {
        let ticket = job.ticket
        switch job.work {
        case .decide(let request, let decision, let isForwarded):
            role.serve(request, decision, for: isForwarded ? .forwarded(ticket) : .request(ticket))
        case .withdraw(let request, let convert):
            updates.withdraw(request) { [unowned self] in
                context.complete(ticket, with: convert($0))
            }
        case .producerID(let convert):
            producerIDs.allocate { [unowned self] in context.complete(ticket, with: convert($0)) }
        case .createTopics(let request, let convert):
            channel.send(request) { [unowned self] result in
                let created: CreateTopicsResponse
                switch result {
                case .success(let response): created = response
                case .failure(let error): created = request.errorResponse(error)
                }
                context.complete(ticket, with: convert(created, metadata.controller))
            }
        case .steps(let request, let convert):
            channel.send(request) { [unowned self] in
                context.complete(ticket, with: convert(try? $0.get()))
            }
        case .quorum(let message, let version, let receivedMs):
            driver.receive(message, version: version, for: ticket, receivedMs: receivedMs)
        }
    }

    /// Delivers the outcome of a request to another node.
    public func peerResponded(_ id: UInt64, _ outcome: PeerOutcome) {
        peers.complete(id, outcome)
        runUntilIdle()
    }

    /// Handles the loss of the connection over which a broker sent its heartbeats to this node.
    public func brokerDisconnected(_ broker: Int32, epoch: Int64) {
        active?.brokerDisconnected(broker, epoch: epoch)
        runUntilIdle()
    }

    /// Submits ISR changes to the controller. The results are passed to the partitions' leaders.
    public func propose(_ proposals: [IsrProposal]) {
        for proposal in proposals { isrProposals.add(proposal) }
        runUntilIdle()
    }

    /// Reloads a coordinator after a failed write to its log, if this node still leads its
    /// partition.
    public func reloadCoordinator(_ cell: PartitionCell) { coordinators.update(cell) }

    /// Appends records if this node is the active controller and the configs are still `expected`.
    package func commit(_ records: [MetadataRecord], ifStill expected: StoreConfigs) {
        if history.commit(records, ifStill: expected) { runUntilIdle() }
    }

    /// Assigns a replica its role again, because its `ResumeMarker` has changed.
    package func resumeAdvanced(_ cell: PartitionCell) {
        partitions.resumeAdvanced(cell)
        runUntilIdle()
    }

    /// Binds a read-only topic to its source, if this node is still the active controller.
    package func bind(_ topic: ReadOnlyTopic, to id: KafkaUUID, partitions: Int) {
        guard let active = role.writable else { return }
        if topic.bind(to: id, partitions: partitions, on: active, channel) { runUntilIdle() }
    }

    /// Deletes a marked topic, if this node is still the active controller.
    package func completeDeletion(of id: KafkaUUID, isBackedUp: Bool) {
        guard let active = role.writable else { return }
        active.write(active.decider.completeDeletion(of: id, isBackedUp: isBackedUp))
        runUntilIdle()
    }

    // MARK: Timers

    /// Runs the timers that are due.
    public func timersDue() {
        let now = context.clock().monotonicMs
        if let due = quorum.nextDeadline, due <= now { quorum.tick(now: context.clock()) }
        if let active, active.nextDeadline <= now {
            // Renew the session of the broker in this process before expiring sessions. After a
            // process pause it has missed its heartbeats, but it is evidently alive.
            if lifecycle.isServing {
                active.recordHeartbeat(
                    from: context.nodeID, epoch: lifecycle.epoch,
                    metadataOffset: metadata.lastOffset.rawValue, now: now)
            }
            active.timersDue()
        }
        views.timersDue(now: now)
        continueWork()
    }

    /// Whether a large request or a config change has a step that can run now.
    var hasDueStep: Bool {
        context.failure == nil && (partitions.hasStaleConfigs || active?.hasDueStep == true)
    }

    /// Runs the steps that are due. Those of requests form a group, as in `submit(taking:)`.
    func continueWork() {
        if context.failure == nil { partitions.refreshConfigs() }
        if let active = role.writable, active.hasDueStep {
            let end = context.clock().monotonicMs + Self.groupMs
            quorum.beginGroup()
            repeat {
                active.continueRequest()
            } while active.hasDueStep
                && context.clock().monotonicMs < end
            quorum.commitGroup(now: context.clock())
        }
        runUntilIdle()
    }

    /// When `timersDue` must be called, in monotonic ms; `nil` if no timer is pending.
    public var nextDeadline: Int64? {
        guard context.failure == nil else { return nil }
        if hasDueStep { return context.clock().monotonicMs }
        // Ignore a deadline that had already passed at the last check: that action is waiting for
        // an event, such as a controller election, and a timer for it would fire in a busy loop.
        func own(_ instant: Int64) -> Int64 { instant > lastRequestCheck ? instant : .max }
        let next = min(
            quorum.nextDeadline ?? .max, active?.nextDeadline ?? .max, views.nextDeadline,
            own(lifecycle.nextAction), own(updates.nextAction), own(isrProposals.nextAction),
            own(registration.nextAction), own(isolation.nextAction), own(logReporter.nextAction))
        return next == .max ? nil : next
    }

    // MARK: Disks

    /// Applies the result of a disk job.
    public func finished(_ result: DiskJobResult) {
        switch result.outcome {
        case .steps(let steps, let results): partitions.finished(steps, results)
        case .removals(let error, let strays): removals.filesRemoved(error, kept: strays)
        case .snapshot(let draft, let error): snapshots.finished(draft, error)
        case .probe(let error?): failures.metadataFailed("\(error)")
        case .probe(nil): diskProbe.finished()
        }
        partitions.runOperations()
        runUntilIdle()
    }

    /// Takes a directory offline after an I/O error. The node fails if it was the metadata log's
    /// directory or the last log directory.
    public func fail(directory: String, reason: String) {
        failures.takeOffline(directory, reason: reason)
        runUntilIdle()
    }

    /// Takes a directory offline after a failed file operation, unless the operation only lacked a
    /// file descriptor and left every log usable: the client or the next round then retries it.
    public func fail(directory: String, error: FileError) {
        if failures.isTransient(error, in: directory) {
            return environment.report(.directory(.outOfDescriptors(reason: error.description)))
        }
        fail(directory: directory, reason: error.description)
    }

    /// Replaces a damaged segment or snapshot of the metadata log.
    public func metadataDamaged(path: String, reason: String) {
        quorum.noteDamage(in: path, reason)
        runUntilIdle()
    }

    /// Reacts to a check that found a directory full, or no longer full.
    public func spaceChecked() {
        removals.removeDueFiles()
        let full = directories.space.fullDirectories
        guard exchange(&fullDirectories, with: full) != full else { return }
        for path in directories.all.map(\.path) {
            context.wake(
                environment.withdrawals.set(.diskFull, isOn: full.contains(path), in: path))
        }
        // A new view revokes the allowances of the event loops.
        logs.publish()
        runUntilIdle()
    }

    /// Schedules a metadata update for a replica that has moved to another directory.
    public func replicaMoved(_ cell: PartitionCell) {
        let partition = cell.topicPartition.partition
        guard let topic = metadata.image.topics[cell.topicID], let image = topic[partition] else {
            return
        }
        updates.collect(partition, of: topic, image)
        runUntilIdle()
    }

    /// Schedules files for deletion, each after its delay in ms.
    public func removeLater(_ files: [(path: String, delayMs: Int64)]) {
        for (path, delay) in files {
            removals.scheduleDeletion(of: path, afterMs: delay, isDirectory: false)
        }
    }

    /// Schedules directories for recursive deletion, each after its delay in ms.
    public func removeLater(directories: [(path: String, delayMs: Int64)]) {
        for (path, delay) in directories {
            removals.scheduleDeletion(of: path, afterMs: delay, isDirectory: true)
        }
    }

    /// When `removeDueFiles` next has work, in milliseconds since 1970; `nil` if no file is waiting
    /// for deletion.
    public var nextFileRemoval: Int64? { removals.nextFileRemoval }

    /// Starts a job that deletes the files whose delay has passed.
    public func removeDueFiles() { removals.removeDueFiles() }

    // MARK: Pending work

    /// Processes all pending work until none is left: commits, responses, and this broker's
    /// requests to the controller.
    func runUntilIdle() {
        while context.failure == nil {
            if let fault = active?.fault { failures.metadataFailed("\(fault)") }
            if followQuorum() || role.deliverCommittedResponse() { continue }
            if role.runLocalResponse() || active?.growInternalTopics() == true { continue }
            if snapshots.repairIfDue() { continue }
            do { if try diskProbe.step() { continue } } catch {
                failures.metadataFailed("\(error)")
            }
            guard context.failure == nil, sendDueRequest() else { break }
        }
        active?.inbox.setLease(until: quorum.leadershipLeaseEnd)
    }

    /// Runs one step of the first part that has a request due. Returns `false` if none has.
    private func sendDueRequest() -> Bool {
        let now = context.clock().monotonicMs
        lastRequestCheck = now
        // The reporter must see the logs as they were found, before the broker is unfenced.
        if lifecycle.isServing,
            logReporter.step(brokerEpoch: brokerEpoch, hasAllLogs: partitions.isReady, now: now)
        {
            return true
        }
        return registration.step(now: now) || lifecycle.step(now: now)
            || (lifecycle.isServing && isolation.step(now: now))
            || role.probeSuspects(now: now) || producerIDs.step(brokerEpoch: brokerEpoch)
            || isrProposals.step(brokerEpoch: brokerEpoch, now: now)
            || (lifecycle.isServing && updates.step(brokerEpoch: brokerEpoch, now: now))
    }

    /// Processes one output of the metadata quorum. Returns `false` if there is none.
    private func followQuorum() -> Bool {
        guard let step = driver.step() else { return false }
        do throws(NodeError) {
            switch step {
            case .sent: break
            case .committed(let batches): try apply(batches)
            case .installed(let contents, let end): try install(contents, upTo: end)
            case .leadership(let leader, let epoch): try leadershipChanged(to: leader, epoch)
            case .historyConflict(let reason): failures.failNode(reason)
            case .logFailed(let reason): failures.metadataFailed(reason)
            }
        } catch {
            failures.failNode(error.description)
        }
        return true
    }

    private func apply(_ batches: [MetadataBatch]) throws(NodeError) {
        func prepare(_ batch: MetadataBatch) -> ActiveController.Change? {
            removals.recordDeletions(in: batch.records)
            history.apply(batch)
            return active?.takeChange(endingAt: batch.lastOffset)
        }
        guard try metadata.apply(batches, prepare: prepare, observer: imageChanged) else { return }
        removals.finishTopicDeletions()
        snapshots.writeIfDue()
    }

    private func install(_ contents: SnapshotContents, upTo end: Offset) throws(NodeError) {
        try metadata.install(contents, upTo: end) { delta, before in
            history.install(upTo: end)
            coordinators.resetTopicChanges(at: metadata.lastOffset.rawValue)
            snapshots.recordInstallation()
            imageChanged(delta, since: before)
        }
    }

    private func imageChanged(_ delta: MetadataDelta, since before: MetadataImage) {
        updateHistory()
        views.apply(delta, since: before)
        guard !delta.isEmpty else { return }
        if delta.producerIDs { producerIDs.allocatorMoved(to: metadata.image.nextProducerID) }
        let node = context.nodeID
        let after = metadata.image
        let local = delta.changedPartitions(on: node, before: before, after: after)
        counts.uncleanElections += delta.uncleanElections
        let isrChanges = counts.countISRChanges(local, before: before, after: after, node: node)
        for change in isrChanges { environment.report(.replication(change)) }
        partitions.apply(delta, local: local, since: before)
        logReporter.apply(local)
        lifecycle.sendHeartbeatIfAwaited(after: delta)
    }

    private func leadershipChanged(to leader: BrokerID?, _ epoch: LeaderEpoch) throws(NodeError) {
        let isActivated = try role.leadershipChanged(
            to: leader, epoch, isBrokerRegistered: brokerEpoch >= 0
        ) { history.closingTerm(after: $0, wasStopped: lifecycle.previousEpoch >= 0) }
        if isActivated { updateHistory() }
        let now = context.clock().monotonicMs
        lifecycle.controllerChanged(now: now)
        updates.controllerChanged(now: now)
        registration.controllerChanged(now: now)
        logs.publish()
    }

    private func updateHistory() {
        if history.update(broker: lifecycle.incarnationID, controller: registration.incarnationID) {
            logs.publish()
        }
    }
}

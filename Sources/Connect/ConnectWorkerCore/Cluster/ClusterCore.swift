import KafkaText

/// The state machine of a distributed worker. It applies the config topic, runs its assigned
/// connectors and tasks, and publishes their statuses.
///
///     config topic ──► read ──► changes of the worker ◄── assigned ◄── the group
///     update ──► statuses to write; the number of an assignment whose revoked work has stopped
///
/// An assignment is applied once the worker has read the config topic up to the leader's offset.
public struct ClusterCore: Sendable {
    /// An action for the I/O shell to perform.
    public enum Effect: Sendable, Equatable {
        /// Write to the status topic.
        case write(StatusRecord)
        /// Notify the group member that the connectors and tasks revoked by the assignment with
        /// this number have stopped, so that it may rejoin.
        case released(UInt64)
        /// Pass the current connectors, tasks and config topic offset to the group member.
        case updateConfigured(ConfiguredWork)
        /// Write a connector's task configs to the config topic through the leader. Retry until
        /// they are applied, or the connector start `number` that generated them is superseded.
        case publish(String, [[String: String]], number: UInt64)
        /// Change the level of a logger.
        case setLevel(String, level: String)
    }

    /// The worker's id in statuses: `HOST:PORT`.
    private let workerID: String
    public private(set) var configured = ConfiguredWork()
    public private(set) var sessionKey: SessionKey?
    /// The statuses of all connectors and tasks in the group.
    public var statuses = StatusStore()
    package private(set) var assignment: GroupAssignment?
    /// The last generation in which the worker was a member.
    private var lastGeneration: Int32 = 0
    /// The newest assignment, held back until this worker has read the config topic up to the
    /// leader's offset.
    private var next: GroupAssignment?
    private var releasing: UInt64?
    private var isStopping = false
    /// Task configs whose commit record has not been read yet.
    private var uncommitted = UTF8Dictionary<[Int: [String: String]]>()
    private var fencings = FencingLedger()
    /// The target states, including those of connectors whose config has not been read yet.
    private var targets = UTF8Dictionary<TargetState>()
    private var isLive = false
    /// The connectors, tasks and config topic offset that were last passed to the group member.
    private var lastConfigured: ConfiguredWork?
    private var writtenConnectors = UTF8Dictionary<RunStatus>()
    private var writtenTasks: [TaskID: RunStatus] = [:]
    private var effects: [Effect] = []

    public init(workerID: String) { self.workerID = workerID }

    // MARK: Config topic

    /// Marks the end of the initial replay of the config topic. Later records are live changes.
    public mutating func begin() { isLive = true }

    /// Applies a record of the config topic.
    ///
    /// - Parameter record: nil for a record that cannot be parsed.
    public mutating func read(
        _ record: ConfigRecord?, at offset: Int64, _ worker: inout WorkerCore
    ) {
        let before = configured.all
        if let record { read(record, &worker) }
        configured.offset = offset + 1
        if configured.all != before { configured.changedAt = offset + 1 }
    }

    private mutating func read(_ record: ConfigRecord, _ worker: inout WorkerCore) {
        switch record {
        case .connector(let name, let config?):
            configured.all.connectors.insert(name)
            let target = targets[name] ?? .started
            worker.apply(.connector(name, config: config, target: target))
        case .connector(let name, nil):
            configured.all.connectors.remove(name)
            setTasks(name, 0)
            uncommitted[name] = nil
            worker.apply(.removed(name))
        case .task(let id, let config): uncommitted[id.connector, default: [:]][id.number] = config
        case .commit(let name, let count): commit(name, count, &worker)
        case .target(let name, let state):
            targets[name] = state
            worker.apply(.target(name, state ?? .started))
        case .sessionKey(let key): sessionKey = key
        case .restart(let name, let includesTasks, let onlyFailed):
            let plan = worker.restartPlan(
                name, includesTasks: includesTasks, onlyFailed: onlyFailed)
            guard isLive, let plan else { return }
            worker.restart(name, connector: plan.connector, tasks: plan.tasks)
        case .logger(let name, let level):
            if isLive { effects.append(.setLevel(name, level: level)) }
        case .fencing(let name, let count): fencings.record(name, tasks: count)
        }
    }

    private mutating func commit(_ name: String, _ count: Int, _ worker: inout WorkerCore) {
        fencings.commit(name)
        let found = uncommitted.removeValue(forKey: name) ?? [:]
        guard let config = worker.config(of: name) else { return }
        let configs = count <= found.count ? (0..<count).compactMap { found[$0] } : []
        if configs.count == count {
            setTasks(name, count)
            worker.apply(.tasks(name, configs))
        } else {
            // Log compaction removed some of the committed task configs. Drop all tasks and restart
            // the connector, so that its owner writes them again.
            setTasks(name, 0)
            worker.apply(.tasks(name, []))
            worker.apply(.connector(name, config: config))
        }
    }

    private mutating func setTasks(_ name: String, _ count: Int) {
        configured.all.tasks = configured.all.tasks.filter { !$0.belongs(to: name) }
        for number in 0..<count { configured.all.tasks.insert(TaskID(name, number)) }
    }

    /// Returns which producers of earlier tasks the leader must fence before an exactly-once
    /// source's tasks may start, or nil if no fencing is pending.
    public func fencing(of name: String) -> FencingRound? {
        fencings.round(for: name, tasks: configured.all.tasks.count { $0.belongs(to: name) })
    }

    /// Returns the status of a connector and its tasks across the group, or nil if none has been
    /// published.
    public func status(of name: String) -> ConnectorStatus? {
        guard configured.all.connectors.contains(name), var status = statuses.status(of: name)
        else {
            return nil
        }
        status.tasks.removeAll { !configured.all.tasks.contains(TaskID(name, $0.number)) }
        return status
    }

    // MARK: Group

    /// Whether this worker is the group's leader.
    public var isLeader: Bool { assignment?.leadership != nil }

    /// The URL of the leader's REST API, or nil while there is no leader.
    public var leaderURL: String? {
        assignment.flatMap { $0.generation < 0 || $0.leaderURL.isEmpty ? nil : $0.leaderURL }
    }

    /// Returns the URL of the worker that runs a connector. Only the leader knows it.
    public func owner(of connector: String) -> String? {
        assignment?.leadership?.connectors[connector]
    }
    public func owner(of task: TaskID) -> String? { assignment?.leadership?.tasks[task] }

    /// Accepts a new assignment, which `update` applies.
    package mutating func assigned(_ new: GroupAssignment) { if !isStopping { next = new } }

    /// Stops all connectors and tasks for shutdown, and ignores later assignments. A `released`
    /// effect with `number` follows once they have stopped.
    public mutating func stop(number: UInt64) {
        isStopping = true
        next = GroupAssignment(number: number, share: WorkSet(), generation: -1)
    }

    // MARK: Status reporting

    /// Requests that the new task configs of a connector that has just started be written to the
    /// config topic.
    public mutating func publish(_ change: ConfigChange, number: UInt64) {
        if case .tasks(let name, let configs) = change {
            effects.append(.publish(name, configs, number: number))
        }
    }

    /// Records that a task uses a topic, unless the topic is already known for its connector.
    ///
    /// - Parameter atMs: the current time in milliseconds since the epoch.
    public mutating func recordTopicUse(_ topic: String, of task: TaskID, atMs: Int64) {
        guard !statuses.topics(of: task.connector).contains(topic) else { return }
        tell(.topic(topic, connector: task.connector, found: (task.number, atMs)))
    }

    /// Applies a record of the status topic. If a late record of a previous owner replaces the
    /// status of this worker's connector or task, the worker publishes that status again.
    package mutating func read(_ record: StatusRecord) {
        statuses.read(record)
        guard let status = record.status, status.generation < lastGeneration, owns(record),
            status.workerID != workerID || status.status.state == .unassigned
        else { return }
        switch record {
        case .connector(let name, _): writtenConnectors[name] = nil
        case .task(let id, _): writtenTasks[id] = nil
        case .topic: break
        }
    }

    /// Publishes the statuses of this worker's connectors and tasks again, for a recreated topic.
    package mutating func republishStatuses() {
        writtenConnectors = writtenConnectors.filter { !owns(.connector($0.key, nil)) }
        writtenTasks = writtenTasks.filter { !owns(.task($0.key, nil)) }
    }

    /// Returns whether a record whose write has failed is still true, so that it may be repeated.
    package func isCurrent(_ record: StatusRecord) -> Bool {
        let exists: Bool
        let known: AssignedStatus?
        switch record {
        case .topic(_, let name, let found):
            return found == nil || configured.all.connectors.contains(name)
        case .connector(let name, _):
            exists = configured.all.connectors.contains(name)
            known = statuses.connectors[name]
        case .task(let id, _):
            exists = configured.all.tasks.contains(id)
            known = statuses.tasks[id]
        }
        guard let status = record.status else { return !exists }
        guard exists else { return false }
        if owns(record) { return status.workerID == workerID }
        // Once the work is revoked, another worker may run it without having reported that yet.
        return status.status.state == .unassigned && !statuses.isOutdated(record)
            && known?.generation ?? .min <= status.generation
    }

    private func owns(_ record: StatusRecord) -> Bool {
        switch record {
        case .connector(let name, _): assignment?.share.connectors.contains(name) == true
        case .task(let id, _): assignment?.share.tasks.contains(id) == true
        case .topic: false
        }
    }

    // MARK: Reconciliation

    /// Returns the effects to perform, in order. Call it after every change to the worker.
    public mutating func update(_ worker: inout WorkerCore) -> [Effect] {
        if let new = next, configured.offset >= new.configOffset || new.share.isEmpty {
            next = nil
            assignment = new
            if new.generation >= 0 { lastGeneration = new.generation }
            releasing = new.number
            worker.own(new.share)
            if let leadership = new.leadership { lead(leadership, new) }
        }
        if isLive, lastConfigured != configured {
            lastConfigured = configured
            effects.append(.updateConfigured(configured))
        }
        publishStatuses(worker)
        if let number = releasing, worker.hasReleasedUnassigned {
            releasing = nil
            effects.append(.released(number))
        }
        defer { effects = [] }
        return effects
    }

    /// As the leader, deletes the statuses of removed connectors and tasks, and marks as UNASSIGNED
    /// those that are waiting for a departed worker to return.
    private mutating func lead(_ leadership: WorkerGroup.Leadership, _ new: GroupAssignment) {
        effects += statuses.leftovers(of: configured.all).map { .write($0) }
        let trace =
            "The assigned worker has left the group. The work is reassigned in \(new.delayMs) ms "
            + "unless that worker rejoins first (scheduled.rebalance.max.delay.ms)"
        func status(_ old: AssignedStatus?) -> AssignedStatus {
            AssignedStatus(
                RunStatus(.unassigned, trace: trace), workerID: old?.workerID ?? workerID,
                generation: new.generation, version: old?.version)
        }
        for name in leadership.waiting.connectors.sortedByBytes() {
            effects.append(.write(.connector(name, status(statuses.connectors[name]))))
        }
        for id in leadership.waiting.tasks.sorted() {
            effects.append(.write(.task(id, status(statuses.tasks[id]))))
        }
    }

    private mutating func publishStatuses(_ worker: WorkerCore) {
        let share = assignment?.share ?? WorkSet()
        for name in UTF8Set(Array(share.connectors) + writtenConnectors.keys).sortedByBytes() {
            let status = worker.status(of: name)?.connector
            guard let status, share.connectors.contains(name) else {
                if writtenConnectors.removeValue(forKey: name) != nil, status != nil {
                    tell(.connector(name, placed(RunStatus(.unassigned))))
                }
                continue
            }
            guard status != writtenConnectors[name] ?? RunStatus(.unassigned) else { continue }
            writtenConnectors[name] = status
            tell(.connector(name, placed(status)))
        }
        for id in share.tasks.union(writtenTasks.keys).sorted() {
            let all = worker.status(of: id.connector)?.tasks ?? []
            guard all.indices.contains(id.number) else {
                writtenTasks[id] = nil
                continue
            }
            let status = all[id.number]
            guard status != writtenTasks[id] ?? RunStatus(.unassigned) else { continue }
            writtenTasks[id] = status
            tell(.task(id, placed(status)))
        }
    }

    private func placed(_ status: RunStatus) -> AssignedStatus {
        AssignedStatus(status, workerID: workerID, generation: lastGeneration)
    }

    private mutating func tell(_ record: StatusRecord) {
        if !statuses.isOutdated(record) { effects.append(.write(record)) }
    }
}

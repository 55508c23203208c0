import KafkaText

/// What makes a worker one of several: it follows the config topic, runs its part of what that has,
/// and tells the others how it goes.
///
///     config topic ──► read ──► changes of the worker ◄── assigned ◄── the group
///     update ──► statuses to write; the number of an assignment whose rest has stopped
///
/// An assignment is taken up once the config topic was read as far as the leader had read it.
public struct ClusterCore: Sendable {
    /// What the shell has to do.
    public enum Effect: Sendable, Equatable {
        /// Write to the status topic.
        case write(StatusRecord)
        /// Tell the group that all has stopped which the assignment took away.
        case released(UInt64)
        /// Tell the group what there is to share, and how far that was read.
        case know(ClusterCatalog)
        /// Have the leader write the configs of a connector's tasks, as long as the start of the
        /// number waits for them.
        case publish(String, [[String: String]], number: UInt64)
        /// Change the level of a logger.
        case setLevel(String, level: String)
    }

    /// `HOST:PORT`, as statuses name the worker.
    private let workerID: String
    public private(set) var catalog = ClusterCatalog()
    public private(set) var sessionKey: SessionKey?
    /// The state of everything, whoever runs it.
    public var statuses = StatusBoard()
    package private(set) var assignment: GroupAssignment?
    /// The last one in which the worker was a member.
    private var lastGeneration: Int32 = 0
    /// The assignment that waits for the config topic.
    private var next: GroupAssignment?
    private var releasing: UInt64?
    private var isStopping = false
    /// Configs of tasks that were not committed yet.
    private var uncommitted = UTF8Dictionary<[Int: [String: String]]>()
    private var fencings = FencingLedger()
    /// Also of connectors that are still to come.
    private var targets = UTF8Dictionary<TargetState>()
    private var isLive = false
    /// What the group was last told.
    private var told: ClusterCatalog?
    private var writtenConnectors = UTF8Dictionary<RunStatus>()
    private var writtenTasks: [TaskID: RunStatus] = [:]
    private var effects: [Effect] = []

    public init(workerID: String) { self.workerID = workerID }

    // MARK: The config topic

    /// All that was in the topic when the worker began has been read: what comes now is news.
    public mutating func begin() { isLive = true }

    /// Applies a record of the config topic.
    ///
    /// - Parameter record: nil for one that cannot be understood.
    public mutating func read(
        _ record: ConfigRecord?, at offset: Int64, _ worker: inout WorkerCore
    ) {
        let before = catalog.all
        if let record { read(record, &worker) }
        catalog.offset = offset + 1
        if catalog.all != before { catalog.changedAt = offset + 1 }
    }

    private mutating func read(_ record: ConfigRecord, _ worker: inout WorkerCore) {
        switch record {
        case .connector(let name, let config?):
            catalog.all.connectors.insert(name)
            let target = targets[name] ?? .started
            worker.apply(.connector(name, config: config, target: target))
        case .connector(let name, nil):
            catalog.all.connectors.remove(name)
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
            // Compaction has left a part: the connector's owner has to write them all again.
            setTasks(name, 0)
            worker.apply(.tasks(name, []))
            worker.apply(.connector(name, config: config))
        }
    }

    private mutating func setTasks(_ name: String, _ count: Int) {
        catalog.all.tasks = catalog.all.tasks.filter { !$0.belongs(to: name) }
        for number in 0..<count { catalog.all.tasks.insert(TaskID(name, number)) }
    }

    /// What the leader has to do before the tasks of an exactly-once source may begin; nil for
    /// nothing.
    public func fencing(of name: String) -> FencingRound? {
        fencings.round(for: name, tasks: catalog.all.tasks.count { $0.belongs(to: name) })
    }

    /// The states of a connector and its tasks, wherever they run; nil before anybody has told any.
    public func status(of name: String) -> ConnectorStatus? {
        guard catalog.all.connectors.contains(name), var status = statuses.status(of: name) else {
            return nil
        }
        status.tasks.removeAll { !catalog.all.tasks.contains(TaskID(name, $0.number)) }
        return status
    }

    // MARK: The group

    /// Whether this worker decides for all.
    public var isLeader: Bool { assignment?.leadership != nil }

    /// Address of the REST API of the worker that decides for all; nil while there is none.
    public var leaderURL: String? {
        assignment.flatMap { $0.generation < 0 || $0.leaderURL.isEmpty ? nil : $0.leaderURL }
    }

    /// Address of the worker that runs something, as the leader knows it.
    public func owner(of connector: String) -> String? {
        assignment?.leadership?.connectors[connector]
    }
    public func owner(of task: TaskID) -> String? { assignment?.leadership?.tasks[task] }

    /// Takes in what the worker is to run.
    package mutating func assigned(_ new: GroupAssignment) { if !isStopping { next = new } }

    /// Has everything stop for good; `released` comes with the number.
    public mutating func stop(number: UInt64) {
        isStopping = true
        next = GroupAssignment(number: number, share: WorkerShare(), generation: -1)
    }

    // MARK: What the worker has to tell

    /// A connector that was started needs other tasks.
    public mutating func publish(_ change: ConfigChange, number: UInt64) {
        if case .tasks(let name, let configs) = change {
            effects.append(.publish(name, configs, number: number))
        }
    }

    /// A task is the first to use a topic, as far as it knows.
    ///
    /// - Parameter atMs: now, in milliseconds since the epoch.
    public mutating func noteTopic(_ topic: String, of task: TaskID, atMs: Int64) {
        guard !statuses.topics(of: task.connector).contains(topic) else { return }
        tell(.topic(topic, connector: task.connector, found: (task.number, atMs)))
    }

    // MARK: What follows

    /// What there is to do after any change of the worker, in order.
    public mutating func update(_ worker: inout WorkerCore) -> [Effect] {
        if let new = next, catalog.offset >= new.configOffset || new.share.isEmpty {
            next = nil
            assignment = new
            if new.generation >= 0 { lastGeneration = new.generation }
            releasing = new.number
            worker.own(new.share)
            if let leadership = new.leadership { lead(leadership, new) }
        }
        if isLive, told != catalog {
            told = catalog
            effects.append(.know(catalog))
        }
        tellStatuses(worker)
        if let number = releasing, worker.hasReleasedTheRest {
            releasing = nil
            effects.append(.released(number))
        }
        defer { effects = [] }
        return effects
    }

    /// Tidies the statuses, and says what waits for a lost worker.
    private mutating func lead(_ leadership: WorkerGroup.Leadership, _ new: GroupAssignment) {
        effects += statuses.leftovers(of: catalog.all).map { .write($0) }
        let trace =
            "Its worker has left the group. Another one takes over in \(new.delayMs) ms, unless "
            + "it comes back before (scheduled.rebalance.max.delay.ms)"
        func status(_ old: PlacedStatus?) -> PlacedStatus {
            PlacedStatus(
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

    private mutating func tellStatuses(_ worker: WorkerCore) {
        let share = assignment?.share ?? WorkerShare()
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

    private func placed(_ status: RunStatus) -> PlacedStatus {
        PlacedStatus(status, workerID: workerID, generation: lastGeneration)
    }

    private mutating func tell(_ record: StatusRecord) {
        if !statuses.isOutdated(record) { effects.append(.write(record)) }
    }
}

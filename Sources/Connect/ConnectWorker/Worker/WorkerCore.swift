import KafkaText

/// What one worker runs: connectors, their tasks, and the state of each.
///
/// Changes are applied, effects come out, and the shell reports how they went. For each connector:
///
///     change ──► start ──► started(task configs) ──► tasks that differ stop ──► new tasks start
///     pause  ──► tasks pause            stop, removal ──► tasks stop, and are forgotten
///
/// A worker that shares the work with others knows all connectors and tasks, and runs those that it
/// owns.
///
/// Invariants: of one task at most one run is under way; a run is stopped once, and its end is
/// awaited before another begins; a failed connector or task does nothing until it is restarted.
public struct WorkerCore: Sendable {
    /// What the shell has to do.
    public enum Effect: Sendable, Equatable {
        /// Make the connector of this config, ask it for the configs of its tasks, and call
        /// `connectorStarted` with the same number.
        case startConnector(String, config: [String: String], number: UInt64)
        /// Run a task, and call `taskIsRunning` and in the end `taskEnded` with the run.
        case startTask(TaskID, config: [String: String], run: UInt64, isPaused: Bool)
        /// Have a run move no more records, or again.
        case pauseTask(run: UInt64)
        case resumeTask(run: UInt64)
        case stopTask(run: UInt64)
        /// The connector has settled: nothing that was asked for is under way any more. The failure
        /// is that of its start.
        case settled(waiter: UInt64, failure: String?)
    }

    struct TaskState: Sendable {
        var status = RunStatus(.unassigned)
        /// The run that is under way.
        var run: UInt64?
        var isStopping = false
        /// It is to be started, once no run is under way.
        var isDue = true
        /// What the run was last told.
        var isPaused = false
    }

    struct Connector: Sendable {
        var config: [String: String]
        var target: TargetState
        var status = RunStatus(.unassigned)
        /// It is to be started, once its target is that.
        var isDue = true
        /// Number of the start that is under way, until the configs of its tasks are applied.
        var start: UInt64?
        var lastStart: UInt64?
        /// Why the last start failed, until those who wait for it know.
        var startFailure: String?
        /// The config that the tasks were made for.
        var appliedConfig: [String: String]?
        var taskConfigs: [[String: String]] = []
        /// The tasks are of other configs than those above.
        var replacesTasks = false
        var tasks: [TaskState] = []
        var isRemoved = false
        var waiters: [UInt64] = []
        var topics = UTF8Set()
    }

    var connectors = UTF8Dictionary<Connector>()
    /// What this worker is to run; nil for everything.
    private(set) var share: WorkerShare?
    private(set) var runs: [UInt64: TaskID] = [:]
    private var lastNumber: UInt64 = 0
    private var effects: [Effect] = []

    /// A worker with nothing to run.
    ///
    /// - Parameter share: what it is to run of all that it will know; nil for everything.
    public init(share: WorkerShare? = nil) { self.share = share }

    /// What there is to do since the last call, in order.
    public mutating func takeEffects() -> [Effect] {
        defer { effects = [] }
        return effects
    }

    private mutating func nextNumber() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }

    // MARK: What is wanted

    /// Applies a change. Those of connectors that are not there have no effect.
    public mutating func apply(_ change: ConfigChange) {
        switch change {
        case .connector(let name, let config, let target):
            if connectors[name] == nil {
                connectors[name] = Connector(config: config, target: target)
            } else if connectors[name]?.isRemoved == true {
                renew(name, config, target)
            } else {
                connectors[name]?.config = config
                connectors[name]?.isDue = true
            }
            settle(name)
        case .tasks(let name, let configs):
            connectors[name]?.start = nil
            let config = connectors[name]?.config
            connectors[name]?.appliedConfig = config
            connectors[name]?.taskConfigs = configs
            connectors[name]?.replacesTasks = true
            settle(name)
        case .target(let name, let target):
            // What is stopped has lost its tasks.
            if connectors[name]?.target == .stopped, target != .stopped {
                connectors[name]?.isDue = true
            }
            connectors[name]?.target = target
            settle(name)
        case .removed(let name):
            connectors[name]?.isRemoved = true
            settle(name)
        }
    }

    /// A connector that was removed comes again before its tasks have ended.
    private mutating func renew(
        _ name: String, _ config: [String: String], _ target: TargetState
    ) {
        let old = connectors[name]
        var new = Connector(config: config, target: target)
        new.tasks = old?.tasks ?? []
        new.waiters = old?.waiters ?? []
        new.replacesTasks = true
        connectors[name] = new
    }

    /// Changes what this worker is to run: the rest stops, and what is new starts.
    public mutating func own(_ share: WorkerShare) {
        self.share = share
        for name in connectors.keys.sortedByBytes() {
            if !owns(name) {
                connectors[name]?.start = nil
                connectors[name]?.isDue = true
                connectors[name]?.status = RunStatus(.unassigned)
            }
            for number in connectors[name]?.tasks.indices ?? 0..<0 {
                let id = TaskID(name, number)
                guard !owns(id) else { continue }
                guard task(id)?.run == nil else {
                    stopTask(id)
                    continue
                }
                connectors[name]?.tasks[number] = TaskState()
            }
            settle(name)
        }
    }

    /// Whether nothing is under way but what this worker is to run.
    public var hasReleasedTheRest: Bool { runs.values.allSatisfy { owns($0) } }

    /// Whether a connector or task is this worker's to run.
    public func owns(_ connector: String) -> Bool { share?.connectors.contains(connector) ?? true }
    public func owns(_ task: TaskID) -> Bool { share?.tasks.contains(task) ?? true }

    /// Has a connector say again what tasks it needs, unless it was started again since the start
    /// of this number. Tasks that stay the same go on.
    public mutating func refresh(_ name: String, after number: UInt64) {
        guard let connector = connectors[name], connector.lastStart == number, owns(name),
            connector.status.state == .running
        else { return }
        connectors[name]?.isDue = true
        settle(name)
    }

    /// Whether the answer to a start is still wanted.
    public func awaitsTasks(_ name: String, number: UInt64) -> Bool {
        connectors[name]?.start == number
    }

    /// Starts a connector, or some of its tasks, anew.
    public mutating func restart(_ name: String, connector: Bool, tasks: [Int]) {
        guard connectors[name] != nil else { return }
        if connector, owns(name) {
            connectors[name]?.isDue = true
            connectors[name]?.status = RunStatus(.restarting)
        }
        for number in tasks
        where connectors[name]?.tasks.indices.contains(number) == true
            && owns(TaskID(name, number))
        {
            connectors[name]?.tasks[number].isDue = true
            connectors[name]?.tasks[number].status = RunStatus(.restarting)
            stopTask(TaskID(name, number))
        }
        settle(name)
    }

    /// Has the effect `settled` come with this number, at once where nothing is under way.
    public mutating func whenSettled(_ name: String, waiter: UInt64) {
        guard connectors[name] != nil else {
            effects.append(.settled(waiter: waiter, failure: nil))
            return
        }
        connectors[name]?.waiters.append(waiter)
        settle(name)
    }

    // MARK: What has happened

    /// A connector has said what tasks it needs, or why it cannot start.
    ///
    /// - Returns: a change to be applied, where the tasks have to be others than before.
    public mutating func connectorStarted(
        _ name: String, number: UInt64, _ outcome: Result<[[String: String]], RunFailure>
    ) -> ConfigChange? {
        guard var connector = connectors[name], connector.start == number else { return nil }
        switch outcome {
        case .failure(let failure):
            connector.status = RunStatus(.failed, trace: failure.trace)
            connector.startFailure = failure.trace
        case .success(let configs):
            connector.status = RunStatus(.running)
            let isSame =
                connector.taskConfigs.elementsEqual(configs, by: Self.haveSameValues)
                && connector.appliedConfig.map { Self.haveSameValues($0, connector.config) } == true
            if !isSame {
                connectors[name] = connector
                return .tasks(name, configs)
            }
        }
        connector.start = nil
        connectors[name] = connector
        settle(name)
        return nil
    }

    /// Compares by bytes: `==` would miss a change between two Unicode spellings of a path.
    private static func haveSameValues(_ a: [String: String], _ b: [String: String]) -> Bool {
        a.mapValues { UTF8Key($0) } == b.mapValues { UTF8Key($0) }
    }

    /// A run moves records, or is paused.
    public mutating func taskIsRunning(run: UInt64, isPaused: Bool) {
        guard let id = runs[run], connectors[id.connector]?.tasks[id.number].isStopping == false
        else { return }
        connectors[id.connector]?.tasks[id.number].status =
            RunStatus(isPaused ? .paused : .running)
    }

    /// A run is over: it was stopped, or has failed.
    public mutating func taskEnded(run: UInt64, failure: RunFailure?) {
        guard let id = runs.removeValue(forKey: run), var task = task(id) else { return }
        // A failure while it was stopped is of no interest: nobody runs it any more.
        if let failure, !task.isStopping {
            task.status = RunStatus(.failed, trace: failure.trace)
        } else if task.status.state != .restarting {
            task.status = RunStatus(.unassigned)
        }
        task.run = nil
        // Whoever stopped it may want it again by now.
        if task.isStopping { task.isDue = true }
        task.isStopping = false
        connectors[id.connector]?.tasks[id.number] = task
        settle(id.connector)
    }

    private func task(_ id: TaskID) -> TaskState? {
        guard let tasks = connectors[id.connector]?.tasks, tasks.indices.contains(id.number) else {
            return nil
        }
        return tasks[id.number]
    }

    // MARK: From what is to what is wanted

    private mutating func settle(_ name: String) {
        guard let connector = connectors[name] else { return }
        if connector.isRemoved || connector.target == .stopped {
            guard stopAllTasks(name) else { return }
            tell(connector.waiters, nil)
            forgetTasks(name)
            if connector.isRemoved { connectors[name] = nil }
            return
        }
        guard connector.start == nil else { return }
        if connector.isDue, connector.target == .started, owns(name) {
            let number = nextNumber()
            connectors[name]?.isDue = false
            connectors[name]?.start = number
            connectors[name]?.lastStart = number
            effects.append(.startConnector(name, config: connector.config, number: number))
            return
        }
        if connector.replacesTasks {
            guard stopAllTasks(name) else { return }
            connectors[name]?.replacesTasks = false
            connectors[name]?.tasks = connector.taskConfigs.map { _ in TaskState() }
        }
        passOnTarget(name)
        guard startTasks(name) else { return }
        connectors[name]?.waiters = []
        connectors[name]?.startFailure = nil
        tell(connector.waiters, connector.startFailure)
    }

    private mutating func tell(_ waiters: [UInt64], _ failure: String?) {
        effects += waiters.map { Effect.settled(waiter: $0, failure: failure) }
    }

    /// Whether no run is under way.
    private mutating func stopAllTasks(_ name: String) -> Bool {
        let numbers = connectors[name]?.tasks.indices ?? 0..<0
        for number in numbers { stopTask(TaskID(name, number)) }
        return connectors[name]?.tasks.allSatisfy { $0.run == nil } ?? true
    }

    private mutating func stopTask(_ id: TaskID) {
        guard let task = task(id), let run = task.run, !task.isStopping else { return }
        connectors[id.connector]?.tasks[id.number].isStopping = true
        effects.append(.stopTask(run: run))
    }

    private mutating func forgetTasks(_ name: String) {
        connectors[name]?.tasks = []
        connectors[name]?.taskConfigs = []
        connectors[name]?.appliedConfig = nil
        connectors[name]?.replacesTasks = false
        connectors[name]?.waiters = []
        connectors[name]?.start = nil
        connectors[name]?.status = RunStatus(.stopped)
    }

    /// Has runs pause or resume as the connector does.
    private mutating func passOnTarget(_ name: String) {
        guard let connector = connectors[name] else { return }
        let isPaused = connector.target == .paused
        if connector.status.state != .failed, owns(name) {
            connectors[name]?.status = RunStatus(isPaused ? .paused : .running)
        }
        for (number, task) in connector.tasks.enumerated() {
            guard let run = task.run, !task.isStopping, task.isPaused != isPaused else { continue }
            connectors[name]?.tasks[number].isPaused = isPaused
            effects.append(isPaused ? .pauseTask(run: run) : .resumeTask(run: run))
        }
    }

    /// Starts what is due; whether nothing that is due has to wait for a run's end.
    private mutating func startTasks(_ name: String) -> Bool {
        guard let connector = connectors[name] else { return true }
        var isDone = true
        for (number, task) in connector.tasks.enumerated()
        where task.isDue && owns(TaskID(name, number)) {
            guard task.run == nil else {
                isDone = false
                continue
            }
            let run = nextNumber()
            runs[run] = TaskID(name, number)
            connectors[name]?.tasks[number].run = run
            connectors[name]?.tasks[number].isDue = false
            connectors[name]?.tasks[number].isPaused = connector.target == .paused
            effects.append(
                .startTask(
                    TaskID(name, number),
                    config: connector.config.merging(connector.taskConfigs[number]) { $1 },
                    run: run,
                    isPaused: connector.target == .paused))
        }
        return isDone
    }
}

/// Why a connector or task cannot go on.
public struct RunFailure: Error, Sendable, Equatable, CustomStringConvertible {
    /// What a person reads in the status: the error and where it came from.
    public let trace: String

    public init(_ trace: String) { self.trace = trace }

    public var description: String { trace }
}

import KafkaText

/// The state machine for a worker's connectors and tasks.
///
/// It applies changes and emits effects; the I/O shell performs them and reports the outcomes. For
/// each connector:
///
///     change ──► start ──► started(task configs) ──► tasks that differ stop ──► new tasks start
///     pause  ──► tasks pause            stop, removal ──► tasks stop, and are forgotten
///
/// A distributed worker tracks all connectors and tasks, but runs only those assigned to it.
///
/// Invariants: a task has at most one active run; a run is stopped only once, and must end before
/// the next one starts; a failed connector or task stays idle until it is restarted.
public struct WorkerCore: Sendable {
    /// An action for the I/O shell to perform.
    public enum Effect: Sendable, Equatable {
        /// Generate the connector's task configs from this config, then call `connectorStarted`
        /// with the same number.
        case startConnector(String, config: [String: String], number: UInt64)
        /// Run a task. Call `taskIsRunning` once it has started and `taskEnded` when it ends, both
        /// with `run`.
        case startTask(TaskID, config: [String: String], run: UInt64, isPaused: Bool)
        /// Pause the record processing of the task instance `run` until `resumeTask`.
        case pauseTask(run: UInt64)
        case resumeTask(run: UInt64)
        case stopTask(run: UInt64)
        /// Resume the caller `waiter`: the connector and its tasks have finished the requested
        /// starts and stops. `failure` is the connector's startup error, if any.
        case settled(waiter: UInt64, failure: String?)
    }

    struct TaskState: Sendable {
        var status = RunStatus(.unassigned)
        /// The number that identifies the task's running instance, or nil if it is not running.
        var run: UInt64?
        var isStopping = false
        /// Whether the task should start as soon as its previous instance, if any, has ended.
        var isDue = true
        /// Whether the task's running instance was last instructed to pause.
        var isPaused = false
    }

    struct Connector: Sendable {
        var config: [String: String]
        var target: TargetState
        var status = RunStatus(.unassigned)
        /// Whether the connector should start as soon as its target state is `started`.
        var isDue = true
        /// The number that identifies the connector's start in progress, or nil if there is none.
        /// It is cleared when the resulting task configs are applied, or the start fails.
        var start: UInt64?
        var lastStart: UInt64?
        /// The error of the connector's last start, kept until the callers that wait for it are
        /// notified.
        var startFailure: String?
        /// Whether a start has succeeded here since the last change of config or restart.
        var hasStarted = false
        /// The error of the last start if it is being retried, and the number of such starts in a
        /// row.
        var retry: (trace: String, attempts: Int)?
        /// The connector config that the task configs were generated from.
        var appliedConfig: [String: String]?
        var taskConfigs: [[String: String]] = []
        /// Whether the current tasks must be replaced because `taskConfigs` changed.
        var replacesTasks = false
        var tasks: [TaskState] = []
        var isRemoved = false
        var waiters: [UInt64] = []
        var topics = UTF8Set()

        /// Requests a start that counts as the first, so that an error may fail the connector.
        mutating func requestStart() {
            isDue = true
            hasStarted = false
            retry = nil
        }
    }

    var connectors = UTF8Dictionary<Connector>()
    /// This worker's assignment, or nil to run everything.
    private(set) var share: WorkSet?
    private(set) var runs: [UInt64: TaskID] = [:]
    /// The connectors of the Java instances that have not ended, by the number of their start.
    var instances: [UInt64: String] = [:]
    private var lastNumber: UInt64 = 0
    private var effects: [Effect] = []

    /// Creates a worker with no connectors.
    ///
    /// - Parameter share: its initial assignment, or nil to run everything.
    public init(share: WorkSet? = nil) { self.share = share }

    /// Returns the effects emitted since the last call, in order.
    public mutating func takeEffects() -> [Effect] {
        defer { effects = [] }
        return effects
    }

    private mutating func nextNumber() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }

    // MARK: Desired state

    /// Applies a change. Changes to unknown connectors are ignored.
    public mutating func apply(_ change: ConfigChange) {
        switch change {
        case .connector(let name, let config, let target):
            if connectors[name] == nil {
                connectors[name] = Connector(config: config, target: target)
            } else if connectors[name]?.isRemoved == true {
                renew(name, config, target)
            } else {
                connectors[name]?.config = config
                connectors[name]?.requestStart()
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
            // A stopped connector has no tasks, so it must start again to regenerate them.
            if connectors[name]?.target == .stopped, target != .stopped {
                connectors[name]?.requestStart()
            }
            connectors[name]?.target = target
            settle(name)
        case .removed(let name):
            connectors[name]?.isRemoved = true
            settle(name)
        }
    }

    /// Recreates a removed connector whose old tasks have not ended yet.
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

    /// Sets this worker's assignment, stopping revoked work and starting new work.
    public mutating func own(_ share: WorkSet) {
        self.share = share
        for name in connectors.keys.sortedByBytes() {
            if !owns(name) {
                connectors[name]?.start = nil
                connectors[name]?.requestStart()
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

    /// Whether all tasks and Java connector instances that are not assigned to this worker have
    /// stopped.
    public var hasReleasedUnassigned: Bool {
        runs.values.allSatisfy { owns($0) } && instances.values.allSatisfy { owns($0) }
    }

    /// Returns whether a connector is assigned to this worker.
    public func owns(_ connector: String) -> Bool { share?.connectors.contains(connector) ?? true }
    public func owns(_ task: TaskID) -> Bool { share?.tasks.contains(task) ?? true }

    /// Restarts a connector, some of its tasks, or both.
    public mutating func restart(_ name: String, connector: Bool, tasks: [Int]) {
        guard connectors[name] != nil else { return }
        if connector, owns(name) {
            connectors[name]?.requestStart()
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

    /// Requests a `settled` effect for `waiter` once the connector and its tasks have finished the
    /// requested starts and stops, or immediately if none is in progress.
    public mutating func whenSettled(_ name: String, waiter: UInt64) {
        guard connectors[name] != nil else {
            effects.append(.settled(waiter: waiter, failure: nil))
            return
        }
        connectors[name]?.waiters.append(waiter)
        settle(name)
    }

    // MARK: Events

    /// Reports that the task instance `run` is processing records, or is paused and writes nothing
    /// more. The error that it is retrying stays.
    public mutating func taskIsRunning(run: UInt64, isPaused: Bool) {
        guard let id = runs[run], task(id)?.isStopping == false else { return }
        connectors[id.connector]?.tasks[id.number].status.state = isPaused ? .paused : .running
    }

    /// Reports the error that the task instance `run` is retrying, or nil once it has recovered.
    /// A task that is retrying its start counts as running or paused.
    public mutating func taskIsRetrying(run: UInt64, _ trace: String?) {
        guard let id = runs[run], let task = task(id), !task.isStopping else { return }
        connectors[id.connector]?.tasks[id.number].status.trace = trace
        if trace != nil, [.unassigned, .restarting].contains(task.status.state) {
            taskIsRunning(run: run, isPaused: task.isPaused)
        }
    }

    /// Reports why the task instance `run` is not running, although it will start again by itself.
    package mutating func taskIsInterrupted(run: UInt64, _ trace: String) {
        guard let id = runs[run], task(id)?.isStopping == false else { return }
        connectors[id.connector]?.tasks[id.number].status = RunStatus(.restarting, trace: trace)
    }

    /// Reports that the task instance `run` has stopped or failed.
    public mutating func taskEnded(run: UInt64, failure: RunFailure?) {
        guard let id = runs.removeValue(forKey: run), var task = task(id) else { return }
        // Ignore a failure during shutdown, since the task is no longer wanted here.
        if let failure, !task.isStopping {
            task.status = RunStatus(.failed, trace: failure.trace)
        } else if task.status != RunStatus(.restarting) {
            task.status = RunStatus(.unassigned)
        }
        task.run = nil
        // Let a task that the worker stopped start again, in case it was restarted or reassigned to
        // this worker in the meantime.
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

    // MARK: Reconciliation

    /// Starts, stops and pauses a connector and its tasks as its state requires.
    mutating func settle(_ name: String) {
        guard let connector = connectors[name] else { return }
        if connector.isRemoved || connector.target == .stopped {
            // A start in progress may never report, and must not block the next one.
            connectors[name]?.start = nil
            guard stopAllTasks(name) else { return }
            notifyWaiters(connector.waiters, nil)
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
        applyTargetState(name)
        guard startTasks(name) else { return }
        connectors[name]?.waiters = []
        connectors[name]?.startFailure = nil
        notifyWaiters(connector.waiters, connector.startFailure)
    }

    private mutating func notifyWaiters(_ waiters: [UInt64], _ failure: String?) {
        effects += waiters.map { Effect.settled(waiter: $0, failure: failure) }
    }

    /// Requests that all of a connector's tasks stop. Returns whether all have already ended.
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
        connectors[name]?.status = RunStatus(.stopped)
    }

    /// Pauses or resumes a connector's running tasks to match its target state.
    private mutating func applyTargetState(_ name: String) {
        guard let connector = connectors[name] else { return }
        let isPaused = connector.target == .paused
        if connector.status.state != .failed, owns(name) {
            connectors[name]?.status = RunStatus(
                isPaused ? .paused : .running, trace: connector.retry?.trace)
        }
        for (number, task) in connector.tasks.enumerated() {
            guard let run = task.run, !task.isStopping, task.isPaused != isPaused else { continue }
            connectors[name]?.tasks[number].isPaused = isPaused
            effects.append(isPaused ? .pauseTask(run: run) : .resumeTask(run: run))
        }
    }

    /// Starts a connector's new and restarted tasks. Returns false if one must still wait for its
    /// previous instance to end.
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

/// A fatal error of a connector or task.
public struct RunFailure: Error, Sendable, Equatable, CustomStringConvertible {
    /// The error and its origin, as shown in the status.
    public let trace: String

    public init(_ trace: String) { self.trace = trace }

    public var description: String { trace }
}

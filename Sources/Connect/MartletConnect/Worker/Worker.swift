import ConnectCore
import ConnectWorkerCore
import Foundation
import KafkaConfig
import KafkaTLS
import KafkaText
import Logging
import Synchronization

/// The I/O shell around `WorkerCore`. It runs tasks, and lets callers wait until their requests
/// have taken effect.
final class Worker: Sendable {
    private struct State {
        var core: WorkerCore
        /// Nil in standalone mode.
        var cluster: ClusterCore?
        var waiters: [UInt64: CheckedContinuation<String?, Never>] = [:]
        var lastWaiter: UInt64 = 0
    }
    /// A running task.
    private struct Run {
        let id: TaskID
        let gate: PauseGate
        let work: Task<Void, Never>
        let runtime: ConnectorRuntime
    }

    /// The configs that a task's own is merged from, which Java tasks receive separately.
    struct TaskConfigs: Sendable {
        let connector: [String: String]
        let task: [String: String]
        /// The number of the connector's tasks.
        let count: Int
    }

    let environment: WorkerEnvironment
    let taskExits = TaskExits()
    /// The input records that each task has missed since the worker started.
    let missedRecords = Mutex<[TaskID: Int64]>([:])
    /// Whether each task of a mirror has copied all records of its partitions.
    let caughtUp = Mutex<[TaskID: Bool]>([:])
    private let state: Mutex<State>
    private let runs = Mutex<[UInt64: Run]>([:])
    /// The connection to the group, or nil in standalone mode.
    private let cluster = Mutex<WorkerCluster?>(nil)
    private let javaConnectors = JavaConnectors()
    /// The effects that `WorkerCore` has emitted, in order.
    private let effects = AsyncStream<WorkerCore.Effect>.makeStream()

    /// The effects that `ClusterCore` has emitted, in order.
    let clusterEffects = AsyncStream<ClusterCore.Effect>.makeStream()

    /// - Parameter cluster: the group state of a distributed worker, or nil in standalone mode.
    init(_ environment: WorkerEnvironment, cluster: ClusterCore? = nil) {
        self.environment = environment
        let core = WorkerCore(share: cluster == nil ? nil : WorkSet())
        state = Mutex(State(core: core, cluster: cluster))
    }

    /// Performs the core's effects until `stop` is called.
    func run() async {
        for await effect in effects.stream { perform(effect) }
    }

    private var log: Logger { environment.log }

    // MARK: Core

    /// Runs `body` on the worker's state machine under its lock, and enqueues the resulting
    /// effects.
    @discardableResult
    func update<Value: Sendable>(_ body: @Sendable (inout WorkerCore) -> Value) -> Value {
        state.withLock { state in
            let value = body(&state.core)
            runEffects(&state)
            return value
        }
    }

    /// Runs `body` on the group and worker state machines under their lock, and enqueues the
    /// resulting effects. For distributed mode only.
    @discardableResult
    func updateCluster<Value: Sendable>(
        _ body: @Sendable (inout ClusterCore, inout WorkerCore) -> Value
    ) -> Value {
        state.withLock { state in
            guard var cluster = state.cluster else {
                preconditionFailure("a standalone worker has no cluster state")
            }
            // Clear the stored copy of the cluster state while it is mutated, so that copy-on-write
            // does not copy its potentially large collections.
            state.cluster = nil
            let value = body(&cluster, &state.core)
            state.cluster = cluster
            runEffects(&state)
            return value
        }
    }

    private func runEffects(_ state: inout State) {
        for effect in state.cluster?.update(&state.core) ?? [] {
            clusterEffects.continuation.yield(effect)
        }
        for effect in state.core.takeEffects() { effects.continuation.yield(effect) }
        javaConnectors.follow(state.core)
    }

    /// Runs `body` on the worker's state machine, and waits until the connector and its tasks have
    /// finished the resulting starts and stops.
    ///
    /// - Returns: the error if the connector failed to start, otherwise nil.
    func settle(
        _ name: String, _ body: @Sendable (inout WorkerCore) -> Void
    ) async -> String? {
        await withCheckedContinuation { continuation in
            let waiter = state.withLock { state in
                state.lastWaiter += 1
                state.waiters[state.lastWaiter] = continuation
                return state.lastWaiter
            }
            update { core in
                body(&core)
                core.whenSettled(name, waiter: waiter)
            }
        }
    }

    /// Stops all connectors and waits for their tasks to end. This discards the task configs, so
    /// they must not be queried afterwards.
    func stop() async {
        await withTaskGroup(of: Void.self) { group in
            for name in update({ $0.names }) {
                group.addTask { _ = await self.settle(name) { $0.apply(.target(name, .stopped)) } }
            }
        }
        await stopJava()
        finish()
    }

    /// Stops the instances of Java connectors, then the JVM. Call it after all tasks have stopped.
    func stopJava() async {
        await javaConnectors.stop()
        await environment.java?.close()
    }

    /// The connection to the worker's group, or nil in standalone mode.
    var group: WorkerCluster? { cluster.withLock { $0 } }

    /// Sets the connection to the worker's group, which source tasks use for offset topics and
    /// zombie fencing.
    func join(_ cluster: WorkerCluster) { self.cluster.withLock { $0 = cluster } }

    /// Returns the offset storage of a source.
    ///
    /// - Parameter config: the connector config, with its variables resolved.
    func offsets(for config: [String: String]) async throws -> any OffsetStorage {
        guard let group else { return environment.offsets }
        return try await group.ownTopics.storage(for: config)
    }

    /// Finishes the effect streams.
    func finish() {
        cluster.withLock { $0 = nil }
        effects.continuation.finish()
        clusterEffects.continuation.finish()
    }

    // MARK: Effects

    private func perform(_ effect: WorkerCore.Effect) {
        switch effect {
        case .startConnector(let name, let config, let number):
            Task { await self.startConnector(name, config, number) }
        case .startTask(let id, let config, let run, let isPaused):
            startTask(id, config, run, PauseGate(isPaused: isPaused))
        case .pauseTask(let run): setPaused(true, run)
        case .resumeTask(let run): setPaused(false, run)
        case .stopTask(let run): stopTask(run)
        case .settled(let waiter, let failure):
            state.withLock { $0.waiters.removeValue(forKey: waiter) }?.resume(returning: failure)
        }
    }

    /// Runs a Java connector's instance for the connector start `number`.
    func startJavaConnector(_ name: String, _ config: [String: String], _ number: UInt64) {
        guard update({ $0.startInstance(name, number: number) }) else { return }
        log.info("connector \(name) runs in the JVM")
        javaConnectors.start(name, number) { gate in
            await self.runJavaConnector(name, config, number, gate)
            self.update { $0.instanceEnded(number: number) }
        }
        // The connector may have been stopped or revoked before its instance was added.
        update { _ in }
    }

    /// Reports the outcome of the connector start `number` through `body`, and applies or publishes
    /// the new task configs that it returns.
    func finishStart(_ number: UInt64, _ body: (inout WorkerCore) -> ConfigChange?) {
        state.withLock { state in
            if let change = body(&state.core) {
                if state.cluster == nil {
                    state.core.apply(change)
                } else {
                    state.cluster?.publish(change, number: number)
                }
            }
            runEffects(&state)
        }
    }

    private func startTask(
        _ id: TaskID, _ config: [String: String], _ run: UInt64, _ gate: PauseGate
    ) {
        let configs = update { core in
            // If the task has been removed meanwhile, the effect that stops it follows.
            let tasks = core.taskConfigs(of: id.connector) ?? []
            return TaskConfigs(
                connector: core.config(of: id.connector) ?? config,
                task: tasks.indices.contains(id.number) ? tasks[id.number] : config,
                count: tasks.count)
        }
        let runtime =
            ConnectorRuntime(ofTask: configs.task)
            ?? environment.choice(for: configs.connector).runtime
        runs.withLock { runs in
            // Start the task while holding the lock on `runs`, so that its entry is added before
            // the task can end and remove it.
            let work = Task {
                let failure =
                    runtime == .java
                    ? await self.workInJava(id, configs, run, gate)
                    : await self.work(id, config, run, gate)
                _ = self.runs.withLock { $0.removeValue(forKey: run) }
                self.update { $0.taskEnded(run: run, failure: failure) }
            }
            runs[run] = Run(id: id, gate: gate, work: work, runtime: runtime)
        }
    }

    /// Runs a task until it ends. Returns its failure, if any.
    private func work(
        _ id: TaskID, _ config: [String: String], _ run: UInt64, _ gate: PauseGate
    ) async -> RunFailure? {
        var secrets = environment.secrets(of: config, resolved: config)
        let outcome = await result {
            try await environment.declared.waitWhileOutdated(id, run: run, in: self)
            let resolved = try environment.resolve(config)
            secrets = environment.secrets(of: config, resolved: resolved)
            let plugin = try environment.plugins.connector(resolved)
            let task = try await taskRun(id, plugin.kind, resolved, secrets, run, gate)
            let outcome = await result { try await plugin.run(task) }
            task.context.skipped.logTotal()
            await task.schemas.close()
            try outcome.get()
        }
        return failure(of: id, outcome, secrets)
    }

    private func workInJava(
        _ id: TaskID, _ configs: TaskConfigs, _ run: UInt64, _ gate: PauseGate
    ) async -> RunFailure? {
        let outcome = await result { try await runJavaTask(id, configs, run, gate) }
        return failure(of: id, outcome, environment.secrets(of: configs.connector))
    }

    private func failure(
        of id: TaskID, _ outcome: Result<Void, any Error>, _ secrets: Secrets
    ) -> RunFailure? {
        guard case .failure(let error) = outcome, !Task.isCancelled else { return nil }
        let failure = RunFailure(secrets.hide((error as? RunFailure)?.trace ?? error.reason))
        log.error(
            "task \(id) failed and will not run until it is restarted: \(failure.trace)",
            metadata: ["event": "task-failed"])
        taskExits.record(id)
        return failure
    }

    private func taskRun(
        _ id: TaskID, _ kind: ConnectorKind, _ config: [String: String], _ secrets: Secrets,
        _ run: UInt64, _ gate: PauseGate
    ) async throws -> TaskRun {
        let settings = environment.settings
        let errors = ErrorSettings(config)
        let context = TaskContext(
            id: id, log: log, secrets: secrets,
            showTrace: { trace in self.update { $0.taskIsRetrying(run: run, trace) } },
            countMissed: { count in self.missedRecords.withLock { $0[id, default: 0] += count } },
            showCaughtUp: { value in self.caughtUp.withLock { $0[id] = value } })
        var offsets = environment.offsets
        var takeover: TaskTakeover?
        if kind == .source {
            try await context.retrying(maxDelayMs: errors.maxDelay) {
                offsets = try await self.offsets(for: config)
                takeover = try await group?.takeover(id, run: run, config)
            }
        }
        return TaskRun(
            id: id, config: config, worker: settings,
            clients: ClientConfigs(worker: settings.properties, connector: config, log: log),
            pipeline: try RecordPipeline(
                config, worker: settings.properties, environment.catalog),
            errors: errors, offsets: offsets, takeover: takeover, gate: gate, context: context,
            secrets: secrets,
            started: { self.update { $0.taskIsRunning(run: run, isPaused: gate.isPaused) } },
            usesTopic: TopicUsageReporter(isOn: settings.tracksTopics) { topic in
                self.recordTopicUse(topic, id)
            }.record, finished: { self.environment.sourceEnded(id) },
            isCurrent: { self.runs.withLock { $0[run] != nil } })
    }

    /// Records that a task has written to or read from a topic.
    func recordTopicUse(_ topic: String, _ id: TaskID) {
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        state.withLock { state in
            state.core.recordTopicUse(topic, of: id.connector)
            state.cluster?.recordTopicUse(topic, of: id, atMs: now)
            runEffects(&state)
        }
    }

    private func setPaused(_ isPaused: Bool, _ run: UInt64) {
        guard let changed = runs.withLock({ $0[run] }) else { return }
        changed.gate.set(isPaused: isPaused)
        // A Java task reports its own pause, between two of its writes, and its resumption.
        guard changed.runtime == .native else { return }
        guard isPaused else { return update { $0.taskIsRunning(run: run, isPaused: false) } }
        Task {
            let lasts = await changed.gate.drain()
            update { if lasts() { $0.taskIsRunning(run: run, isPaused: true) } }
        }
    }

    private func stopTask(_ run: UInt64) {
        guard let stopped = runs.withLock({ $0[run] }) else { return }
        log.info("stopping task \(stopped.id)")
        stopped.work.cancel()
        // A Java task is never abandoned: `JavaRun` kills its JVM instead.
        guard stopped.runtime == .native else { return }
        let limit = environment.settings.stopTimeout + environment.settings.flushTimeout
        Task {
            // Abandon a task that does not stop in time.
            try await Task.sleep(for: limit)
            guard let late = runs.withLock({ $0.removeValue(forKey: run) }) else { return }
            log.error("task \(late.id) did not stop within \(limit); abandoning it")
            update { $0.taskEnded(run: run, failure: nil) }
        }
    }
}

/// A worker's settings and dependencies.
struct WorkerEnvironment: Sendable {
    let settings: WorkerSettings
    let plugins: PluginTable<ConnectorPlugin>
    let catalog: RecordPlugins
    let offsets: any OffsetStorage
    let variables: ConfigVariables
    /// Nil unless Java plugins are enabled.
    let java: JavaHost?
    let log: Logger
    /// Called when a task's source is permanently exhausted.
    let sourceEnded: @Sendable (TaskID) -> Void
    /// The configs of connectors that are known to run in other groups.
    var foreignConnectors: [[String: String]] = []
    /// The connectors that the program stores when it starts.
    var declared = DeclaredConfigs([])

    /// Returns a stored connector config ready for use, with its variables resolved.
    ///
    /// - Throws: `ConfigError` for a variable without a value, or a forbidden client override.
    func resolve(_ config: [String: String]) throws(ConfigError) -> [String: String] {
        try settings.overridePolicy.enforce(on: config)
        return try variables.resolve(config)
    }
}

/// Reports a task's active topics for topic tracking. Each topic is reported only once, although
/// `record` is called for every record.
private final class TopicUsageReporter: Sendable {
    private let isOn: Bool
    private let seen = Mutex(UTF8Set())
    private let report: @Sendable (String) -> Void

    init(isOn: Bool, _ report: @escaping @Sendable (String) -> Void) {
        self.isOn = isOn
        self.report = report
    }

    @Sendable func record(_ topic: String) {
        if isOn, seen.withLock({ $0.insert(topic).inserted }) { report(topic) }
    }
}

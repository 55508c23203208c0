import KafkaText
import ConnectCore
import ConnectWorker
import Foundation
import KafkaConfig
import Logging
import Synchronization

/// The worker's core with what it needs of the world: it runs tasks, and has callers wait for what
/// they asked for.
final class Worker: Sendable {
    private struct State {
        var core: WorkerCore
        /// Nil for a worker that shares nothing.
        var cluster: ClusterCore?
        var waiters: [UInt64: CheckedContinuation<String?, Never>] = [:]
        var lastWaiter: UInt64 = 0
    }
    /// A run that is under way.
    private struct Run {
        let id: TaskID
        let gate: PauseGate
        let work: Task<Void, Never>
    }

    let environment: WorkerEnvironment
    private let state: Mutex<State>
    private let runs = Mutex<[UInt64: Run]>([:])
    /// The others, for a worker that has some.
    private let cluster = Mutex<WorkerCluster?>(nil)
    /// What the core wants done, in its order.
    private let effects = AsyncStream<WorkerCore.Effect>.makeStream()

    /// What is to be done for the other workers, in its order.
    let clusterEffects = AsyncStream<ClusterCore.Effect>.makeStream()

    /// - Parameter cluster: for a worker that shares connectors with others.
    init(_ environment: WorkerEnvironment, cluster: ClusterCore? = nil) {
        self.environment = environment
        let core = WorkerCore(share: cluster == nil ? nil : WorkerShare())
        state = Mutex(State(core: core, cluster: cluster))
    }

    /// Does what the core wants done, until `stop`.
    func run() async {
        for await effect in effects.stream { perform(effect) }
    }

    private var log: Logger { environment.log }

    // MARK: The core

    /// Calls the core, and has done what it wants.
    @discardableResult
    func update<Value: Sendable>(_ body: @Sendable (inout WorkerCore) -> Value) -> Value {
        state.withLock { state in
            let value = body(&state.core)
            passOn(&state)
            return value
        }
    }

    /// Calls the core of a worker that shares connectors.
    @discardableResult
    func updateCluster<Value: Sendable>(
        _ body: @Sendable (inout ClusterCore, inout WorkerCore) -> Value
    ) -> Value {
        state.withLock { state in
            guard var cluster = state.cluster else {
                preconditionFailure("this worker shares nothing")
            }
            // In place: there may be much in it.
            state.cluster = nil
            let value = body(&cluster, &state.core)
            state.cluster = cluster
            passOn(&state)
            return value
        }
    }

    private func passOn(_ state: inout State) {
        for effect in state.cluster?.update(&state.core) ?? [] {
            clusterEffects.continuation.yield(effect)
        }
        for effect in state.core.takeEffects() { effects.continuation.yield(effect) }
    }

    /// Calls the core, and returns once nothing that concerns the connector is under way.
    ///
    /// - Returns: why the connector did not start, if it should have.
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

    /// Ends all tasks. Their configs are not to be asked for afterwards.
    func stop() async {
        await withTaskGroup(of: Void.self) { group in
            for name in update({ $0.names }) {
                group.addTask { _ = await self.settle(name) { $0.apply(.target(name, .stopped)) } }
            }
        }
        finish()
    }

    /// Has tasks find what they need of the other workers.
    func join(_ cluster: WorkerCluster) { self.cluster.withLock { $0 = cluster } }

    /// Where the offsets of a source are.
    ///
    /// - Parameter config: with what config providers have in the place of variables.
    func offsets(for config: [String: String]) async throws -> any OffsetStorage {
        guard let cluster = cluster.withLock({ $0 }) else { return environment.offsets }
        return try await cluster.ownTopics.storage(for: config)
    }

    /// No effect comes any more.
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
            startTask(id, config, run, PauseGate(isPaused: isPaused), isPaused)
        case .pauseTask(let run): setPaused(true, run)
        case .resumeTask(let run): setPaused(false, run)
        case .stopTask(let run): stopTask(run)
        case .settled(let waiter, let failure):
            state.withLock { $0.waiters.removeValue(forKey: waiter) }?.resume(returning: failure)
        }
    }

    private func startConnector(_ name: String, _ config: [String: String], _ number: UInt64) async
    {
        var secrets = Secrets(config, resolved: config)
        let outcome = await result { () -> [[String: String]] in
            let resolved = try environment.resolve(config)
            secrets = Secrets(config, resolved: resolved)
            let plugin = try environment.plugins.connector(resolved)
            let count = resolved["tasks.max"].flatMap { Int($0) } ?? 1
            let tasks = try await plugin.tasks(resolved, count).prefix(count)
            return tasks.map { own in
                config.merging(own) { $1 }.merging(["task.class": plugin.taskClassName]) { $1 }
            }
        }
        let answer = outcome.mapError { RunFailure(secrets.hide("\($0)")) }
        if case .failure(let failure) = answer {
            log.error("connector \(name) did not start: \(failure.trace)")
        }
        state.withLock { state in
            if let change = state.core.connectorStarted(name, number: number, answer) {
                if state.cluster == nil {
                    state.core.apply(change)
                } else {
                    state.cluster?.publish(change, number: number)
                }
            }
            passOn(&state)
        }
        if case .success = answer { await refreshLater(name, config, number) }
    }

    private func startTask(
        _ id: TaskID, _ config: [String: String], _ run: UInt64, _ gate: PauseGate, _ isPaused: Bool
    ) {
        runs.withLock { runs in
            // Within the lock: the end of a short run finds its entry.
            let work = Task {
                let failure = await self.work(id, config, run, gate)
                _ = self.runs.withLock { $0.removeValue(forKey: run) }
                self.update { $0.taskEnded(run: run, failure: failure) }
            }
            runs[run] = Run(id: id, gate: gate, work: work)
        }
    }

    /// Asks the connector again after a while, if it wants that: there may be more to read by then.
    private func refreshLater(
        _ name: String, _ config: [String: String], _ number: UInt64
    ) async {
        guard let resolved = try? environment.variables.resolve(config),
            let interval = try? environment.plugins.connector(resolved).refreshInterval(resolved)
        else { return }
        let pause = await result { try await Task.sleep(for: interval) }
        if case .success = pause { update { $0.refresh(name, after: number) } }
    }

    /// Runs a task to its end; returns why it failed.
    private func work(
        _ id: TaskID, _ config: [String: String], _ run: UInt64, _ gate: PauseGate
    ) async -> RunFailure? {
        var secrets = Secrets(config, resolved: config)
        let outcome = await result {
            let resolved = try environment.resolve(config)
            secrets = Secrets(config, resolved: resolved)
            let plugin = try environment.plugins.connector(resolved)
            let task = try await taskRun(id, plugin.kind, resolved, run, gate)
            let outcome = await result { try await plugin.run(task) }
            task.context.skipped.logTotal()
            await task.schemas.close()
            try outcome.get()
        }
        guard case .failure(let error) = outcome, !Task.isCancelled else { return nil }
        let failure = RunFailure(secrets.hide((error as? RunFailure)?.trace ?? "\(error)"))
        log.error("task \(id) has failed, and stays so until it is restarted: \(failure.trace)")
        return failure
    }

    private func taskRun(
        _ id: TaskID, _ kind: ConnectorKind, _ config: [String: String], _ run: UInt64,
        _ gate: PauseGate
    ) async throws -> TaskRun {
        let settings = environment.settings
        let isSource = kind == .source
        let cluster = cluster.withLock { $0 }
        return TaskRun(
            id: id, config: config, worker: settings,
            clients: ClientConfigs(worker: settings.properties, connector: config, log: log),
            pipeline: try RecordPipeline(
                config, worker: settings.properties, environment.catalog),
            errors: ErrorSettings(config),
            offsets: isSource ? try await offsets(for: config) : environment.offsets,
            takeover: isSource ? try await cluster?.takeover(id, run: run, config) : nil,
            gate: gate, context: TaskContext(id: id, log: log),
            started: { self.update { $0.taskIsRunning(run: run, isPaused: gate.isPaused) } },
            usesTopic: TopicNotes(isOn: settings.tracksTopics) { topic in
                self.noteTopic(topic, id)
            }.note, finished: { self.environment.sourceEnded(id) },
            isCurrent: { self.runs.withLock { $0[run] != nil } })
    }

    private func noteTopic(_ topic: String, _ id: TaskID) {
        let now = Int64(Date().timeIntervalSince1970 * 1000)
        state.withLock { state in
            state.core.noteTopic(topic, of: id.connector)
            state.cluster?.noteTopic(topic, of: id, atMs: now)
            passOn(&state)
        }
    }

    private func setPaused(_ isPaused: Bool, _ run: UInt64) {
        guard let gate = runs.withLock({ $0[run]?.gate }) else { return }
        gate.set(isPaused: isPaused)
        update { $0.taskIsRunning(run: run, isPaused: isPaused) }
    }

    private func stopTask(_ run: UInt64) {
        guard let stopped = runs.withLock({ $0[run] }) else { return }
        log.info("stopping task \(stopped.id)")
        stopped.work.cancel()
        let limit = environment.settings.stopTimeout + environment.settings.flushTimeout
        Task {
            // One that does not end is left to itself.
            try await Task.sleep(for: limit)
            guard let late = runs.withLock({ $0.removeValue(forKey: run) }) else { return }
            log.error("task \(late.id) did not end within \(limit); the worker goes on without it")
            update { $0.taskEnded(run: run, failure: nil) }
        }
    }
}

/// What a worker works with.
struct WorkerEnvironment: Sendable {
    let settings: WorkerSettings
    let plugins: PluginTable<ConnectorPlugin>
    let catalog: PluginCatalog
    let offsets: any OffsetStorage
    let variables: ConfigVariables
    let log: Logger
    /// Called when a task has read all that its source will ever have.
    let sourceEnded: @Sendable (TaskID) -> Void

    /// Returns a stored connector config ready for use, with its variables resolved.
    ///
    /// - Throws: `ConfigError` for a variable without a value, or a forbidden client override.
    func resolve(_ config: [String: String]) throws(ConfigError) -> [String: String] {
        try settings.overridePolicy.enforce(on: config)
        return try variables.resolve(config)
    }
}

/// Tells of each topic once: it is asked with each record.
private final class TopicNotes: Sendable {
    private let isOn: Bool
    private let seen = Mutex(UTF8Set())
    private let tell: @Sendable (String) -> Void

    init(isOn: Bool, _ tell: @escaping @Sendable (String) -> Void) {
        self.isOn = isOn
        self.tell = tell
    }

    @Sendable func note(_ topic: String) {
        if isOn, seen.withLock({ $0.insert(topic).inserted }) { tell(topic) }
    }
}

extension ConnectorPlugin {
    /// What Kafka's own connectors call the class of their tasks.
    fileprivate var taskClassName: String {
        let isLonger = className.hasSuffix("Connector")
        return (isLonger ? String(className.dropLast("Connector".count)) : className) + "Task"
    }
}

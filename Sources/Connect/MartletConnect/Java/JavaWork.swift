import ConnectCore
import ConnectWorkerCore
import Logging
import Synchronization

/// The Java side of a worker: it runs connectors and tasks through `JavaRun`.
extension Worker {
    /// Runs a connector's instance until `JavaConnectors` cancels it, and reports its task configs
    /// and failures.
    func runJavaConnector(
        _ name: String, _ config: [String: String], _ number: UInt64, _ gate: PauseGate
    ) async {
        let outcomes = AsyncStream<Result<[[String: String]], RunFailure>>.makeStream()
        Task {
            for await outcome in outcomes.stream {
                let outcome = outcome.mapError {
                    RunFailure(environment.secrets(of: config).hide($0.trace))
                }
                report(name, number, outcome, isRepeated: true)
                // Task configs must be written in order.
                _ = await settle(name) { _ in }
            }
        }
        defer { outcomes.continuation.finish() }
        do {
            let host = try environment.javaHost()
            let start = HostMessage(
                "startConnector", ["name": .string(name), "config": .hostConfig(config)])
            try await JavaRun(host: host, title: "connector \(name)", start: start, gate: gate) {
                if let error = $0["error"].string {
                    outcomes.continuation.yield(.failure(RunFailure(error)))
                } else if let tasks = $0["configs"].array {
                    let type = host.connector(config["connector.class"] ?? "")?.type
                    let kind = type.flatMap(ConnectorKind.init(rawValue:))
                    let marked = tasks.map { ConnectorRuntime.java.marking($0.strings, kind) }
                    outcomes.continuation.yield(.success(marked))
                }
            }.run()
        } catch {
            if !Task.isCancelled { outcomes.continuation.yield(.failure(RunFailure("\(error)"))) }
        }
    }

    /// Runs a task until it has stopped or failed.
    func runJavaTask(
        _ id: TaskID, _ configs: TaskConfigs, _ run: UInt64, _ gate: PauseGate
    ) async throws {
        let start = HostMessage(
            "startTask",
            [
                "name": .string(id.connector), "task": .int64(Int64(id.number)),
                "taskCount": .int64(Int64(configs.count)), "config": .hostConfig(configs.connector),
                "taskConfig": .hostConfig(configs.task),
            ])
        var task = JavaRun(
            host: try environment.javaHost(), title: "task \(id)", start: start, gate: gate
        ) { event in
            if event.op == "running" {
                self.update { core in
                    core.taskIsRetrying(run: run, nil)
                    core.taskIsRunning(run: run, isPaused: gate.isPaused)
                }
            } else if let topic = event["topic"].string {
                self.recordTopicUse(topic, id)
            }
        }
        task.lost = { self.taskExits.record(id) }
        task.interrupted = { reason in
            self.update { $0.taskIsInterrupted(run: run, "The task is starting again: \(reason)") }
        }
        task.respond = { request in
            guard let group = self.group else { throw RunFailure("the worker has left its group") }
            if request.op == "fence" {
                try await group.fenceEarlierTasks(of: id.connector)
            } else if try await !group.confirms(run: run) {
                throw RunFailure("the task has been replaced by a newer one")
            }
            return .null
        }
        try await task.run()
    }
}

/// The instances of Java connectors. `WorkerCore` has no effects for them, because a native
/// connector has no instance, so they follow its state.
final class JavaConnectors: Sendable {
    private struct Instance {
        let name: String
        let gate: PauseGate
        let work: Task<Void, Never>
    }

    /// By the number of the connector start.
    private let instances = Mutex<[UInt64: Instance]>([:])

    /// Runs `body` once the connector's earlier instances have stopped.
    func start(
        _ name: String, _ number: UInt64, _ body: @escaping @Sendable (PauseGate) async -> Void
    ) {
        instances.withLock { instances in
            let earlier = instances.values.filter { $0.name == name }.map(\.work)
            let gate = PauseGate(isPaused: false)
            let work = Task {
                for instance in earlier { await instance.value }
                await body(gate)
                self.instances.withLock { $0[number] = nil }
            }
            instances[number] = Instance(name: name, gate: gate, work: work)
        }
    }

    /// Stops, pauses and resumes instances as the worker's state requires.
    func follow(_ core: WorkerCore) {
        for (number, instance) in instances.withLock({ $0 }) {
            if !core.isCurrent(instance.name, start: number) {
                instance.work.cancel()
            } else if !core.awaitsTasks(instance.name, number: number) {
                instance.gate.set(isPaused: core.target(of: instance.name) == .paused)
            }
        }
    }

    /// Stops all instances, and waits for them.
    func stop() async {
        let all = instances.withLock { $0.values.map(\.work) }
        for work in all { work.cancel() }
        for work in all { await work.value }
    }
}

extension ConnectValue {
    /// Returns a config for the JVM. As with a native connector, it cannot define config providers.
    static func hostConfig(_ config: [String: String?]) -> ConnectValue {
        let entries = config.filter { !ConfigVariables.isProvider($0.key) }.map { name, value in
            ConnectMap.Entry(.string(name), value.map { .string($0) } ?? .null)
        }
        return .map(ConnectMap(uniqueEntries: entries))
    }

    /// The fields of an object whose values are strings.
    var strings: [String: String] {
        var strings: [String: String] = [:]
        for entry in map?.entries ?? [] { strings[entry.key.string ?? ""] = entry.value.string }
        return strings
    }
}

import ConnectCore
import ConnectWorkerCore
import Logging

/// Starts connectors: it generates their task configs, and does so again to discover new work or
/// after an error.
extension Worker {
    /// Performs the connector start `number`.
    func startConnector(_ name: String, _ config: [String: String], _ number: UInt64) async {
        let isReplaced = await result {
            try await environment.declared.waitForReplacement(of: config, name, in: self)
        }
        guard case .success(false) = isReplaced else {
            return update { $0.skipStart(name, number: number) }
        }
        // An upgrade or a new worker config may change the runtime that a stored config selects.
        let previous = ConnectorRuntime(ofTask: update { $0.taskConfigs(of: name)?.first })
        let choice = environment.choice(for: config)
        if let error = choice.unrequestedMove(from: previous) {
            return report(name, number, .failure(RunFailure(error)))
        }
        guard choice.runtime == .native else { return startJavaConnector(name, config, number) }
        guard let delay = await startNativeConnector(name, config, number) else { return }
        let pause = await result { try await Task.sleep(for: delay) }
        if case .success = pause { update { $0.refresh(name, after: number) } }
    }

    /// Reports the task configs or the failure of the connector start `number`, and applies or
    /// publishes new task configs.
    ///
    /// - Parameter isRepeated: whether the start has reported before, as a Java connector may.
    func report(
        _ name: String, _ number: UInt64, _ outcome: Result<[[String: String]], RunFailure>,
        isRepeated: Bool = false
    ) {
        if case .failure(let failure) = outcome {
            environment.log.error(
                "connector \(name) failed to start: \(failure.trace)",
                metadata: ["event": "connector-failed"])
        }
        finishStart(number) { core in
            if isRepeated { core.reopenStart(name, number: number) }
            return core.connectorStarted(name, number: number, outcome)
        }
    }

    /// Returns the time until the next start, or nil if none follows.
    private func startNativeConnector(
        _ name: String, _ config: [String: String], _ number: UInt64
    ) async -> Duration? {
        var secrets = environment.secrets(of: config, resolved: config)
        var interval: Duration?
        var configs: [[String: String]]?
        do {
            let resolved = try environment.resolve(config)
            secrets = environment.secrets(of: config, resolved: resolved)
            let plugin = try environment.plugins.connector(resolved)
            interval = try plugin.refreshInterval(resolved)
            let count = resolved["tasks.max"].flatMap { Int($0) } ?? 1
            let complete = { (tasks: [[String: String]]) in
                tasks.prefix(count).map { self.taskConfig($0, of: plugin, config) }
            }
            do {
                let tasks = try await WorkerView.$current.withValue(view(for: name)) {
                    try await plugin.tasks(resolved, count)
                }
                report(name, number, .success(complete(tasks)))
            } catch let error as IncompleteTasks {
                configs = complete(error.configs)
                throw error
            }
            return interval
        } catch {
            let reason = secrets.hide("\(error)")
            guard configs != nil || error is RetriableError || update({ $0.isRefreshing(name) })
            else {
                report(name, number, .failure(RunFailure(reason)))
                return nil
            }
            return retry(name, number, after: reason, configs).map { min($0, interval ?? $0) }
        }
    }

    /// Reports an error that is to be retried, and returns the delay unless the start is outdated.
    private func retry(
        _ name: String, _ number: UInt64, after error: String, _ configs: [[String: String]]?
    ) -> Duration? {
        var delay: Duration?
        finishStart(number) { core in
            let outcome = core.connectorIsRetrying(
                name, number: number, error: error, configs: configs)
            delay = outcome?.delay
            return outcome?.change
        }
        guard let delay else { return nil }
        environment.log.warning(
            "connector \(name) is retrying after an error, while its tasks keep running: \(error)",
            metadata: ["event": "connector-retrying"])
        return delay
    }

    /// Returns a task's whole config, given its overrides of the connector's.
    private func taskConfig(
        _ own: [String: String], of plugin: ConnectorPlugin, _ config: [String: String]
    ) -> [String: String] {
        let task = config.merging(own) { $1 }.merging(["task.class": plugin.taskClassName]) { $1 }
        return environment.java == nil ? task : ConnectorRuntime.native.marking(task, plugin.kind)
    }
}

extension ConnectorPlugin {
    /// The task class name, by which a Java worker that takes over the connector loads the task.
    fileprivate var taskClassName: String {
        let isLonger = className.hasSuffix("Connector") && !className.hasPrefix("io.debezium.")
        return (isLonger ? String(className.dropLast("Connector".count)) : className) + "Task"
    }
}

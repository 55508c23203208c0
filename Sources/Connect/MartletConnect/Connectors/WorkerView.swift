/// What a worker knows when it calls `Connector.tasks`, for the built-in connectors that need more
/// than their settings. It is a task-local value, because the protocol is public API.
struct WorkerView: Sendable {
    /// The view of the worker that is calling, or nil if the caller is not a worker.
    @TaskLocal static var current: WorkerView?

    /// The worker's properties.
    let properties: [String: String]
    /// The connector's current task configs.
    let tasks: [[String: String]]
    /// Returns the resolved configs of the started connectors, and of those that are known to run
    /// in other groups.
    let connectors: @Sendable () -> [[String: String]]

    /// The worker's internal topics. A standalone worker has none.
    var storageTopics: [String] {
        ["config", "offset", "status"].compactMap { properties["\($0).storage.topic"] }
    }
}

extension Worker {
    /// Returns the view for a connector.
    func view(for name: String) -> WorkerView {
        WorkerView(
            properties: environment.settings.properties,
            tasks: update { $0.taskConfigs(of: name) ?? [] }
        ) { [self] in
            let own = update { core in
                core.names.filter { core.target(of: $0) == .started }.compactMap(core.config)
            }
            // A config that cannot be resolved fails its own connector.
            return (environment.foreignConnectors + own).compactMap {
                try? environment.variables.resolve($0)
            }
        }
    }
}

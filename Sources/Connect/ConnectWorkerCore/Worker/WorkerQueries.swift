import KafkaText

/// The queries that the REST API makes on a worker's state.
extension WorkerCore {
    /// The connector names, sorted.
    public var names: [String] {
        connectors.filter { !$0.value.isRemoved }.map(\.key).sortedByBytes()
    }

    /// Returns a connector's config as submitted, with its variables unresolved.
    public func config(of name: String) -> [String: String]? { known(name)?.config }

    /// Returns the connector config that the current task configs were generated from.
    package func appliedConfig(of name: String) -> [String: String]? { known(name)?.appliedConfig }

    /// Returns a connector's task configs.
    public func taskConfigs(of name: String) -> [[String: String]]? { known(name)?.taskConfigs }

    /// Returns a connector's target state.
    public func target(of name: String) -> TargetState? { known(name)?.target }

    /// Returns the status of a connector, and those of its tasks in task order.
    public func status(of name: String) -> (connector: RunStatus, tasks: [RunStatus])? {
        known(name).map { ($0.status, $0.tasks.map(\.status)) }
    }

    /// Returns whether a connector is stopped with no tasks left, so that its offsets may be
    /// changed.
    public func isStopped(_ name: String) -> Bool {
        known(name).map { $0.target == .stopped && $0.tasks.isEmpty } ?? false
    }

    /// Returns whether the task instance `run` should continue: it is still assigned to this
    /// worker, is not stopping, and its config is not being replaced.
    public func isWanted(run: UInt64) -> Bool {
        guard let id = runs[run], owns(id), let connector = known(id.connector),
            !connector.replacesTasks, connector.tasks.indices.contains(id.number)
        else { return false }
        let task = connector.tasks[id.number]
        return task.run == run && !task.isStopping
    }

    private func known(_ name: String) -> Connector? {
        connectors[name].flatMap { $0.isRemoved ? nil : $0 }
    }

    /// Returns the connector and tasks that `POST /connectors/NAME/restart` should restart, or nil
    /// for an unknown connector.
    public func restartPlan(
        _ name: String, includesTasks: Bool, onlyFailed: Bool
    ) -> (connector: Bool, tasks: [Int])? {
        guard let connector = known(name) else { return nil }
        let isWanted = { (status: RunStatus) in !onlyFailed || status.state == .failed }
        let tasks = connector.tasks.indices.filter {
            includesTasks && isWanted(connector.tasks[$0].status)
        }
        return (isWanted(connector.status), tasks)
    }

    // MARK: Topics

    /// Returns the topics that a connector has written to or read from since the last reset.
    public func topics(of name: String) -> [String] { known(name)?.topics.sortedByBytes() ?? [] }

    /// Records that a connector uses a topic.
    public mutating func recordTopicUse(_ topic: String, of name: String) {
        connectors[name]?.topics.insert(topic)
    }

    /// Clears a connector's set of active topics.
    public mutating func resetTopics(of name: String) { connectors[name]?.topics = [] }
}

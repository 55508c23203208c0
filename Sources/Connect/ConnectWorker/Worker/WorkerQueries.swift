import KafkaText

/// What the REST API asks of a worker's state.
extension WorkerCore {
    /// The connectors, in the order of their names.
    public var names: [String] {
        connectors.filter { !$0.value.isRemoved }.map(\.key).sortedByBytes()
    }

    /// A connector's config as it was given, with the places of secrets in it.
    public func config(of name: String) -> [String: String]? { known(name)?.config }

    /// The configs of a connector's tasks.
    public func taskConfigs(of name: String) -> [[String: String]]? { known(name)?.taskConfigs }

    /// What a person wants of a connector.
    public func target(of name: String) -> TargetState? { known(name)?.target }

    /// The state of a connector, and those of its tasks in their order.
    public func status(of name: String) -> (connector: RunStatus, tasks: [RunStatus])? {
        known(name).map { ($0.status, $0.tasks.map(\.status)) }
    }

    /// Whether a connector's offsets can be changed: it is stopped, and no task is left.
    public func isStopped(_ name: String) -> Bool {
        known(name).map { $0.target == .stopped && $0.tasks.isEmpty } ?? false
    }

    /// Whether a run is still to go on, by all that the worker knows.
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

    /// What `POST /connectors/NAME/restart` is to restart; nil for a connector that is not there.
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

    /// Topics that a connector has written to or read from since the last reset.
    public func topics(of name: String) -> [String] { known(name)?.topics.sortedByBytes() ?? [] }

    /// A connector uses a topic.
    public mutating func noteTopic(_ topic: String, of name: String) {
        connectors[name]?.topics.insert(topic)
    }

    /// Forgets what topics a connector has used.
    public mutating func resetTopics(of name: String) { connectors[name]?.topics = [] }
}

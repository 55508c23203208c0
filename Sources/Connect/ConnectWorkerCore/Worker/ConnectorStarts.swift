import KafkaText
internal import KafkaWire

/// The outcomes of a connector's starts, each of which generates its task configs.
///
///     first start ──► failure ──► FAILED
///          │ success or a retriable error
///          ▼
///       refresh ──► any error ──► RUNNING with a trace, and the tasks keep running ──► refresh
extension WorkerCore {
    /// The delays in milliseconds after starts that have failed.
    private static var retryDelays: Backoff { Backoff(first: 1000, longest: 60_000) }

    /// Regenerates the task configs of a connector. If they are unchanged, the tasks keep running.
    /// A paused connector does this when it resumes.
    ///
    /// - Parameter number: identifies the connector start that scheduled this refresh. The call
    ///   has no effect if the connector has been started again since.
    public mutating func refresh(_ name: String, after number: UInt64) {
        guard let connector = connectors[name], connector.lastStart == number, owns(name),
            [.running, .paused].contains(connector.status.state)
        else { return }
        connectors[name]?.isDue = true
        settle(name)
    }

    /// Returns whether the connector start identified by `number` is still in progress, which it is
    /// until its task configs have been applied.
    public func awaitsTasks(_ name: String, number: UInt64) -> Bool {
        connectors[name]?.start == number
    }

    /// Reports a connector's task configs, or its failure to start.
    ///
    /// - Returns: the change to apply if the tasks must be replaced, otherwise nil.
    public mutating func connectorStarted(
        _ name: String, number: UInt64, _ outcome: Result<[[String: String]], RunFailure>
    ) -> ConfigChange? {
        guard awaitsTasks(name, number: number) else { return nil }
        connectors[name]?.retry = nil
        switch outcome {
        case .success(let configs): return accept(configs, of: name)
        case .failure(let failure):
            connectors[name]?.status = RunStatus(.failed, trace: failure.trace)
            connectors[name]?.startFailure = failure.trace
            endStart(name)
            return nil
        }
    }

    /// Returns whether a start only looks for new work, because one with the same config has
    /// succeeded. Any error of such a start is retried.
    package func isRefreshing(_ name: String) -> Bool { connectors[name]?.hasStarted == true }

    /// Reports a start whose error is to be retried, by a call of `refresh` after the delay.
    ///
    /// - Parameter configs: the task configs that it has found nevertheless, or nil to keep the
    ///   current tasks.
    /// - Returns: the delay, and the change to apply if the tasks must be replaced; nil if the
    ///   start is outdated.
    package mutating func connectorIsRetrying(
        _ name: String, number: UInt64, error: String, configs: [[String: String]]?
    ) -> (delay: Duration, change: ConfigChange?)? {
        guard awaitsTasks(name, number: number) else { return nil }
        let attempts = (connectors[name]?.retry?.attempts ?? 0) + 1
        let trace = "The connector is retrying after an error: \(error)"
        connectors[name]?.retry = (trace, attempts)
        let delay = Duration.milliseconds(Self.retryDelays.delay(after: attempts))
        if let configs { return (delay, accept(configs, of: name)) }
        connectors[name]?.status = RunStatus(.running, trace: trace)
        endStart(name)
        return (delay, nil)
    }

    /// Ends a start without an outcome, because its config has been replaced.
    package mutating func skipStart(_ name: String, number: UInt64) {
        if awaitsTasks(name, number: number) { endStart(name) }
    }

    private mutating func accept(_ configs: [[String: String]], of name: String) -> ConfigChange? {
        guard var connector = connectors[name] else { return nil }
        connector.status = RunStatus(.running, trace: connector.retry?.trace)
        // If another start is due, the config may have changed since this one began.
        if !connector.isDue { connector.hasStarted = true }
        connectors[name] = connector
        let isSame =
            connector.taskConfigs.elementsEqual(configs, by: Self.haveSameValues)
            && connector.appliedConfig.map { Self.haveSameValues($0, connector.config) } == true
        guard isSame else { return .tasks(name, configs) }
        endStart(name)
        return nil
    }

    private mutating func endStart(_ name: String) {
        connectors[name]?.start = nil
        settle(name)
    }

    /// Returns whether two configs are equal, comparing values by bytes: `==` would miss a change
    /// between two Unicode spellings of a path.
    private static func haveSameValues(_ a: [String: String], _ b: [String: String]) -> Bool {
        a.mapValues { UTF8Key($0) } == b.mapValues { UTF8Key($0) }
    }
}

public import KafkaText

/// The statuses of all connectors and tasks in a group, read from `status.storage.topic`.
public struct StatusStore: Sendable {
    public private(set) var connectors = UTF8Dictionary<AssignedStatus>()
    public private(set) var tasks: [TaskID: AssignedStatus] = [:]
    /// The active topics of each connector.
    private var topics = UTF8Dictionary<UTF8Set>()

    public init() {}

    /// Applies a record. A late record from a previous owner does not overwrite the new owner's
    /// status.
    public mutating func read(_ record: StatusRecord) {
        guard !isOutdated(record) else { return }
        switch record {
        case .connector(let name, let status): connectors[name] = status
        case .task(let id, let status): tasks[id] = status
        case .topic(let topic, let connector, let found):
            if found == nil {
                topics[connector]?.remove(topic)
            } else {
                topics[connector, default: []].insert(topic)
            }
        }
    }

    /// Returns whether a status record must be ignored: it is an UNASSIGNED or FAILED status from a
    /// previous owner, and another worker has since taken over the connector or task.
    func isOutdated(_ record: StatusRecord) -> Bool {
        switch record {
        case .connector(let name, let status?): status.isLate(after: connectors[name])
        case .task(let id, let status?): status.isLate(after: tasks[id])
        default: false
        }
    }

    /// Returns the status of a connector and its tasks, or nil if none has been published.
    public func status(of name: String) -> ConnectorStatus? {
        connectors[name].map { connector in
            ConnectorStatus(
                connector: connector,
                tasks: tasks.filter { $0.key.belongs(to: name) }.sorted { $0.key < $1.key }
                    .map { ($0.key.number, $0.value) })
        }
    }

    public func topics(of connector: String) -> [String] {
        topics[connector]?.sortedByBytes() ?? []
    }

    /// Returns tombstones for the statuses of connectors and tasks that are not in `all`.
    func leftovers(of all: WorkSet) -> [StatusRecord] {
        connectors.keys.filter { !all.connectors.contains($0) }.sortedByBytes()
            .map { .connector($0, nil) }
            + tasks.keys.filter { !all.tasks.contains($0) }.sorted().map { .task($0, nil) }
            + topics.keys.filter { !all.connectors.contains($0) }.sortedByBytes().flatMap { name in
                topics(of: name).map { .topic($0, connector: name, found: nil) }
            }
    }
}

/// The statuses of a connector and its tasks, with their workers.
public struct ConnectorStatus: Sendable {
    public var connector: AssignedStatus
    /// The task statuses, sorted by task number.
    public var tasks: [(number: Int, status: AssignedStatus)]

    public init(connector: AssignedStatus, tasks: [(number: Int, status: AssignedStatus)]) {
        self.connector = connector
        self.tasks = tasks
    }

    /// Returns the connector and tasks that `POST /connectors/NAME/restart` should restart.
    public func restartPlan(
        includesTasks: Bool, onlyFailed: Bool
    ) -> (connector: Bool, tasks: [Int]) {
        let isWanted = { (placed: AssignedStatus) in !onlyFailed || placed.status.state == .failed }
        return (
            isWanted(connector),
            includesTasks ? tasks.filter { isWanted($0.status) }.map(\.number) : []
        )
    }
}

extension AssignedStatus {
    fileprivate func isLate(after known: AssignedStatus?) -> Bool {
        guard let known, known.workerID != workerID else { return false }
        return switch status.state {
        case .unassigned: known.status.state == .running && known.generation >= generation
        // Ignore a failure from an older generation, such as that of a partitioned worker whose
        // producer was fenced.
        case .failed: known.generation > generation
        default: false
        }
    }
}

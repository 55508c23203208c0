public import KafkaText

/// What the topic `status.storage.topic` says of all connectors and tasks, whoever runs them.
public struct StatusBoard: Sendable {
    public private(set) var connectors = UTF8Dictionary<PlacedStatus>()
    public private(set) var tasks: [TaskID: PlacedStatus] = [:]
    /// Topics that connectors use.
    private var topics = UTF8Dictionary<UTF8Set>()

    public init() {}

    /// Applies a record. A worker that ends late does not hide that another one has begun.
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

    /// Whether another worker has taken over from the one that the record is of.
    func isOutdated(_ record: StatusRecord) -> Bool {
        switch record {
        case .connector(let name, let status?): status.isLate(after: connectors[name])
        case .task(let id, let status?): status.isLate(after: tasks[id])
        default: false
        }
    }

    /// The states of a connector and its tasks; nil where nobody has told any.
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

    /// Records that take away what is not among `all`.
    func leftovers(of all: WorkerShare) -> [StatusRecord] {
        connectors.keys.filter { !all.connectors.contains($0) }.sortedByBytes()
            .map { .connector($0, nil) }
            + tasks.keys.filter { !all.tasks.contains($0) }.sorted().map { .task($0, nil) }
            + topics.keys.filter { !all.connectors.contains($0) }.sortedByBytes().flatMap { name in
                topics(of: name).map { .topic($0, connector: name, found: nil) }
            }
    }
}

/// The states of a connector and its tasks, with who runs them.
public struct ConnectorStatus: Sendable {
    public var connector: PlacedStatus
    /// In the order of their numbers.
    public var tasks: [(number: Int, status: PlacedStatus)]

    public init(connector: PlacedStatus, tasks: [(number: Int, status: PlacedStatus)]) {
        self.connector = connector
        self.tasks = tasks
    }

    /// What `POST /connectors/NAME/restart` is to restart.
    public func restartPlan(
        includesTasks: Bool, onlyFailed: Bool
    ) -> (connector: Bool, tasks: [Int]) {
        let isWanted = { (placed: PlacedStatus) in !onlyFailed || placed.status.state == .failed }
        return (
            isWanted(connector),
            includesTasks ? tasks.filter { isWanted($0.status) }.map(\.number) : []
        )
    }
}

extension PlacedStatus {
    fileprivate func isLate(after known: PlacedStatus?) -> Bool {
        guard let known, known.workerID != workerID else { return false }
        return switch status.state {
        case .unassigned: known.status.state == .running && known.generation >= generation
        // Such as that of a worker which was cut off, and whose producer was fenced.
        case .failed: known.generation > generation
        default: false
        }
    }
}

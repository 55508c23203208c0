public import KafkaText

/// Connectors and tasks that a worker runs, or is to run.
public struct WorkerShare: Sendable, Hashable {
    public var connectors: UTF8Set
    public var tasks: Set<TaskID>

    public init(connectors: UTF8Set = [], tasks: Set<TaskID> = []) {
        self.connectors = connectors
        self.tasks = tasks
    }

    public var isEmpty: Bool { connectors.isEmpty && tasks.isEmpty }

    public mutating func formUnion(_ other: WorkerShare) {
        connectors.formUnion(other.connectors)
        tasks.formUnion(other.tasks)
    }

    public mutating func subtract(_ other: WorkerShare) {
        connectors = connectors.subtracting(other.connectors)
        tasks.subtract(other.tasks)
    }

    public func union(_ other: WorkerShare) -> WorkerShare {
        var result = self
        result.formUnion(other)
        return result
    }

    public func subtracting(_ other: WorkerShare) -> WorkerShare {
        WorkerShare(
            connectors: connectors.subtracting(other.connectors),
            tasks: tasks.subtracting(other.tasks))
    }

    public func intersection(_ other: WorkerShare) -> WorkerShare {
        WorkerShare(
            connectors: UTF8Set(connectors.filter { other.connectors.contains($0) }),
            tasks: tasks.intersection(other.tasks))
    }
}

/// What the config topic has for the workers of a group to share.
public struct ClusterCatalog: Sendable, Equatable {
    /// All connectors and tasks.
    public var all: WorkerShare
    /// Offset after the last record that was read; -1 before the first.
    public var offset: Int64
    /// The same after the last record that changed which connectors and tasks there are.
    public var changedAt: Int64

    public init(all: WorkerShare = .init(), offset: Int64 = -1, changedAt: Int64 = -1) {
        self.all = all
        self.offset = offset
        self.changedAt = changedAt
    }
}

public import KafkaText

/// A set of connectors and tasks, such as a worker's assignment.
public struct WorkSet: Sendable, Hashable {
    public var connectors: UTF8Set
    public var tasks: Set<TaskID>

    public init(connectors: UTF8Set = [], tasks: Set<TaskID> = []) {
        self.connectors = connectors
        self.tasks = tasks
    }

    public var isEmpty: Bool { connectors.isEmpty && tasks.isEmpty }

    public mutating func formUnion(_ other: WorkSet) {
        connectors.formUnion(other.connectors)
        tasks.formUnion(other.tasks)
    }

    public mutating func subtract(_ other: WorkSet) {
        connectors = connectors.subtracting(other.connectors)
        tasks.subtract(other.tasks)
    }

    public func union(_ other: WorkSet) -> WorkSet {
        var result = self
        result.formUnion(other)
        return result
    }

    public func subtracting(_ other: WorkSet) -> WorkSet {
        WorkSet(
            connectors: connectors.subtracting(other.connectors),
            tasks: tasks.subtracting(other.tasks))
    }

    public func intersection(_ other: WorkSet) -> WorkSet {
        WorkSet(
            connectors: UTF8Set(connectors.filter { other.connectors.contains($0) }),
            tasks: tasks.intersection(other.tasks))
    }
}

/// The connectors and tasks in the config topic, which the group distributes among its workers.
public struct ConfiguredWork: Sendable, Equatable {
    /// All connectors and tasks.
    public var all: WorkSet
    /// The offset after the last record read, or -1 before the first.
    public var offset: Int64
    /// The offset after the last record that changed the set of connectors and tasks, or -1 before
    /// the first.
    public var changedAt: Int64

    public init(all: WorkSet = .init(), offset: Int64 = -1, changedAt: Int64 = -1) {
        self.all = all
        self.offset = offset
        self.changedAt = changedAt
    }
}

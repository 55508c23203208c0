/// Identifies a task: one subtopology (part) on one partition.
public struct TaskID: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The number of the subtopology (`TopologyPart.number`).
    public let part: Int
    public let partition: Int32

    public init(part: Int, partition: Int32) {
        self.part = part
        self.partition = partition
    }

    public static func < (a: TaskID, b: TaskID) -> Bool {
        (a.part, a.partition) < (b.part, b.partition)
    }
    /// The ID in Kafka Streams' notation, such as `0_3`.
    public var description: String { "\(part)_\(partition)" }
}

/// The tasks of one member.
public struct MemberTasks: Sendable, Equatable {
    /// The tasks whose records the member processes.
    public var active: Set<TaskID>
    /// The tasks whose stores the member keeps up to date for fast failover.
    public var standby: Set<TaskID>

    public init(active: Set<TaskID> = [], standby: Set<TaskID> = []) {
        self.active = active
        self.standby = standby
    }
}

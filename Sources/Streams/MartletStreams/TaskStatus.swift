public import StreamsCore

/// The role of a task on this instance, and its statistics since it was assigned.
public struct TaskStatus: Sendable, Equatable {
    public enum Role: Sendable, Equatable {
        /// The task is reading its changelogs. `remaining` is the number of offsets left, once
        /// known.
        case restoring(remaining: Int?)
        case running
        /// The task has committed its work and is waiting for `resume`.
        case paused
        /// The task keeps a copy of the stores of a task that is active elsewhere.
        case standby
    }

    public let id: TaskID
    public let role: Role
    /// The number of records processed.
    public let processed: Int
    /// The number of skipped records, by cause.
    public let skipped: [SkipCause: Int]
    /// The approximate bytes of `stateMemory` in use; 0 if the stores are not on disk.
    public let memory: Int
}

extension StreamsApplication {
    /// The tasks on this instance, sorted by ID.
    public var status: [TaskStatus] { registry.all.map(\.status) }
}

import KafkaWire
import StreamsCore
import Synchronization

/// A task that a worker runs. Queries access it between batches of records.
final class RunningTask: @unchecked Sendable {
    private struct StandbyProgress {
        var role = TaskStatus.Role.standby
        /// The last time at which a standby was caught up with its changelogs; `nil` if never.
        var complete: ContinuousClock.Instant?
        var processed = 0
        /// The skip counts that have already been reported.
        var reported: [SkipCause: Int] = [:]
    }

    let id: TaskID
    /// A random ID for this opening of the task, by which an instance that copies its state detects
    /// that the task was reopened.
    let incarnation = (0..<8).map { _ in UInt8.random(in: 0...255) }
    let partitions: [TopicPartition]
    /// The task's changelog partitions.
    let changelogs: [TopicPartition]
    let hasAsyncSteps: Bool
    private let standing = Mutex(StandbyProgress())
    /// Guards every access to `task`. Global tables, which tasks share, change only while none of
    /// their worker's tasks is processing, and queries do not access them.
    private let lock = Mutex(())
    private let task: StreamTask

    init(_ id: TaskID, _ task: StreamTask) {
        self.id = id
        self.task = task
        partitions = task.partitions
        hasAsyncSteps = task.hasAsyncSteps
        changelogs = Array(task.changelogs.keys)
    }

    func use<Result: Sendable>(_ body: (StreamTask) throws -> Result) rethrows -> Result {
        try lock.withLock { _ in try body(task) }
    }

    /// Calls `body` with the task under its lock, for a query. Throws if a store read failed.
    func ask<Result: Sendable>(_ body: (StreamTask) throws -> Result) throws -> Result {
        try use { core in
            let result = try body(core)
            try core.checkStates()
            return result
        }
    }

    /// Fires wall-clock timers and processes the queued records. Returns the number processed.
    func process(at now: Int64, isComplete: (TopicPartition) -> Bool) throws -> Int {
        let count = try use { core in
            if !core.isDraining { try core.advance(to: now) }
            return try core.process(upTo: .max, isComplete: isComplete)
        }
        standing.withLock { $0.processed += count }
        return count
    }

    /// Whether the task cannot continue until it commits: its memory budget is exhausted, or its
    /// calls have completed after an earlier commit continued without it.
    var needsCommit: Bool {
        use { core in
            guard !core.isDraining else { return !core.hasPendingCalls }
            return core.needsCommit || (hasAsyncSteps && core.outputCount > Self.maxHeldOutputs)
        }
    }

    /// The limit on the outputs that a task with async steps keeps until the next transaction.
    private static let maxHeldOutputs = 100_000

    func become(_ role: TaskStatus.Role) { standing.withLock { $0.role = role } }

    /// Records that the standby has all changelog records written before `time`.
    func markCaughtUp(at time: ContinuousClock.Instant) { standing.withLock { $0.complete = time } }

    /// Returns whether the task is active here, or is a standby that lags by at most `staleness`.
    func isFresh(enough staleness: Duration?) -> Bool {
        standing.withLock { standing in
            if standing.role == .running || standing.role == .paused { return true }
            guard let time = standing.complete, let staleness else { return false }
            return .now - time <= staleness
        }
    }

    /// Returns the counts of records skipped since the last call.
    func takeSkipped() -> [SkipCause: Int] {
        let skipped = use { $0.skipped }
        return standing.withLock { standing in
            defer { standing.reported = skipped }
            return skipped.merging(standing.reported, uniquingKeysWith: -).filter { $0.value > 0 }
        }
    }

    var status: TaskStatus {
        let (skipped, memory) = use { ($0.skipped, $0.memory) }
        return standing.withLock {
            TaskStatus(
                id: id, role: $0.role, processed: $0.processed, skipped: skipped, memory: memory)
        }
    }
}

/// The tasks of all of an instance's workers, used by queries.
final class TaskRegistry: Sendable {
    private let tasks = Mutex<[TaskID: RunningTask]>([:])

    func add(_ task: RunningTask) { tasks.withLock { $0[task.id] = task } }

    func remove(_ task: RunningTask) {
        // Remove only this object: another worker may have registered the same task ID since.
        tasks.withLock { if $0[task.id] === task { $0[task.id] = nil } }
    }

    func task(_ id: TaskID) -> RunningTask? { tasks.withLock { $0[id] } }

    var all: [RunningTask] { tasks.withLock { $0.values.sorted { $0.id < $1.id } } }
}

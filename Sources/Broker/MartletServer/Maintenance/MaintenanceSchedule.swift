import KafkaWire

/// A set of a node's maintenance tasks.
struct MaintenanceTasks: OptionSet, Hashable, Sendable {
    let rawValue: UInt32

    /// Passes the latest view to the event loops that were not woken for it.
    static let views = Self(rawValue: 1 << 0)
    /// Closes stalled connections while the memory budget is exhausted.
    static let stalls = Self(rawValue: 1 << 1)
    /// Closes idle log files while file descriptors are scarce.
    static let descriptors = Self(rawValue: 1 << 2)
    /// Reloads changed key stores and trust stores, and logs expiring certificates.
    static let certificates = Self(rawValue: 1 << 3)
    /// Samples end offsets for the consumer lag metrics.
    static let groupLag = Self(rawValue: 1 << 4)
    /// Syncs closed segments.
    static let closedSegments = Self(rawValue: 1 << 5)
    /// Writes the high watermark checkpoints.
    static let highWatermarks = Self(rawValue: 1 << 6)
    /// Writes the recovery point checkpoints.
    static let recoveryPoints = Self(rawValue: 1 << 7)
    /// Writes the log start offset checkpoints.
    static let logStartOffsets = Self(rawValue: 1 << 8)
    /// Advances replica moves between log directories.
    static let moves = Self(rawValue: 1 << 9)
    /// Starts the log cleaners.
    static let cleaning = Self(rawValue: 1 << 10)
    /// Returns free heap memory to the operating system.
    static let heap = Self(rawValue: 1 << 11)
    /// Deletes the segments that are past retention.
    static let retention = Self(rawValue: 1 << 12)
    /// Verifies the next part of the logs.
    static let scrubbing = Self(rawValue: 1 << 13)
    /// Expires idle producers more often than retention does.
    static let producers = Self(rawValue: 1 << 14)
    /// Measures the free disk space.
    static let diskSpace = Self(rawValue: 1 << 17)

    /// The tasks that may have work after a log has changed.
    static let afterLogChange: Self = [
        .groupLag, .closedSegments, .highWatermarks, .diskSpace, .heap,
    ]
    /// The tasks that may have work after a new view has been published.
    static let afterView: Self = [.afterLogChange, .views, .certificates, .cleaning, .scrubbing]
}

/// Decides when maintenance tasks are due. Times are monotonic, in ns.
///
/// A task is due `delay` after it is requested, and at every multiple of its `period` since the
/// schedule's start, so that tasks with the same period share a wakeup. Runs of one task never
/// overlap.
struct MaintenanceSchedule {
    private struct Entry {
        let task: MaintenanceTasks
        let delay: Int64
        let period: Int64?
        var due = Int64.max
        var isRunning = false
        /// Whether the task became due again while it was running.
        var isOverdue = false
    }
    private var entries: [Entry] = []
    private let start: Int64

    init(now: Int64) { start = now }

    /// When the next task is due; `nil` if none is scheduled.
    var nextDue: Int64? { entries.lazy.map(\.due).filter { $0 < .max }.min() }

    /// Adds a task.
    ///
    /// - Parameter period: `nil` for a task that runs only on request.
    mutating func add(_ task: MaintenanceTasks, delay: Int64, period: Int64?) {
        var entry = Entry(task: task, delay: delay, period: period.map { max(1, $0) })
        entry.due = nextPeriod(of: entry, after: start)
        entries.append(entry)
    }

    /// Makes each task due after its delay, unless it is due earlier.
    mutating func request(_ tasks: MaintenanceTasks, now: Int64) {
        for index in entries.indices where tasks.contains(entries[index].task) {
            advance(index, to: now.saturatingSum(entries[index].delay))
        }
    }

    /// Returns the tasks to run now. The caller must report the end of each with `finished`.
    mutating func takeDue(now: Int64) -> MaintenanceTasks {
        var due: MaintenanceTasks = []
        for index in entries.indices where entries[index].due <= now {
            let entry = entries[index]
            entries[index].due = entry.isRunning ? .max : nextPeriod(of: entry, after: now)
            entries[index].isOverdue = entry.isRunning
            entries[index].isRunning = true
            if !entry.isRunning { due.insert(entry.task) }
        }
        return due
    }

    /// Records the end of a run.
    ///
    /// - Parameters:
    ///   - hasMore: whether to run the task again.
    ///   - delay: replaces the task's own delay for that run.
    mutating func finished(_ task: MaintenanceTasks, hasMore: Bool, delay: Int64?, now: Int64) {
        guard let index = entries.firstIndex(where: { $0.task == task }) else { return }
        let entry = entries[index]
        entries[index].isRunning = false
        entries[index].isOverdue = false
        if entry.isOverdue { advance(index, to: now.saturatingSum(entry.delay)) }
        if hasMore { advance(index, to: now.saturatingSum(delay ?? entry.delay)) }
    }

    private mutating func advance(_ index: Int, to instant: Int64) {
        entries[index].due = min(entries[index].due, instant)
    }

    private func nextPeriod(of entry: Entry, after now: Int64) -> Int64 {
        guard let period = entry.period else { return .max }
        return now.saturatingSum(period - (now - start) % period)
    }
}

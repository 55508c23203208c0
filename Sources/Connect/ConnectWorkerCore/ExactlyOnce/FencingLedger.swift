import KafkaText

/// Tracks which sources have earlier tasks whose producers may still write (KIP-618).
///
/// After new task configs are committed, the first task requests fencing from the leader. The
/// leader fences as many producers as the last task count record lists, then records the new count.
/// Only then do the tasks start.
///
/// Task count records are kept when their connector is deleted, so its tasks are also fenced if it
/// is recreated with the same name.
struct FencingLedger: Sendable {
    private struct Entry {
        /// The number of tasks whose producers may have started, from the last task count record.
        var recorded: Int?
        /// Whether new task configs were committed after the last task count record, so that the
        /// earlier tasks must be fenced.
        var isDue = false
        /// The number of task config commits.
        var generation = 0
    }
    private var entries = UTF8Dictionary<Entry>()

    /// Records that new task configs were committed for a connector.
    mutating func commit(_ connector: String) {
        entries[connector, default: Entry()].isDue = true
        entries[connector]?.generation += 1
    }

    /// Applies a task count record, which means that all earlier tasks are fenced.
    mutating func record(_ connector: String, tasks: Int) {
        entries[connector, default: Entry()].recorded = tasks
        entries[connector]?.isDue = false
    }

    /// Returns the fencing needed before the connector's tasks may start, or nil if none is.
    func round(for connector: String, tasks: Int) -> FencingRound? {
        guard let entry = entries[connector], entry.isDue else { return nil }
        let earlier = entry.recorded ?? 0
        // The leader fences nothing if one task replaces one task: the new producer has the same
        // transactional id, and so fences the old one itself.
        return FencingRound(
            fenced: earlier == 1 && tasks == 1 ? 0 : earlier, recorded: tasks,
            generation: entry.generation)
    }
}

/// The fencing that the leader performs before a source's new tasks start.
public struct FencingRound: Sendable, Equatable {
    /// The number of producers to fence, starting with that of task 0.
    public var fenced: Int
    /// The new task count, which the leader writes to the config topic after fencing.
    public var recorded: Int
    /// The generation of the task configs. If it changes during fencing, the round is void.
    public var generation: Int
}

import KafkaText

/// Which sources have earlier tasks whose producers may still write (KIP-618).
///
/// Another set of tasks is committed → its first task asks the leader → the leader fences as many
/// producers as the last record counts → it records the new count → the tasks start.
///
/// The records outlive their connector: one that comes again under the same name is fenced, too.
struct FencingLedger: Sendable {
    private struct Entry {
        /// Tasks whose producers may have begun, by the last record.
        var recorded: Int?
        /// Other tasks were committed after that record.
        var isDue = false
        /// Counts the commits.
        var generation = 0
    }
    private var entries = UTF8Dictionary<Entry>()

    /// A connector has other tasks from now on.
    mutating func commit(_ connector: String) {
        entries[connector, default: Entry()].isDue = true
        entries[connector]?.generation += 1
    }

    /// All tasks before these have been fenced.
    mutating func record(_ connector: String, tasks: Int) {
        entries[connector, default: Entry()].recorded = tasks
        entries[connector]?.isDue = false
    }

    /// What there is to do before the connector's tasks may begin; nil for nothing.
    func round(for connector: String, tasks: Int) -> FencingRound? {
        guard let entry = entries[connector], entry.isDue else { return nil }
        let earlier = entry.recorded ?? 0
        // One task that follows one task fences it by itself.
        return FencingRound(
            fenced: earlier == 1 && tasks == 1 ? 0 : earlier, recorded: tasks,
            generation: entry.generation)
    }
}

/// What the leader does before other tasks of a source begin.
public struct FencingRound: Sendable, Equatable {
    /// Producers to fence: those of the tasks 0 up to this number.
    public var fenced: Int
    /// The count to record afterwards.
    public var recorded: Int
    /// Of the tasks. When there is another one after the fencing, the round counts for nothing.
    public var generation: Int
}

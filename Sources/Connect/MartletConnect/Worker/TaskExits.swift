import CommandBasics
import ConnectWorkerCore
import Synchronization

/// The recent unplanned exits of a worker's tasks: their failures, and their losses of the JVM.
final class TaskExits: Sendable {
    private let exits = Mutex<[TaskID: RecentExits]>([:])

    /// Records an exit, and forgets the tasks that have had none recently.
    func record(_ id: TaskID) {
        let now = Clocks.monotonic
        exits.withLock { exits in
            exits = exits.filter { $0.value.count(at: now) > 0 }
            exits[id, default: RecentExits()].record(at: now)
        }
    }

    /// Returns the number of a task's exits within `RecentExits.windowMs`.
    func count(of id: TaskID) -> Int { exits.withLock { $0[id]?.count(at: Clocks.monotonic) ?? 0 } }
}

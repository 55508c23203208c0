import Dispatch
import Synchronization

/// Tracks the task that serves each open HTTP connection, so that all can be cancelled before their
/// event loops shut down.
final class ConnectionTasks: Sendable {
    private struct Open {
        var next = 0
        var tasks: [Int: Task<Void, Never>] = [:]
    }
    private let open = Mutex(Open())
    private let group = DispatchGroup()

    /// Runs `serve` in a task of its own.
    func begin(on executor: LoopExecutor?, _ serve: @escaping @Sendable () async -> Void) {
        group.enter()
        open.withLock {
            let number = $0.next
            $0.next += 1
            $0.tasks[number] = Task(executorPreference: executor) { [self] in
                await serve()
                open.withLock { _ = $0.tasks.removeValue(forKey: number) }
                group.leave()
            }
        }
    }

    /// Cancels all tasks and waits up to `seconds` for them to finish.
    func end(within seconds: Int) {
        for task in open.withLock({ Array($0.tasks.values) }) { task.cancel() }
        _ = group.wait(timeout: .now() + .seconds(seconds))
    }
}

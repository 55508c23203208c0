import DequeModule
import Foundation

/// Runs blocking work on threads that start on demand and end when they are idle.
final class WorkerThreads: @unchecked Sendable {
    // Sendable: all mutable state is guarded by `condition`.
    private static let idleSeconds = 10.0

    private let name: String
    private let maxThreads: Int
    private let condition = NSCondition()
    private var queue = Deque<@Sendable () -> Void>()
    private var threads = 0
    private var idleThreads = 0
    private var isStopping = false

    init(name: String, maxThreads: Int) {
        self.name = name
        self.maxThreads = maxThreads
    }

    /// Runs `work` after all previously submitted work has started.
    func submit(_ work: @escaping @Sendable () -> Void) {
        condition.lock()
        queue.append(work)
        let needsThread = queue.count > idleThreads && threads < maxThreads
        if needsThread { threads += 1 }
        condition.signal()
        condition.unlock()
        guard needsThread else { return }
        Thread.detachNewThread { [self] in
            Thread.current.name = name
            while let work = next() { work() }
        }
    }

    /// Ends each thread as soon as no work is left, and waits for that until `deadline`. A thread
    /// may hang on a network mount.
    func stop(waitingUntil deadline: Date = .distantPast) {
        condition.lock()
        defer { condition.unlock() }
        isStopping = true
        condition.broadcast()
        while threads > 0, deadline > Date(), condition.wait(until: deadline) {}
    }

    /// Waits for work. Returns `nil` when the thread must end.
    private func next() -> (@Sendable () -> Void)? {
        condition.lock()
        defer { condition.unlock() }
        idleThreads += 1
        let deadline = Date(timeIntervalSinceNow: Self.idleSeconds)
        while queue.isEmpty, !isStopping, condition.wait(until: deadline) {}
        idleThreads -= 1
        if queue.isEmpty { threads -= 1 }
        if isStopping { condition.broadcast() }
        return queue.popFirst()
    }
}

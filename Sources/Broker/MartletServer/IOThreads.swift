import CThreadCalls
import DequeModule
import Foundation
import NIOCore
import NIOPosix
import PosixFiles

/// A resizable thread pool for blocking work (`num.io.threads`). It starts a thread only when work
/// arrives while all others are busy.
final class IOThreads: @unchecked Sendable {
    // Sendable: all mutable state is guarded by `condition`.

    /// A unit of work. It is called with `cancelled` if the pool stopped before it could start.
    typealias Work = @Sendable (NIOThreadPool.WorkItemState) -> Void

    private let condition = TimedCondition()
    private let name: String
    private var queue = Deque<Work>()
    private var size: Int
    private var started = 0
    /// The threads that are starting or waiting for work.
    private var idle = 0
    private var isStopped = false

    /// - Parameter name: the name of the threads.
    init(count: Int, name: String = "io") {
        size = count
        self.name = name
    }

    /// The maximum number of threads.
    var count: Int { condition.withLock { size } }

    /// The number of threads that exist.
    var startedCount: Int { condition.withLock { started } }

    /// Runs `work` on one of the threads. After `stop`, it is called with `cancelled` on an
    /// arbitrary thread.
    func submit(_ work: @escaping Work) {
        condition.lock()
        guard !isStopped else {
            condition.unlock()
            return work(.cancelled)
        }
        queue.append(work)
        let missing = reserveThreads()
        condition.unlock()
        condition.signal()
        for _ in 0..<missing { startThread() }
    }

    /// Runs `work` on one of the threads. The future fails if the pool has stopped.
    func runIfActive<Result: Sendable>(
        eventLoop: any EventLoop, _ work: @escaping @Sendable () -> Result
    ) -> EventLoopFuture<Result> {
        let promise = eventLoop.makePromise(of: Result.self)
        submit { state in
            guard case .active = state else { return promise.fail(CancellationError()) }
            promise.succeed(work())
        }
        return promise.futureResult
    }

    /// Changes the maximum number of threads. Surplus threads end after their current work.
    func resize(to count: Int) {
        condition.lock()
        guard !isStopped, count != size else { return condition.unlock() }
        size = count
        let missing = reserveThreads()
        condition.unlock()
        condition.broadcast()
        for _ in 0..<missing { startThread() }
    }

    /// Stops the pool and waits for running work to finish.
    func stop() {
        condition.lock()
        isStopped = true
        condition.broadcast()
        while started > 0 { condition.wait(until: nil) }
        condition.unlock()
    }

    /// Counts the threads that the queued work needs as started, and returns their number.
    private func reserveThreads() -> Int {
        let missing = max(0, min(queue.count - idle, size - started))
        started += missing
        idle += missing
        return missing
    }

    private func startThread() {
        let pool = Unmanaged.passRetained(self)
        var thread = pthread_t()
        let error = pthread_create(
            &thread, nil,
            { argument in
                if let argument {
                    Unmanaged<IOThreads>.fromOpaque(argument).takeRetainedValue().run()
                }
                return nil
            }, pool.toOpaque())
        guard error != 0 else {
            pthread_detach(thread)
            return
        }
        pool.release()
        // The process may not have another thread. The pool's other threads take over the work,
        // and without any, the caller must.
        while let (work, state) = takeStrandedWork() { work(state) }
    }

    /// Returns queued work if the pool has no thread besides the one that failed to start.
    /// Otherwise it stops counting that thread.
    private func takeStrandedWork() -> (Work, NIOThreadPool.WorkItemState)? {
        condition.lock()
        defer { condition.unlock() }
        if started == 1, let work = queue.popFirst() {
            return (work, isStopped ? .cancelled : .active)
        }
        removeIdleThread()
        return nil
    }

    private func run() {
        Thread.current.name = name
        // Undo the short time slice that a thread inherits from an event loop. If the system
        // denies this, it has denied that slice too.
        _ = mt_schedule_thread(0, 0)
        var wasBusy = false
        while let (work, state) = nextWork(wasBusy: wasBusy) {
            work(state)
            wasBusy = true
        }
    }

    /// Waits for work. Returns `nil` when the thread must end.
    private func nextWork(wasBusy: Bool) -> (Work, NIOThreadPool.WorkItemState)? {
        condition.lock()
        defer { condition.unlock() }
        if wasBusy { idle += 1 }
        while started <= size {
            if let work = queue.popFirst() {
                idle -= 1
                return (work, isStopped ? .cancelled : .active)
            }
            if isStopped { break }
            condition.wait(until: nil)
        }
        removeIdleThread()
        return nil
    }

    private func removeIdleThread() {
        started -= 1
        idle -= 1
        condition.broadcast()
    }
}

import NIOConcurrencyHelpers
import NIOCore
import NIOPosix

/// A resizable thread pool for blocking work (`num.io.threads`).
///
/// Resizing replaces the threads: queued work moves to the new pool, and running work finishes on
/// the old one.
final class IOThreads: @unchecked Sendable {
    // Sendable: all state is guarded by `condition`.
    private let condition = ConditionLock(value: true)
    private var pool: NIOThreadPool
    private var retiring = 0
    private var isStopped = false
    private var size: Int

    init(count: Int) {
        size = count
        pool = NIOThreadPool(numberOfThreads: count)
        pool.start()
    }

    /// The number of threads.
    var count: Int { locked { size } }

    /// Runs `work` on one of the threads. After `stop`, it is called with `cancelled` on an
    /// arbitrary thread.
    func submit(_ work: @escaping @Sendable (NIOThreadPool.WorkItemState) -> Void) {
        let pool = locked { self.pool }
        pool.submit { [self] state in
            if case .cancelled = state, !locked({ isStopped }) { return submit(work) }
            work(state)
        }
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

    /// Changes the number of threads.
    func resize(to count: Int) {
        condition.lock()
        guard !isStopped, count != size else { return condition.unlock() }
        let old = pool
        pool = NIOThreadPool(numberOfThreads: count)
        pool.start()
        size = count
        retiring += 1
        condition.unlock(withValue: false)
        old.shutdownGracefully { [self] _ in
            condition.lock()
            retiring -= 1
            condition.unlock(withValue: retiring == 0)
        }
    }

    /// Stops the pool and waits for running work to finish.
    func stop() throws {
        condition.lock()
        isStopped = true
        let pool = self.pool
        condition.unlock()
        try pool.syncShutdownGracefully()
        condition.lock(whenValue: true)
        condition.unlock()
    }

    private func locked<Result>(_ body: () -> Result) -> Result {
        condition.lock()
        defer { condition.unlock() }
        return body()
    }
}

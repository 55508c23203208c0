import Dispatch
import NIOCore
import Synchronization

/// Runs tasks on an event loop, so that a connection's task need not switch threads between
/// reading, handling and writing. Once the loop is about to shut down, remaining jobs run on a
/// global queue.
final class LoopExecutor: TaskExecutor {
    private let eventLoop: any EventLoop
    private let isDetached = Mutex(false)

    init(_ eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let run = { @Sendable [self] in job.runSynchronously(on: asUnownedTaskExecutor()) }
        isDetached.withLock {
            if $0 { DispatchQueue.global().async(execute: run) } else { eventLoop.execute(run) }
        }
    }

    /// Stops submitting jobs to the event loop.
    func detach() { isDetached.withLock { $0 = true } }
}

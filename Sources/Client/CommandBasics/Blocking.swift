import Dispatch
import Synchronization

/// Runs asynchronous work to completion on the calling thread. It does not use the cooperative
/// thread pool, which has one thread per core, because the caller may be one of those threads.
package func blocking<Value: Sendable, Failure>(
    _ body: @escaping @Sendable () async throws(Failure) -> Value
) throws(Failure) -> Value {
    let thread = CallingThread()
    let box = ResultBox<Value, Failure>()
    Task.detached(executorPreference: thread) {
        do throws(Failure) { box.put(.success(try await body())) } catch {
            box.put(.failure(error))
        }
        thread.finish()
    }
    thread.run()
    return try box.take().get()
}

/// Runs the jobs of one task on the thread that is in `run`.
private final class CallingThread: TaskExecutor {
    private struct State {
        var jobs: [UnownedJob] = []
        var isFinished = false
    }
    private let state = Mutex(State())
    private let wakeup = DispatchSemaphore(value: 0)

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        state.withLock { $0.jobs.append(job) }
        wakeup.signal()
    }

    func finish() {
        state.withLock { $0.isFinished = true }
        wakeup.signal()
    }

    /// Runs the enqueued jobs on the calling thread until `finish` has been called and no job
    /// remains.
    func run() {
        while true {
            wakeup.wait()
            let (job, isFinished) = state.withLock { state in
                (state.jobs.isEmpty ? nil : state.jobs.removeFirst(), state.isFinished)
            }
            if let job {
                job.runSynchronously(on: asUnownedTaskExecutor())
            } else if isFinished {
                return
            }
        }
    }
}

private final class ResultBox<Value: Sendable, Failure: Error>: Sendable {
    private let result = Mutex<Result<Value, Failure>?>(nil)

    func put(_ value: Result<Value, Failure>) { result.withLock { $0 = value } }
    func take() -> Result<Value, Failure> {
        guard let value = result.withLock({ $0 }) else {
            preconditionFailure("the blocking task finished without storing a result")
        }
        return value
    }
}

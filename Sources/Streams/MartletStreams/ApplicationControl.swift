import Synchronization

/// Pause, stop and worker-count requests, shared with the workers.
final class ApplicationControl: Sendable {
    private struct State {
        /// The numbers of the workers that should run. Numbers are never reused.
        var workers: [Int] = []
        var nextWorker = 0
        var isPaused = false
        var isStopping = false
        var generation = 0
        var keepsGroupTopics = false
    }

    private let state = Mutex(State())
    /// The numbers of the workers to start. `stop` ends the stream.
    let starts: AsyncStream<Int>
    private let starting: AsyncStream<Int>.Continuation

    init(workers: Int) {
        (starts, starting) = AsyncStream.makeStream()
        for _ in 0..<workers { addWorker() }
    }

    var workers: Int { state.withLock { $0.workers.count } }

    func addWorker() {
        state.withLock { state in
            state.workers.append(state.nextWorker)
            starting.yield(state.nextWorker)
            state.nextWorker += 1
        }
    }

    /// Removes the newest worker. Returns `false` if it is the only one, which is kept.
    func removeWorker() -> Bool {
        state.withLock { $0.workers.count > 1 && $0.workers.popLast() != nil }
    }

    var isPaused: Bool {
        get { state.withLock { $0.isPaused } }
        set { state.withLock { $0.isPaused = newValue } }
    }

    /// Whether patterns match only the topics that the group already reads.
    var keepsGroupTopics: Bool {
        get { state.withLock { $0.keepsGroupTopics } }
        set { state.withLock { $0.keepsGroupTopics = newValue } }
    }

    /// The number of restarts. A worker ends when it changes.
    var generation: Int { state.withLock { $0.generation } }

    /// Makes all workers commit, leave the group and start again.
    func restartWorkers() { state.withLock { $0.generation += 1 } }

    var isStopping: Bool { state.withLock { $0.isStopping } }

    /// Sleeps for `duration`, or until the application stops or the task is cancelled.
    func sleep(for duration: Duration) async {
        let start = ContinuousClock.now
        while !isStopping, !Task.isCancelled, .now - start < duration {
            try? await Task.sleep(for: min(.milliseconds(100), duration))
        }
    }

    func stop() {
        state.withLock { $0.isStopping = true }
        starting.finish()
    }

    func wants(worker number: Int) -> Bool {
        state.withLock { !$0.isStopping && $0.workers.contains(number) }
    }
}

import Synchronization

/// Suspends a task while its connector is paused.
final class PauseGate: Sendable {
    private struct State {
        var isPaused: Bool
        /// The number of changes of `isPaused`.
        var changes = 0
        var waiters: [CheckedContinuation<Void, Never>] = []
        var observer: (@Sendable (Bool) -> Void)?
        var finishWrites: (@Sendable () async -> Void)?

        mutating func takeWaiters() -> [CheckedContinuation<Void, Never>] {
            defer { waiters = [] }
            return waiters
        }
    }
    private let state: Mutex<State>

    init(isPaused: Bool) { state = Mutex(State(isPaused: isPaused)) }

    var isPaused: Bool { state.withLock { $0.isPaused } }

    /// Returns whether the gate is paused, and calls `observer` with each later change. It replaces
    /// any earlier observer, and must not block.
    func observe(_ observer: @escaping @Sendable (Bool) -> Void) -> Bool {
        state.withLock { state in
            state.observer = observer
            return state.isPaused
        }
    }

    /// Sets what a task must do before it counts as paused: finish its writes, and commit. The
    /// task removes it when it ends.
    func onPause(_ finishWrites: (@Sendable () async -> Void)?) {
        state.withLock { $0.finishWrites = finishWrites }
    }

    func set(isPaused: Bool) {
        let waiters = state.withLock { state in
            if state.isPaused != isPaused {
                state.observer?(isPaused)
                state.changes += 1
            }
            state.isPaused = isPaused
            return isPaused ? [] : state.takeWaiters()
        }
        for waiter in waiters { waiter.resume() }
    }

    /// Waits until a paused task writes nothing more. Returns a function that reports whether this
    /// pause still lasts.
    func drain() async -> @Sendable () -> Bool {
        let (changes, finishWrites) = state.withLock { ($0.changes, $0.finishWrites) }
        await finishWrites?()
        return { self.state.withLock { $0.isPaused && $0.changes == changes } }
    }

    /// Waits until the connector is resumed or the task is cancelled. Returns immediately if not
    /// paused.
    func pass() async {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let waits = state.withLock { state in
                    guard state.isPaused, !Task.isCancelled else { return false }
                    state.waiters.append(continuation)
                    return true
                }
                if !waits { continuation.resume() }
            }
        } onCancel: {
            for waiter in state.withLock({ $0.takeWaiters() }) { waiter.resume() }
        }
    }

    /// Waits until the connector is not paused, and runs `body` while holding `mutex`. An
    /// `onPause` function that takes the same mutex therefore runs after every write.
    ///
    /// - Throws: `CancellationError` instead of running `body`, since cancellation opens the gate.
    func whenOpen(holding mutex: AsyncMutex, _ body: () async throws -> Void) async throws {
        var isDone = false
        while !isDone {
            await pass()
            try Task.checkCancellation()
            isDone = try await mutex.take {
                if isPaused { return false }
                try await body()
                return true
            }
        }
    }

    /// Waits for `duration`, or until the task is cancelled.
    ///
    /// - Parameter isPause: whether the wait also ends once the connector is not paused.
    func sleep(for duration: Duration, isPause: Bool) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask { _ = await result { try await Task.sleep(for: duration) } }
            if isPause { group.addTask { await self.pass() } }
            _ = await group.next()
            group.cancelAll()
        }
    }
}

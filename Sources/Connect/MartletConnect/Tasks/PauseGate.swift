import Synchronization

/// Suspends a task while its connector is paused.
final class PauseGate: Sendable {
    private struct State {
        var isPaused: Bool
        var waiters: [CheckedContinuation<Void, Never>] = []
        var observer: (@Sendable (Bool) -> Void)?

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

    func set(isPaused: Bool) {
        let waiters = state.withLock { state in
            if state.isPaused != isPaused { state.observer?(isPaused) }
            state.isPaused = isPaused
            return isPaused ? [] : state.takeWaiters()
        }
        for waiter in waiters { waiter.resume() }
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
}

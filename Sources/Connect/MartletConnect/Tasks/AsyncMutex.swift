import Synchronization

/// A first-in, first-out mutex for async tasks.
final class AsyncMutex: Sendable {
    private struct State {
        var isLocked = false
        var waiters: [CheckedContinuation<Void, Never>] = []
        /// A callback that prompts the current holder to release the mutex soon.
        var requestRelease: (@Sendable () -> Void)?
    }
    private let state = Mutex(State())

    /// Acquires the mutex, runs `body`, and releases the mutex.
    func take<Value: Sendable>(_ body: () async throws -> Value) async rethrows -> Value {
        await begin()
        defer { end() }
        return try await body()
    }

    private func begin() async {
        await withCheckedContinuation { continuation in
            let (isFree, requestRelease) = state.withLock {
                state -> (Bool, (@Sendable () -> Void)?) in
                guard state.isLocked else {
                    state.isLocked = true
                    return (true, nil)
                }
                state.waiters.append(continuation)
                return (false, state.requestRelease)
            }
            if isFree { continuation.resume() }
            requestRelease?()
        }
    }

    private func end() {
        let next = state.withLock { state -> CheckedContinuation<Void, Never>? in
            state.requestRelease = nil
            guard !state.waiters.isEmpty else {
                state.isLocked = false
                return nil
            }
            return state.waiters.removeFirst()
        }
        next?.resume()
    }

    /// Registers `requestRelease` to be called when another task waits for the mutex, immediately
    /// if one already does. The caller must hold the mutex.
    func onContention(_ requestRelease: @escaping @Sendable () -> Void) {
        let isAwaited = state.withLock { state in
            state.requestRelease = requestRelease
            return !state.waiters.isEmpty
        }
        if isAwaited { requestRelease() }
    }
}

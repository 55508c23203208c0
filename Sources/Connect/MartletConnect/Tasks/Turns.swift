import Synchronization

/// A first-in, first-out mutex for async tasks.
final class Turns: Sendable {
    private struct State {
        var isTaken = false
        var waiters: [CheckedContinuation<Void, Never>] = []
        /// A callback that prompts the current holder to release the mutex soon.
        var hurry: (@Sendable () -> Void)?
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
            let (isFree, hurry) = state.withLock { state -> (Bool, (@Sendable () -> Void)?) in
                guard state.isTaken else {
                    state.isTaken = true
                    return (true, nil)
                }
                state.waiters.append(continuation)
                return (false, state.hurry)
            }
            if isFree { continuation.resume() }
            hurry?()
        }
    }

    private func end() {
        let next = state.withLock { state -> CheckedContinuation<Void, Never>? in
            state.hurry = nil
            guard !state.waiters.isEmpty else {
                state.isTaken = false
                return nil
            }
            return state.waiters.removeFirst()
        }
        next?.resume()
    }

    /// Registers `hurry` to be called when another task waits for the mutex, immediately if one
    /// already does. The caller must hold the mutex.
    func whenAwaited(_ hurry: @escaping @Sendable () -> Void) {
        let isAwaited = state.withLock { state in
            state.hurry = hurry
            return !state.waiters.isEmpty
        }
        if isAwaited { hurry() }
    }
}

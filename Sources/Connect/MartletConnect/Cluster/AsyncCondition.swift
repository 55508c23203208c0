import Synchronization

/// An async condition variable: waiters recheck their condition after each announced change.
final class AsyncCondition: Sendable {
    private struct State {
        var last = 0
        var waiters: [Int: AsyncStream<Void>.Continuation] = [:]
    }
    private let state = Mutex(State())

    /// Wakes all waiters so that they recheck their conditions.
    func announce() { for waiter in state.withLock({ $0.waiters.values }) { waiter.yield() } }

    /// Waits until `holds` returns true, `limit` elapses, or the task is cancelled.
    func wait(_ limit: Duration, until holds: () -> Bool) async {
        let (changes, waiter) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        let number = state.withLock { state in
            state.last += 1
            state.waiters[state.last] = waiter
            return state.last
        }
        defer { state.withLock { $0.waiters[number] = nil } }
        if holds() { return }
        let timer = Task {
            try await Task.sleep(for: limit)
            waiter.finish()
        }
        defer { timer.cancel() }
        for await _ in changes where holds() { return }
    }
}

import ClientCore
import Synchronization

/// Holds the tasks that await the outputs of `ProducerCore`, except for per-record callbacks, and
/// resumes them.
final class ProducerWaiters: Sendable {
    enum Waiter: Sendable {
        case resumption(CheckedContinuation<ClientError?, Never>)
        case flush(CheckedContinuation<Void, Never>)
    }

    private struct State {
        var waiters: [UInt64: Waiter] = [:]
        var nextID: UInt64 = 0
        var failure: ClientError?
    }
    private let state = Mutex(State())

    func add(_ waiter: Waiter) -> UInt64 {
        state.withLock { state in
            state.nextID += 1
            state.waiters[state.nextID] = waiter
            return state.nextID
        }
    }

    private func take(_ id: UInt64) -> Waiter? {
        state.withLock { $0.waiters.removeValue(forKey: id) }
    }

    /// Returns and clears the first failure of a record that had no callback.
    func takeFailure() -> ClientError? { state.withLock { $0.failure.take() } }

    /// Makes the next `flush` throw `error`, unless an earlier error is pending.
    func recordFailure(_ error: ClientError) {
        state.withLock { $0.failure = $0.failure ?? error }
    }

    func emit(_ output: ProducerCore.Output) {
        switch output {
        case .delivered(let deliveries): deliveries.emit()
        case .failed(let error, _, let count, let handlers):
            if count > handlers.count { recordFailure(error) }
            for handler in handlers { handler.end(.failure(error)) }
        case .resumed(let id, let error), .transaction(let id, let error):
            if case .resumption(let continuation) = take(id) {
                continuation.resume(returning: error)
            }
        case .flushed(let id):
            if case .flush(let continuation) = take(id) { continuation.resume() }
        }
    }
}

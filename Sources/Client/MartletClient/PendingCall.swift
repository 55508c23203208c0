import ClientCore
import Synchronization

/// The result of one call, which a client's event loop delivers to the task that awaits it.
final class PendingCall<Value: Sendable>: Sendable {
    typealias Outcome = Result<Value, ClientError>

    private enum State {
        case started
        case awaited(CheckedContinuation<Outcome, Never>)
        case ended(Outcome)
    }
    private let state = Mutex(State.started)

    /// Ends the call, unless it has ended.
    func end(_ outcome: Outcome) {
        let waiter = state.withLock { state -> CheckedContinuation<Outcome, Never>? in
            let before = state
            if case .ended = before { return nil }
            state = .ended(outcome)
            return if case .awaited(let continuation) = before { continuation } else { nil }
        }
        waiter?.resume(returning: outcome)
    }

    /// Waits for the end of the call, also in a cancelled task. Only one task may wait.
    nonisolated(nonsending) func outcome() async -> Outcome {
        await withCheckedContinuation { continuation in
            let outcome = state.withLock { state -> Outcome? in
                if case .ended(let outcome) = state { return outcome }
                state = .awaited(continuation)
                return nil
            }
            if let outcome { continuation.resume(returning: outcome) }
        }
    }

    /// Waits for the result, or until the task has been cancelled for the loop's
    /// `cancellationGrace` (ADR 75).
    ///
    /// - Parameter withdraw: called after that time. It returns `false` if the result is already on
    ///   its way, and must not be dropped.
    /// - Throws: the call's error; `cancelled`.
    nonisolated(nonsending) func value<Machine>(
        on loop: ClientLoop<Machine>, withdraw: @escaping @Sendable () -> Bool = { true }
    ) async throws(ClientError) -> Value {
        guard let grace = loop.cancellationGrace else { return try await outcome().get() }
        let outcome = await withTaskCancellationHandler {
            await self.outcome()
        } onCancel: {
            loop.at(ClientLoop<Machine>.now + grace) { [weak self] in
                if let self, withdraw() { end(.failure(.cancelled)) }
            }
        }
        return try outcome.get()
    }
}

/// The calls with one type of result that wait for an output of a state machine, by waiter id.
final class PendingCalls<Value: Sendable>: Sendable {
    private let state = Mutex<(calls: [UInt64: PendingCall<Value>], lastID: UInt64)>(([:], 0))

    /// Registers a new call.
    func add() -> (id: UInt64, call: PendingCall<Value>) {
        let call = PendingCall<Value>()
        return state.withLock { state in
            state.lastID += 1
            state.calls[state.lastID] = call
            return (state.lastID, call)
        }
    }

    /// Ends a call and forgets it.
    func end(_ id: UInt64, _ outcome: PendingCall<Value>.Outcome) {
        state.withLock { $0.calls.removeValue(forKey: id) }?.end(outcome)
    }

    /// Registers a call, and passes its id to `start` under the loop's lock. The call ends with any
    /// error that `start` throws.
    func start<Machine>(
        on loop: ClientLoop<Machine>,
        _ start: (inout Machine, UInt64, ClientInstant) throws(ClientError) -> Void
    ) -> (id: UInt64, call: PendingCall<Value>) {
        let (id, call) = add()
        let started = loop.enter { core, now in
            (Result { () throws(ClientError) in try start(&core, id, now) }, true)
        }
        if case .failure(let error) = started { end(id, .failure(error)) }
        return (id, call)
    }

    /// Starts a call, and waits for it as `PendingCall.value` does.
    nonisolated(nonsending) func run<Machine>(
        on loop: ClientLoop<Machine>,
        _ body: (inout Machine, UInt64, ClientInstant) throws(ClientError) -> Void
    ) async throws(ClientError) -> Value {
        try await start(on: loop, body).call.value(on: loop)
    }
}

extension PendingCalls<Void> {
    /// Ends a call with an error, or successfully for `nil`.
    func end(_ id: UInt64, with error: ClientError?) {
        end(id, error.map { .failure($0) } ?? .success(()))
    }
}

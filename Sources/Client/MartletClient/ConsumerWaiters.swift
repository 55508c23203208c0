import ClientCore
import KafkaWire
import Synchronization

/// Holds the tasks that await the outputs of `ConsumerCore`, and resumes them.
final class ConsumerWaiters: Sendable {
    enum Waiter: Sendable {
        case offsets(CheckedContinuation<Result<[TopicPartition: FoundOffset], ClientError>, Never>)
        case partitions(CheckedContinuation<Result<[Int32], ClientError>, Never>)
        case commit(CheckedContinuation<ClientError?, Never>)
        case committed(
            CheckedContinuation<Result<[TopicPartition: CommittedOffset], ClientError>, Never>)
    }

    struct State {
        var waiters: [UInt64: Waiter] = [:]
        var next: UInt64 = 1
        /// The waiting reader. It is resumed with `true` if there may be records to read.
        var reader: CheckedContinuation<Bool, Never>?
        /// When the reader's wait times out.
        var deadline: ClientInstant?
        /// When the timer for poll timeouts fires. All waits share one timer, because most end long
        /// before their deadlines.
        var alarm: ClientInstant?
        /// Whether data arrived while no reader was waiting.
        var isReadable = false
        /// Whether the next `poll` that would wait must return immediately, because of `interrupt`.
        var isInterrupted = false
        var isClosed = false
        /// The tasks that wait for the consumer to leave its group; `hasLeft` records that it has.
        var leaving: [CheckedContinuation<Void, Never>] = []
        var hasLeft = false
        var handler: (@Sendable (RebalanceEvent) async -> Void)?
        var finish: (@Sendable (UInt64) -> Void)?
        var before: (@Sendable () -> Void)?
        /// Rebalance events that are queued while the handler is running.
        var events: [(RebalanceEvent, UInt64?)] = []
        var isHandling = false
    }
    let state = Mutex(State())
    private let interceptors: [any ConsumerInterceptor]

    init(_ interceptors: [any ConsumerInterceptor]) { self.interceptors = interceptors }

    func add(_ waiter: Waiter) -> UInt64 {
        state.withLock { state in
            let id = state.next
            state.next += 1
            state.waiters[id] = waiter
            return id
        }
    }

    private func take(_ id: UInt64) -> Waiter? {
        state.withLock { $0.waiters.removeValue(forKey: id) }
    }

    func emit(_ output: ConsumerCore.Output) {
        switch output {
        case .readable: wakeReader(true)
        case .rebalance(let event, let ticket):
            state.withLock { $0.before }?()
            handle(event, ticket)
        case .left: left()
        case .committed(let id, let error):
            if case .commit(let continuation) = take(id) { continuation.resume(returning: error) }
        case .hasCommitted(let offsets):
            for interceptor in interceptors { interceptor.didCommit(offsets) }
        case .fetched(let id, let result):
            if case .committed(let continuation) = take(id) {
                continuation.resume(returning: result)
            }
        case .offsets(let id, let result):
            if case .offsets(let continuation) = take(id) { continuation.resume(returning: result) }
        case .partitions(let id, let result):
            if case .partitions(let continuation) = take(id) {
                continuation.resume(returning: result)
            }
        }
    }

    /// Waits until there may be records to read. Returns `false` on timeout, cancellation or
    /// interruption, or if the consumer is closed.
    nonisolated(nonsending)
        func waitReadable(
            _ loop: ClientLoop<ConsumerCore>, until deadline: ClientInstant?
        ) async -> Bool
    {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                if let alarm = begin(continuation, until: deadline) { set(alarm, loop) }
            }
        } onCancel: {
            wakeReader(false)
        }
    }

    /// Registers the reading task's wait for records, or completes it immediately. Returns the time
    /// for which a timer must be set, if any.
    private func begin(
        _ continuation: CheckedContinuation<Bool, Never>, until deadline: ClientInstant?
    ) -> ClientInstant? {
        let (response, alarm) = state.withLock { state -> (Bool?, ClientInstant?) in
            if state.isReadable {
                state.isReadable = false
                return (true, nil)
            }
            if state.isInterrupted || state.isClosed || Task.isCancelled {
                state.isInterrupted = false
                return (false, nil)
            }
            if let deadline, deadline <= ClientLoop<ConsumerCore>.now { return (false, nil) }
            (state.reader, state.deadline) = (continuation, deadline)
            guard let deadline, state.alarm.map({ deadline < $0 }) ?? true else {
                return (nil, nil)
            }
            state.alarm = deadline
            return (nil, deadline)
        }
        if let response { continuation.resume(returning: response) }
        return alarm
    }

    /// Sets the timer for poll timeouts. When it fires, it ends the reading task's wait if that has
    /// expired, or is set again for the wait's later deadline.
    private func set(_ alarm: ClientInstant, _ loop: ClientLoop<ConsumerCore>) {
        loop.at(alarm) { [weak loop] in
            var (late, next): (CheckedContinuation<Bool, Never>?, ClientInstant?)
            self.state.withLock { state in
                guard state.alarm == alarm else { return }
                if state.reader != nil, let deadline = state.deadline {
                    if deadline <= alarm { late = state.reader.take() } else { next = deadline }
                }
                state.alarm = next
            }
            late?.resume(returning: false)
            if let next, let loop { self.set(next, loop) }
        }
    }

    /// - Parameter isReadable: `true` makes the reader read; `false` makes it stop waiting.
    private func wakeReader(_ isReadable: Bool) {
        let reader = state.withLock { state -> CheckedContinuation<Bool, Never>? in
            defer { state.reader = nil }
            if state.reader == nil, isReadable { state.isReadable = true }
            return state.reader
        }
        reader?.resume(returning: isReadable)
    }

    /// Ends the reading task's current wait for records or, if there is none, its next one.
    func interrupt() {
        let reader = state.withLock { state in
            state.isInterrupted = state.reader == nil
            return state.reader.take()
        }
        reader?.resume(returning: false)
    }

    /// Ends the current wait and all later ones, because the consumer is closed.
    func close() {
        state.withLock { $0.isClosed = true }
        wakeReader(false)
    }
}

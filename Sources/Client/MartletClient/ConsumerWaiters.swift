import ClientCore
import KafkaWire
import Synchronization

/// Holds the tasks that await the outputs of `ConsumerCore`, and resumes them.
final class ConsumerWaiters: Sendable {
    let offsets = PendingCalls<[TopicPartition: FoundOffset]>()
    let partitions = PendingCalls<[Int32]>()
    /// The commits, and the calls of `unsubscribe`.
    let commits = PendingCalls<Void>()
    let committed = PendingCalls<[TopicPartition: CommittedOffset]>()

    struct State {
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
        /// The calls that wait for the consumer to leave its group; `nil` once it has.
        var leaving: [PendingCall<Void>]? = []
        var rebalanced: (@Sendable (RebalanceEvent, UInt64?) -> Void)?
    }
    let state = Mutex(State())
    private let interceptors: [any ConsumerInterceptor]

    init(_ interceptors: [any ConsumerInterceptor]) { self.interceptors = interceptors }

    /// Sets the receiver of rebalance events and their tickets.
    func onRebalance(_ body: @escaping @Sendable (RebalanceEvent, UInt64?) -> Void) {
        state.withLock { $0.rebalanced = body }
    }

    func emit(_ output: ConsumerCore.Output) {
        switch output {
        case .readable: wakeReader(true)
        case .rebalance(let event, let ticket): state.withLock { $0.rebalanced }?(event, ticket)
        case .left: endDepartureWaits()
        case .committed(let id, let error): commits.end(id, with: error)
        case .hasCommitted(let offsets):
            for interceptor in interceptors { interceptor.didCommit(offsets) }
        case .fetched(let id, let result): committed.end(id, result)
        case .offsets(let id, let result): offsets.end(id, result)
        case .partitions(let id, let result): partitions.end(id, result)
        }
    }

    /// Returns a call that ends once the closing consumer has left its group.
    func awaitDeparture() -> PendingCall<Void> {
        let call = PendingCall<Void>()
        if state.withLock({ $0.leaving?.append(call) == nil }) { call.end(.success(())) }
        return call
    }

    /// Ends the current and all later waits for the departure.
    func endDepartureWaits() {
        for call in state.withLock({ $0.leaving.take() }) ?? [] { call.end(.success(())) }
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
            if state.isReadable, !state.isClosed, !Task.isCancelled {
                state.isReadable = false
                return (true, nil)
            }
            if state.isInterrupted || state.isClosed || Task.isCancelled {
                state.isInterrupted = false
                return (false, nil)
            }
            if let deadline, deadline <= ClientLoop<ConsumerCore>.now { return (false, nil) }
            state.reader = continuation
            state.deadline = deadline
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
        loop.at(alarm) { [weak self, weak loop] in
            guard let self else { return }
            var late: CheckedContinuation<Bool, Never>?
            var next: ClientInstant?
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

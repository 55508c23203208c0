import ClientCore
import KafkaWire
import Synchronization

/// Who waits for what the consumer's core tells.
final class ConsumerEndings: Sendable {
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
        /// The reader that waits, `true` to go on.
        var reader: CheckedContinuation<Bool, Never>?
        /// When its wait is over.
        var deadline: ClientInstant?
        /// When the timer rings that all waits share: most end long before their deadlines.
        var alarm: ClientInstant?
        /// Something came while no reader waited.
        var isReadable = false
        /// The next wait is to end at once.
        var isInterrupted = false
        var isClosed = false
        /// Who waits for the consumer to have left its group, and whether it has.
        var leaving: CheckedContinuation<Void, Never>?
        var hasLeft = false
        var handler: (@Sendable (RebalanceEvent) async -> Void)?
        var finish: (@Sendable (UInt64) -> Void)?
        var before: (@Sendable () -> Void)?
        /// Events that the handler has not had, while it runs.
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

    func tell(_ output: ConsumerCore.Output) {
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

    /// Waits until there may be something to read; `false` when the time is over, the task is
    /// cancelled, the wait is interrupted or the consumer is closed.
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

    /// Begins a wait, or ends it at once; tells for when a timer has to be set.
    private func begin(
        _ continuation: CheckedContinuation<Bool, Never>, until deadline: ClientInstant?
    ) -> ClientInstant? {
        let (answer, alarm) = state.withLock { state -> (Bool?, ClientInstant?) in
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
        if let answer { continuation.resume(returning: answer) }
        return alarm
    }

    /// Ends the wait that is over then, or sets the timer again for one that is not.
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

    /// - Parameter isReadable: whether the reader is told to read, or to give up.
    private func wakeReader(_ isReadable: Bool) {
        let reader = state.withLock { state -> CheckedContinuation<Bool, Never>? in
            defer { state.reader = nil }
            if state.reader == nil, isReadable { state.isReadable = true }
            return state.reader
        }
        reader?.resume(returning: isReadable)
    }

    /// Ends the wait that there is, or else the next one.
    func interrupt() {
        let reader = state.withLock { state in
            state.isInterrupted = state.reader == nil
            return state.reader.take()
        }
        reader?.resume(returning: false)
    }

    /// There will be nothing more to read.
    func close() {
        state.withLock { $0.isClosed = true }
        wakeReader(false)
    }
}

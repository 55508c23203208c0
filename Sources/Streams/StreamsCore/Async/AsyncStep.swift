import ClientCore

/// Runs the calls of one async step for one task. The core only orders calls and results; an
/// implementation outside the core runs them concurrently (ADR 36).
package protocol CallRunner<Input, Output> {
    associatedtype Input
    associatedtype Output

    /// Whether the task must stop reading input until calls have completed.
    var isFull: Bool { get }

    /// Starts or queues a call.
    ///
    /// - Parameter key: calls with equal keys run one after another; `nil` for no such order.
    func start(_ input: Input, key: [UInt8]?)

    /// Removes and returns the result of the oldest call; `nil` if that call has not completed.
    func takeResult() -> Result<Output, any Error>?

    /// Signals that the fault rule has skipped the failure that `takeResult` returned last. Until
    /// then, no later call with its key starts.
    func skipFailure()

    /// Cancels all calls and discards their results.
    func cancel()

    /// Sets the function to call, on any thread, when the task may be able to continue.
    func onProgress(_ notify: @escaping @Sendable () -> Void)
}

/// One task's instance of an async step, without its types.
protocol AsyncStep: AnyObject {
    /// Whether any record has entered the step and not left it yet.
    var isBusy: Bool { get }
    /// Whether the step needs calls to complete before it receives more records.
    var isFull: Bool { get }

    /// Sends the result of the oldest record downstream. Returns `false` if it is not available.
    func emitNext() throws -> Bool
    func cancel()
    func onProgress(_ notify: @escaping @Sendable () -> Void)
}

/// Keeps the records of an async step until their calls complete, and emits them in input order.
final class OrderedCalls<Key: Sendable, Value: Sendable, Input, NewValue>: AsyncStep {
    private struct Waiting {
        let message: Message<Key, Value>
        /// The input record that led to the message; `nil` if a timer or a commit emitted it.
        let record: ConsumerRecord?
        let origin: RecordOrigin
        let streamTime: Int64
        let hasCall: Bool
    }

    private let runner: any CallRunner<Input, [NewValue?]>
    private let orderingKey: Format<Key>?
    private let keepsTombstones: Bool
    private let next: Outlet<Key, NewValue>
    private var waiting: [Waiting] = []
    private var first = 0
    /// The error with which a failed call has stopped the task.
    private var failure: (any Error)?

    /// The limit on waiting records, which matters for tombstones: they wait without a call.
    private static var maxWaiting: Int { 100_000 }

    /// - Parameters:
    ///   - orderingKey: serializes the keys by which calls are ordered; `nil` if they may overlap.
    ///   - keepsTombstones: whether a tombstone without a call is emitted instead of skipped.
    init(
        _ runner: any CallRunner<Input, [NewValue?]>, orderingKey: Format<Key>?,
        keepsTombstones: Bool, _ next: Outlet<Key, NewValue>
    ) {
        self.runner = runner
        self.orderingKey = orderingKey
        self.next = next
        self.keepsTombstones = keepsTombstones
    }

    var isBusy: Bool { first < waiting.count }
    var isFull: Bool { isBusy && (waiting.count - first >= Self.maxWaiting || runner.isFull) }

    /// - Parameter input: the argument of the message's call; `nil` for a tombstone without one.
    func receive(_ message: Message<Key, Value>, _ input: Input?) throws {
        if let input {
            runner.start(input, key: try orderingKey?.bytes(of: message.key))
        } else if !isBusy {
            return try emit(nil, for: message)
        }
        let context = next.context
        waiting.append(
            Waiting(
                message: message, record: context.currentRecord, origin: context.origin,
                streamTime: context.streamTime, hasCall: input != nil))
    }

    func emitNext() throws -> Bool {
        if let failure { throw failure }
        guard isBusy else { return false }
        var result: Result<[NewValue?], any Error>?
        if waiting[first].hasCall {
            result = runner.takeResult()
            if result == nil { return false }
        }
        let oldest = waiting[first]
        first += 1
        if first * 2 >= waiting.count {
            waiting.removeFirst(first)
            first = 0
        }
        do {
            try next.context.resume(oldest.record, oldest.origin, at: oldest.streamTime) {
                try emit(try result?.get(), for: oldest.message)
            }
        } catch {
            if case .failure? = result { failure = error }
            throw error
        }
        if case .failure? = result { runner.skipFailure() }
        return true
    }

    /// - Parameter values: the result of the message's call; `nil` if it had no call.
    private func emit(_ values: [NewValue?]?, for message: Message<Key, Value>) throws {
        guard values != nil || keepsTombstones else { return next.skip(.noValue) }
        for value in values ?? [nil] { try next.send(message.key, value, message.timestamp) }
    }

    func cancel() { runner.cancel() }

    func onProgress(_ notify: @escaping @Sendable () -> Void) { runner.onProgress(notify) }
}

/// The definition of an async step whose calls each return the values to emit for one record.
package struct AsyncCalls<Input, NewValue>: Sendable {
    let what: String
    let ordersCalls: Bool
    let problem: String?
    let makeRunner: @Sendable () -> any CallRunner<Input, [NewValue?]>

    /// - Parameters:
    ///   - what: the operator's name in descriptions and errors.
    ///   - ordersCalls: whether the calls for one key run one after another.
    ///   - problem: the reason why the step's parameters are invalid, if they are.
    ///   - makeRunner: called once for each task.
    package init(
        _ what: String, ordersCalls: Bool, problem: String?,
        makeRunner: @escaping @Sendable () -> any CallRunner<Input, [NewValue?]>
    ) {
        self.what = what
        self.ordersCalls = ordersCalls
        self.problem = problem
        self.makeRunner = makeRunner
    }
}

extension StreamWithTombstones {
    /// Adds a step that starts a call for each record, including tombstones.
    package func asyncStep<NewValue>(
        _ calls: AsyncCalls<Record<Key, Value?>, NewValue>, as format: Format<NewValue>?
    ) -> Stream<Key, NewValue> {
        stream.asyncStep(calls, format, keepsTombstones: true) { $0.nullableRecord($1) }
    }
}

extension Stream {
    /// Adds a step that starts a call for each record that has a value.
    ///
    /// - Parameter keepsTombstones: whether tombstones pass through instead of being skipped.
    package func asyncStep<NewValue>(
        _ calls: AsyncCalls<Record<Key, Value>, NewValue>, as format: Format<NewValue>?,
        keepsTombstones: Bool = true
    ) -> Stream<Key, NewValue> {
        asyncStep(calls, format, keepsTombstones: keepsTombstones) { $0.record($1) }
    }

    fileprivate func asyncStep<Input, NewValue>(
        _ calls: AsyncCalls<Input, NewValue>, _ format: Format<NewValue>?, keepsTombstones: Bool,
        argument: @escaping @Sendable (TaskContext, Message<Key, Value>) -> Input?
    ) -> Stream<Key, NewValue> {
        if let problem = calls.problem { flow.report("\(calls.what): \(problem)") }
        let input = step
        let orderingKey = calls.ordersCalls ? key : nil
        let number = flow.add(.step(calls.what, name: nil), inputs: [input]) { context, number in
            let step = OrderedCalls<Key, Value, Input, NewValue>(
                calls.makeRunner(), orderingKey: orderingKey, keepsTombstones: keepsTombstones,
                context.makeOutlet(of: number))
            context.asyncSteps.append(step)
            context.outlet(of: input, Key.self, Value.self).add {
                try step.receive($0, argument(context, $0))
            }
        }
        flow.asyncAncestors[number, default: []].insert(number)
        return Stream<Key, NewValue>(
            flow: flow, step: number, key: key, value: format ?? (value as? Format<NewValue>),
            repartition: repartition, processor: processor)
    }
}

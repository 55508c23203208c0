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
final class OrderedCalls<Key: Sendable, Value: Sendable, NewValue>: AsyncStep {
    private struct Waiting {
        let message: Message<Key, Value>
        /// The input record that led to the message; `nil` if a timer or a commit emitted it.
        let record: ConsumerRecord?
        let origin: RecordOrigin
    }

    private let runner: any CallRunner<Record<Key, Value>, [NewValue]>
    private let orderingKey: Format<Key>?
    private let emit: (Message<Key, Value>, [NewValue]?, Outlet<Key, NewValue>) throws -> Void
    private let next: Outlet<Key, NewValue>
    private var waiting: [Waiting] = []
    private var first = 0

    /// The limit on waiting records, which matters for tombstones: they wait without a call.
    private static var maxWaiting: Int { 100_000 }

    /// - Parameters:
    ///   - orderingKey: serializes the keys by which calls are ordered; `nil` if they may overlap.
    ///   - emit: sends a result downstream. The result is `nil` for a tombstone.
    init(
        _ runner: any CallRunner<Record<Key, Value>, [NewValue]>, orderingKey: Format<Key>?,
        _ next: Outlet<Key, NewValue>,
        emit: @escaping (Message<Key, Value>, [NewValue]?, Outlet<Key, NewValue>) throws -> Void
    ) {
        self.runner = runner
        self.orderingKey = orderingKey
        self.next = next
        self.emit = emit
    }

    var isBusy: Bool { first < waiting.count }
    var isFull: Bool { isBusy && (waiting.count - first >= Self.maxWaiting || runner.isFull) }

    func receive(_ message: Message<Key, Value>) throws {
        if let record = next.context.record(message) {
            runner.start(record, key: try orderingKey?.bytes(of: message.key))
        } else if !isBusy {
            return try emit(message, nil, next)
        }
        waiting.append(
            Waiting(
                message: message, record: next.context.currentRecord, origin: next.context.origin))
    }

    func emitNext() throws -> Bool {
        guard isBusy else { return false }
        var result: Result<[NewValue], any Error>?
        if waiting[first].message.value != nil {
            result = runner.takeResult()
            if result == nil { return false }
        }
        let oldest = waiting[first]
        first += 1
        if first * 2 >= waiting.count {
            waiting.removeFirst(first)
            first = 0
        }
        try next.context.resume(oldest.record, oldest.origin) {
            try emit(oldest.message, try result?.get(), next)
        }
        return true
    }

    func cancel() { runner.cancel() }

    func onProgress(_ notify: @escaping @Sendable () -> Void) { runner.onProgress(notify) }
}

extension Stream {
    /// Adds a step that starts a call for each record and later emits the values that it returns.
    ///
    /// - Parameters:
    ///   - ordersCalls: whether the calls for one key run one after another.
    ///   - keepsTombstones: whether tombstones pass through, in order, instead of being skipped.
    ///   - problem: the reason why the step's parameters are invalid, if they are.
    ///   - makeRunner: called once for each task.
    package func asyncStep<NewValue>(
        _ what: String, as format: Format<NewValue>?, ordersCalls: Bool, keepsTombstones: Bool,
        problem: String?,
        makeRunner: @escaping @Sendable () -> any CallRunner<Record<Key, Value>, [NewValue]>
    ) -> Stream<Key, NewValue> {
        if let problem { flow.report("\(what): \(problem)") }
        let (input, orderingKey) = (step, ordersCalls ? key : nil)
        let number = flow.add(.step(what, name: nil), inputs: [input]) { context, number in
            let calls = OrderedCalls<Key, Value, NewValue>(
                makeRunner(), orderingKey: orderingKey, context.makeOutlet(of: number)
            ) { message, output, next in
                guard let output else {
                    guard keepsTombstones else { return next.skip(.noValue) }
                    return try next.send(message.key, nil, message.timestamp)
                }
                for value in output { try next.send(message.key, value, message.timestamp) }
            }
            context.asyncSteps.append(calls)
            context.outlet(of: input, Key.self, Value.self).add { try calls.receive($0) }
        }
        flow.asyncAncestors[number, default: []].insert(number)
        return Stream<Key, NewValue>(
            flow: flow, step: number, key: key, value: format ?? (value as? Format<NewValue>),
            repartition: repartition, processor: processor)
    }
}

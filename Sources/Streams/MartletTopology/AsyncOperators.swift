public import StreamsCore

/// Which calls of an async step may run at the same time. Results are always emitted in input
/// order.
public enum CallOrder: Sendable {
    /// A call starts after the previous call for the same key has completed, so a service sees each
    /// key's records in order. After a failure, it starts only if the fault rule skips the failed
    /// record. Records without a key do not wait.
    case byKey
    /// Calls for the same key may overlap. Use it for lookups, especially with few keys.
    case unordered
}

/// A call of an async step exceeded its timeout and was cancelled.
public struct CallTimedOut: Error, Equatable, CustomStringConvertible {
    /// The step's timeout.
    public let timeout: Duration

    public var description: String {
        "the call did not complete within \(timeout); check the service or raise the step's timeout"
    }
}

/// Async steps, which call a service or database for many records at once (ADR 36).
///
/// Each emits the same records in the same order as its synchronous form. A task stops reading
/// while the step is saturated, and commits only records whose calls have completed. The `faults`
/// setting applies to a call that throws or times out. After a failure, calls may be repeated, even
/// with exactly-once.
extension Stream {
    /// Transforms each value with an async function. Tombstones pass through without a call.
    ///
    ///     orders.mapValues(concurrency: 100) { try await prices.quote(for: $0) }
    ///
    /// - Parameters:
    ///   - concurrency: the maximum number of calls in flight, over all tasks of this instance.
    ///   - order: whether calls for the same key may overlap.
    ///   - timeout: how long an attempt may run before it is cancelled with `CallTimedOut`.
    ///   - retry: whether a call that throws or times out is attempted again.
    ///   - format: the format of the new values, as for the synchronous form.
    public func mapValues<NewValue>(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never, as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) async throws -> NewValue
    ) -> Stream<Key, NewValue> {
        calling("mapValues", concurrency, order, timeout, retry, format) {
            [try await transform($0.value)]
        }
    }

    /// Transforms each value with an async function that also receives the key.
    @_disfavoredOverload
    public func mapValues<NewValue>(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never, as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Key?, Value) async throws -> NewValue
    ) -> Stream<Key, NewValue> {
        calling("mapValues", concurrency, order, timeout, retry, format) {
            [try await transform($0.key, $0.value)]
        }
    }

    /// Transforms each value with an async function, and drops the record if it returns `nil`.
    /// Tombstones pass through without a call.
    public func compactMapValues<NewValue>(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never, as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) async throws -> NewValue?
    ) -> Stream<Key, NewValue> {
        calling("compactMapValues", concurrency, order, timeout, retry, format) {
            try await transform($0.value).map { [$0] } ?? []
        }
    }

    /// Transforms each value into zero or more values with an async function. Tombstones are
    /// skipped.
    public func flatMapValues<NewValue>(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never, as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value) async throws -> [NewValue]
    ) -> Stream<Key, NewValue> {
        calling("flatMapValues", concurrency, order, timeout, retry, format, keepsTombstones: false)
        {
            try await transform($0.value).map(Optional.some)
        }
    }

    /// Keeps the records for which an async function returns true. Tombstones pass through without
    /// a call.
    public func filter(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never,
        _ isWanted: @escaping @Sendable (Record<Key, Value>) async throws -> Bool
    ) -> Stream {
        calling("filter", concurrency, order, timeout, retry, nil) {
            try await isWanted($0) ? [$0.value] : []
        }
    }

    /// Calls an async function with each record that has a value. This is a terminal step.
    public func forEach(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never,
        _ body: @escaping @Sendable (Record<Key, Value>) async throws -> Void
    ) {
        let _: Stream = calling("forEach", concurrency, order, timeout, retry, nil) {
            try await body($0)
            return []
        }
    }

    private func calling<NewValue>(
        _ what: String, _ concurrency: Int, _ order: CallOrder, _ timeout: Duration,
        _ retry: CallRetry, _ format: Format<NewValue>?, keepsTombstones: Bool = true,
        _ call: @escaping @Sendable (Record<Key, Value>) async throws -> [NewValue?]
    ) -> Stream<Key, NewValue> {
        asyncStep(
            AsyncCalls(what, concurrency, order, timeout, retry, call), as: format,
            keepsTombstones: keepsTombstones)
    }
}

extension AsyncCalls where Input: Sendable, NewValue: Sendable {
    /// Validates the parameters of an async operator, and creates the pool that runs its calls.
    init(
        _ what: String, _ concurrency: Int, _ order: CallOrder, _ timeout: Duration,
        _ retry: CallRetry, _ call: @escaping @Sendable (Input) async throws -> [NewValue?]
    ) {
        var problem = retry.problem
        if !(1...maxConcurrency).contains(concurrency) {
            problem = "concurrency is \(concurrency), but must be between 1 and \(maxConcurrency)"
        } else if timeout <= .zero {
            problem = "timeout is \(timeout), but must be positive"
        }
        let pool = CallPool(concurrency: concurrency, timeout: timeout, retry: retry, call)
        self.init("async \(what)", ordersCalls: order == .byKey, problem: problem) {
            TaskCalls(pool)
        }
    }
}

/// The limit on the concurrency of an async step.
private let maxConcurrency = 100_000

extension TopologyTest {
    /// Waits for the calls of async steps and processes their results, until none is pending.
    ///
    ///     try test.send(order, key: "1", to: orders)
    ///     try await test.finishCalls()
    ///     #expect(try test.read(quotes).count == 1)
    ///
    /// - Throws: `TaskFailure` for a failed call, unless the test's fault rule skips it;
    ///   `CancellationError`.
    nonisolated(nonsending) public func finishCalls() async throws {
        let (progress, notifier) = AsyncStream<Void>.makeStream(
            bufferingPolicy: .bufferingNewest(1))
        for task in tasks { task.onCallProgress { notifier.yield() } }
        notifier.yield()
        for await _ in progress {
            try run()
            if tasks.contains(where: \.hasPendingCalls) { continue }
            guard tasks.contains(where: \.hasRecords) else { return }
            notifier.yield()
        }
        throw CancellationError()
    }
}

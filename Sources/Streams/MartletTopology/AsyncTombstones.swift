public import StreamsCore

/// Async steps whose functions are also called for tombstones, for example to delete a row.
///
///     users.includingTombstones.forEach(concurrency: 50) { try await index.set($0.key, $0.value) }
///
/// They have the parameters and guarantees of the async steps of `Stream`.
extension StreamWithTombstones {
    private typealias Calls<NewValue> = AsyncCalls<Record<Key, Value?>, NewValue>

    /// Computes each new value from the record with an async function.
    public func mapRecords<NewValue>(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never, as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Record<Key, Value?>) async throws -> NewValue?
    ) -> Stream<Key, NewValue> {
        let calls = Calls<NewValue>("mapValues", concurrency, order, timeout, retry) {
            [try await transform($0)]
        }
        return asyncStep(calls, as: format)
    }

    /// Transforms each value with an async function.
    public func mapValues<NewValue>(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never, as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value?) async throws -> NewValue?
    ) -> Stream<Key, NewValue> {
        mapRecords(
            concurrency: concurrency, order: order, timeout: timeout, retry: retry, as: format
        ) { try await transform($0.value) }
    }

    /// Transforms each value into zero or more values with an async function.
    public func flatMapValues<NewValue>(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never, as format: Format<NewValue>? = nil,
        _ transform: @escaping @Sendable (Value?) async throws -> [NewValue?]
    ) -> Stream<Key, NewValue> {
        let calls = Calls<NewValue>("flatMapValues", concurrency, order, timeout, retry) {
            try await transform($0.value)
        }
        return asyncStep(calls, as: format)
    }

    /// Keeps the records for which an async function returns true.
    public func filter(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never,
        _ isWanted: @escaping @Sendable (Record<Key, Value?>) async throws -> Bool
    ) -> Stream<Key, Value> {
        let calls = Calls<Value>("filter", concurrency, order, timeout, retry) {
            try await isWanted($0) ? [$0.value] : []
        }
        return asyncStep(calls, as: nil)
    }

    /// Calls an async function with each record. This is a terminal step.
    public func forEach(
        concurrency: Int, order: CallOrder = .byKey, timeout: Duration = .seconds(60),
        retry: CallRetry = .never,
        _ body: @escaping @Sendable (Record<Key, Value?>) async throws -> Void
    ) {
        let calls = Calls<Value>("forEach", concurrency, order, timeout, retry) {
            try await body($0)
            return []
        }
        _ = asyncStep(calls, as: nil)
    }
}

extension Result where Failure == StoreError {
    /// Passes a value to `next`, or an error to `then`.
    package func continuing<Value>(_ then: StoreClient.Then<Value>, _ next: (Success) -> Void) {
        switch self {
        case .success(let value): next(value)
        case .failure(let error): then(.failure(error))
        }
    }

    /// Returns the result of a transformation that can fail.
    package func tryMap<Value>(
        _ transform: (Success) throws(StoreError) -> Value
    ) -> Result<Value, StoreError> {
        do throws(StoreError) { return .success(try transform(try get())) } catch {
            return .failure(error)
        }
    }
}

/// Runs `work` for each item, at most `limit` at a time, and starts no more after a failure. Calls
/// `then` with the first error once none is in flight, which is immediately if there are no items.
package func inParallel<Item>(
    _ items: [Item], limit: Int,
    _ work: @escaping (Item, @escaping StoreClient.Then<Void>) -> Void,
    then: @escaping StoreClient.Then<Void>
) {
    ParallelWork(items[...], limit, work, then).advance()
}

private final class ParallelWork<Item> {
    private var pending: ArraySlice<Item>
    private let limit: Int
    private let work: (Item, @escaping StoreClient.Then<Void>) -> Void
    private let then: StoreClient.Then<Void>
    private var inFlight = 0
    private var outcome = Result<Void, StoreError>.success(())
    /// Prevents recursion when an item completes synchronously.
    private var isAdvancing = false

    init(
        _ items: ArraySlice<Item>, _ limit: Int,
        _ work: @escaping (Item, @escaping StoreClient.Then<Void>) -> Void,
        _ then: @escaping StoreClient.Then<Void>
    ) {
        pending = items
        self.limit = max(1, limit)
        self.work = work
        self.then = then
    }

    func advance() {
        guard !isAdvancing else { return }
        isAdvancing = true
        while inFlight < limit, let item = pending.popFirst() {
            inFlight += 1
            work(item) { [self] result in
                inFlight -= 1
                if case .failure = result, case .success = outcome {
                    outcome = result
                    pending = []
                }
                advance()
            }
        }
        isAdvancing = false
        if inFlight == 0 { then(outcome) }
    }
}

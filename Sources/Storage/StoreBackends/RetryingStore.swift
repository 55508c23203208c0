import Dispatch
import KafkaWire
import RemoteLog

/// Repeats the requests that fail because a store is unavailable, with exponential backoff. It is
/// for tools: a node retries whole tasks instead.
package struct RetryingStore: RemoteStore {
    private static let maxBackoffMs: Int64 = 5000

    private let base: any RemoteStore
    private let maxAttempts: Int
    private let backoff: Backoff

    /// - Parameter backoffMs: the maximum delay before the second attempt, which then doubles. With
    ///   the defaults, the delays add up to 10 to 20 seconds.
    package init(_ base: any RemoteStore, maxAttempts: Int = 10, backoffMs: Int = 100) {
        self.base = base
        self.maxAttempts = maxAttempts
        backoff = Backoff(first: Int64(backoffMs), longest: Self.maxBackoffMs)
    }

    package var location: String { base.location }

    package func close() { base.close() }

    package func perform(
        _ request: StoreRequest, completion: @escaping @Sendable (StoreOutcome) -> Void
    ) {
        perform(request, attempt: 1, completion)
    }

    private func perform(
        _ request: StoreRequest, attempt: Int,
        _ completion: @escaping @Sendable (StoreOutcome) -> Void
    ) {
        base.perform(request) { outcome in
            guard case .failure(let error) = outcome, error.kind == .unavailable,
                attempt < maxAttempts
            else { return completion(outcome) }
            let delay = Int(backoff.delay(after: attempt))
            let due = DispatchTime.now() + .milliseconds(.random(in: delay / 2...delay))
            DispatchQueue.global().asyncAfter(deadline: due) {
                perform(request, attempt: attempt + 1, completion)
            }
        }
    }
}

/// Rejects writes and deletions, so that no fault can change another cluster's store.
struct ReadOnlyStore: RemoteStore {
    let base: any RemoteStore

    var location: String { base.location }

    func close() { base.close() }

    func perform(_ request: StoreRequest, completion: @escaping @Sendable (StoreOutcome) -> Void) {
        switch request {
        case .put, .delete:
            completion(.failure(StoreError(.rejected, "the store \(location) is read-only")))
        case .get, .download, .list, .listFolders: base.perform(request, completion: completion)
        }
    }
}

import DequeModule

/// Limits the number of operations that use a store at a time.
///
/// If an operation finds the store unavailable, the waiting ones fail too, instead of waiting for
/// one timeout after another.
package final class StoreQueue {
    private struct Waiting {
        let start: () -> Void
        let fail: (StoreError) -> Void
    }

    private let limit: Int
    private var running = 0
    private var waiting = Deque<Waiting>()
    /// Prevents recursion when an operation completes synchronously.
    private var isStarting = false

    package init(limit: Int) { self.limit = limit }

    /// Runs `work` once there is capacity, and passes its result to `then`.
    package func run<Value>(
        _ then: @escaping StoreClient.Then<Value>,
        _ work: @escaping (@escaping StoreClient.Then<Value>) -> Void
    ) {
        // The operation in flight retains the queue; a waiting one must not.
        let start: () -> Void = { [unowned self] in
            work { [self] result in
                running -= 1
                if case .failure(let error) = result, error.kind == .unavailable {
                    let failed = waiting
                    waiting = []
                    for next in failed { next.fail(error) }
                }
                then(result)
                startWaiting()
            }
        }
        waiting.append(Waiting(start: start, fail: { then(.failure($0)) }))
        startWaiting()
    }

    private func startWaiting() {
        guard !isStarting else { return }
        isStarting = true
        while running < limit, let next = waiting.popFirst() {
            running += 1
            next.start()
        }
        isStarting = false
    }
}

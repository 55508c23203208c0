import RemoteLog

/// Limits the number of operations that use a store at a time.
///
/// If an operation finds the store unavailable, the waiting ones fail too, instead of waiting for
/// one timeout after another.
final class StoreQueue {
    private let slots: WorkSlots
    /// The last error of an unavailable store, and the number of such errors.
    private var outage: (error: StoreError, count: Int)?

    init(limit: Int) { slots = WorkSlots { _ in limit } }

    /// Runs `work` once there is capacity, and passes its result to `then`.
    func run<Value>(
        _ then: @escaping StoreClient.Then<Value>,
        _ work: @escaping (@escaping StoreClient.Then<Value>) -> Void
    ) {
        let earlier = outage?.count
        // The operation in flight retains the queue; a waiting one must not.
        slots.run { [unowned self] release in
            if let outage, outage.count != earlier {
                then(.failure(outage.error))
                return release()
            }
            work { [self] result in
                if case .failure(let error) = result, error.kind == .unavailable {
                    outage = (error, (outage?.count ?? 0) + 1)
                }
                then(result)
                release()
            }
        }
    }
}

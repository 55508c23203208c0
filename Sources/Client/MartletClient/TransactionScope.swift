import ClientCore
import Synchronization

/// One call of `withTransaction`, with the consumed records whose offsets it commits. If a
/// rebalance aborts it, their consumers deliver them again (ADR 75).
final class TransactionScope: Sendable {
    private struct State {
        /// `nil` inputs stand for all partitions of the consumer.
        var parts: [(consumer: ConsumerRunner, inputs: [ConsumedInput]?)] = []
        var rebalance: ClientError?
    }
    private let state = Mutex(State())
    private let isOpen = Atomic(true)
    /// Whether the call can return normally after a rebalance. Only then is its input added.
    let survivesRebalance: Bool

    init(survivesRebalance: Bool) { self.survivesRebalance = survivesRebalance }

    /// Records that the body has returned or thrown.
    func close() { isOpen.store(false, ordering: .releasing) }

    /// Keeps a task that has outlived the body from writing into the next transaction.
    func checkOpen() throws(ClientError) {
        guard !isOpen.load(ordering: .acquiring) else { return }
        throw .invalidState(
            "this transaction has ended; wait for all tasks that use it before the body of "
                + "withTransaction returns")
    }

    /// The error that shows that a rebalance has taken some of the input.
    var rebalance: ClientError? { state.withLock { $0.rebalance } }

    /// Adds records of a consumer, and any rebalance error for their offsets.
    func add(_ inputs: [ConsumedInput]?, of consumer: ConsumerRunner, rebalance: ClientError? = nil)
    {
        state.withLock { state in
            state.parts.append((consumer, inputs))
            state.rebalance = state.rebalance ?? rebalance
        }
    }

    /// Makes the consumers deliver the records again that they still own.
    func rewind() throws(ClientError) {
        for (consumer, inputs) in state.withLock({ $0.parts }) {
            try consumer.move { core, now throws(ClientError) in try core.rewind(inputs, now: now) }
        }
    }
}

import ClientCore
import Synchronization

/// The consumed records whose offsets a transaction of `withTransaction` commits. If a rebalance
/// aborts it, their consumers deliver them again (ADR 75).
final class TransactionInput: Sendable {
    private struct State {
        /// `nil` inputs stand for all partitions of the consumer.
        var parts: [(consumer: ConsumerLink, inputs: [ConsumedInput]?)] = []
        var rebalance: ClientError?
    }
    private let state = Mutex(State())

    /// The error that shows that a rebalance has taken some of the input.
    var rebalance: ClientError? { state.withLock { $0.rebalance } }

    /// Adds records of a consumer, and any rebalance error for their offsets.
    func add(_ inputs: [ConsumedInput]?, of consumer: ConsumerLink, rebalance: ClientError? = nil) {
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

import Replication

/// The I/O actions (effects) that an event loop has requested and that the server has not yet
/// collected for execution.
struct EffectQueue {
    private var effects: [LoopEffect] = []
    /// The requests to wake, combined into one effect that follows the others.
    private var wakes: [WaitTicket] = []

    /// Queues an effect behind the earlier ones.
    mutating func append(_ effect: LoopEffect) {
        guard case .wake(let tickets) = effect else { return effects.append(effect) }
        if wakes.isEmpty { wakes = tickets } else { wakes += tickets }
    }

    /// Drops the queued responses to a connection.
    mutating func dropResponses(to connection: ConnectionID) {
        effects.removeAll { if case .send(connection, _) = $0 { true } else { false } }
    }

    /// Moves the queued effects into `taken` and reuses its storage for the next ones.
    mutating func drain(into taken: inout [LoopEffect]) {
        if !wakes.isEmpty {
            effects.append(.wake(wakes))
            wakes = []
        }
        taken.clear()
        swap(&taken, &effects)
    }
}

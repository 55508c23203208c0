import KafkaReplication

/// The I/O actions (effects) that an event loop has requested and that the server has not yet
/// collected for execution.
struct EffectQueue {
    private var effects: [LoopEffect] = []
    /// The requests to wake, combined into one effect that follows the others.
    private var wakes: [WaitTicket] = []
    /// The ISR changes to propose, combined into one effect so that they share a request.
    private var proposals: [IsrProposal] = []

    /// Queues an effect behind the earlier ones.
    mutating func append(_ effect: LoopEffect) {
        switch effect {
        case .wake(let tickets): if wakes.isEmpty { wakes = tickets } else { wakes += tickets }
        case .isr(let added): proposals += added
        default: effects.append(effect)
        }
    }

    /// Queues a wake, unless it repeats the last.
    mutating func wake(_ ticket: WaitTicket) { if wakes.last != ticket { wakes.append(ticket) } }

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
        if !proposals.isEmpty {
            effects.append(.isr(proposals))
            proposals = []
        }
        taken.clear()
        swap(&taken, &effects)
    }
}

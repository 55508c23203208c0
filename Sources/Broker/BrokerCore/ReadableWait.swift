import KafkaWire
import Replication

/// Reads that wait until all that was acknowledged before them can be read.
///
/// With `acks=1` and `martlet.durability=flushed` a producer is answered before its records are on
/// disk, and readers get nothing that a power cut could take back. A client that reads at once what
/// it wrote finds it all the same: its request asks for the sync, which takes about a millisecond,
/// and goes on after it (ADR 5).
extension BrokerLoop {
    /// Longest wait of a read for the disk, in ms.
    static let mostMsUntilReadable: Int64 = 1000

    /// Runs `body` once readers get all that has been acknowledged in `cells`, as far as followers
    /// have it: at once when they do, and after `mostMs` in any case.
    func whenReadable(
        _ cells: [PartitionCell], _ urgency: FlushUrgency, mostMs: Int64, now: ClockReading,
        _ body: @escaping (BrokerLoop) -> Void
    ) {
        let ticket = newTicket()
        var waiting: [(cell: PartitionCell, end: Offset)] = []
        for cell in cells {
            let replica = cell.enter()
            defer { cell.leave() }
            guard let end = replica.awaitAcknowledged(ticket: ticket, urgency) else { continue }
            requestFlush(replica, cell)
            waiting.append((cell, end))
        }
        guard !waiting.isEmpty else { return body(self) }
        let deadline = now.deadline(afterMs: mostMs)
        resumptions[ticket.request] = ReadableWait(
            ticket: ticket, cells: waiting, deadline: deadline, body: body)
        deadlines.add(ticket.request, at: deadline)
    }
}

/// A request that waits for syncs of some partitions, each up to an offset.
private final class ReadableWait: Resumable {
    private let ticket: WaitTicket
    private var cells: [(cell: PartitionCell, end: Offset)]
    private let deadline: Int64
    private let body: (BrokerLoop) -> Void

    init(
        ticket: WaitTicket, cells: [(cell: PartitionCell, end: Offset)], deadline: Int64,
        body: @escaping (BrokerLoop) -> Void
    ) {
        self.ticket = ticket
        self.cells = cells
        self.deadline = deadline
        self.body = body
    }

    func resume(on loop: BrokerLoop, now: ClockReading) {
        cells.removeAll { cell, end in cell.locked { $0.isSettled(upTo: end) } }
        if cells.isEmpty || now.monotonicNs >= deadline { return body(loop) }
        loop.resumptions[ticket.request] = self
    }
}

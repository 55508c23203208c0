import KafkaWire
import Replication

/// Reads that wait until all previously acknowledged records are readable.
///
/// With `acks=1` and `martlet.durability=flushed`, a producer gets its response before its records
/// are on disk, while readers see no record that a power failure could lose. A client can still
/// read its own writes immediately: its request triggers the sync, which takes about a millisecond,
/// and continues afterwards (ADR 5).
extension BrokerLoop {
    /// The maximum time that a read waits for the disk, in ms.
    static let mostMsUntilReadable: Int64 = 1000

    /// Runs `body` once all acknowledged records in `cells` are readable, as far as followers have
    /// replicated them. Runs it immediately if they already are, and after `mostMs` at the latest.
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

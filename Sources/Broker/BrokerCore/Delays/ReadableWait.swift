import KafkaReplication
import KafkaWire
import PartitionCells

/// A read that waits until all previously acknowledged records are readable.
///
/// With `acks=1` and `martlet.durability=flushed`, a producer gets its response before its records
/// are on disk, while readers see no record that a power failure could lose. A client can still
/// read its own writes immediately: its request triggers the sync, which takes about a millisecond,
/// and continues afterwards (ADR 5).
final class ReadableWait: Resumable {
    /// The maximum time that a read waits for the disk, in ms.
    static let maxWaitMs: Int64 = 1000

    private let ticket: WaitTicket
    /// The partitions that are not yet synced up to `end`.
    private var cells: [(cell: PartitionCell, end: Offset)]
    private let deadline: Int64
    private let body: (BrokerLoop) -> Void

    /// Runs `body` once the acknowledged records in `cells` are readable, or at `deadline`
    /// (monotonic, ns).
    static func start(
        _ cells: [PartitionCell], _ urgency: FlushUrgency, until deadline: Int64,
        on loop: BrokerLoop, _ body: @escaping (BrokerLoop) -> Void
    ) {
        let ticket = loop.delayed.newTicket()
        var waiting: [(cell: PartitionCell, end: Offset)] = []
        for cell in cells {
            let replica = cell.enter()
            defer { cell.leave() }
            guard let end = replica.awaitAcknowledged(ticket: ticket, urgency) else { continue }
            loop.requestFlush(replica, cell)
            waiting.append((cell, end))
        }
        guard !waiting.isEmpty else { return body(loop) }
        let wait = ReadableWait(ticket: ticket, cells: waiting, deadline: deadline, body: body)
        loop.delayed.resume(wait, whenWoken: ticket, orAt: deadline)
    }

    private init(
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
        loop.delayed.resume(self, whenWoken: ticket)
    }
}

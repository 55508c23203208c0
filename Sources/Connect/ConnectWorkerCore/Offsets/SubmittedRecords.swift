/// Tracks the committable offsets of a source: for each source partition, the last offset before
/// the first unacknowledged record.
///
/// Offsets become committable in submission order, regardless of the order of acknowledgements.
public struct SubmittedRecords<Partition: Hashable & Sendable, Position: Sendable>: Sendable {
    /// A handle to a submitted record.
    public struct Ticket: Sendable, Hashable {
        fileprivate let queue: Int
        fileprivate let number: UInt64
    }

    /// The records of one source partition whose offsets have not been stored.
    private struct Queue {
        let partition: Partition
        var positions: [Position] = []
        var isAcknowledged: [Bool] = []
        /// The number of acknowledged entries at the front of the arrays that have not been removed
        /// yet.
        var taken = 0
        /// The ticket number of the arrays' first entry.
        var first: UInt64 = 0
        /// The offset at the end of the acknowledged prefix, until `takeCommittable` returns it.
        var committable: Position?

        /// Dequeues the acknowledged prefix to bound memory, since commits may be minutes apart.
        mutating func shrink() {
            while taken < positions.count, isAcknowledged[taken] {
                committable = positions[taken]
                taken += 1
            }
            // Remove the acknowledged prefix only once it is at least half of the arrays, which
            // amortizes the copy.
            if taken * 2 >= positions.count {
                positions.removeFirst(taken)
                isAcknowledged.removeFirst(taken)
                first += UInt64(taken)
                taken = 0
            }
        }
    }

    private var queues: [Queue] = []
    private var places: [Partition: Int] = [:]
    /// The source partition of the last submitted record, and the index of its queue. It saves a
    /// hash lookup per record, since most sources have one partition.
    private var last: (partition: Partition, queue: Int)?
    /// The number of records that Kafka has not acknowledged.
    public private(set) var unacknowledged = 0

    /// Creates an empty tracker.
    public init() {}

    /// Registers a record that is about to be sent.
    public mutating func submit(_ partition: Partition, _ position: Position) -> Ticket {
        let queue = place(of: partition)
        queues[queue].positions.append(position)
        queues[queue].isAcknowledged.append(false)
        unacknowledged += 1
        return Ticket(
            queue: queue,
            number: queues[queue].first + UInt64(queues[queue].positions.count - 1))
    }

    private mutating func place(of partition: Partition) -> Int {
        if let last, last.partition == partition { return last.queue }
        let queue = places[partition] ?? addQueue(partition)
        last = (partition, queue)
        return queue
    }

    private mutating func addQueue(_ partition: Partition) -> Int {
        queues.append(Queue(partition: partition))
        places[partition] = queues.count - 1
        return queues.count - 1
    }

    /// Marks a record as acknowledged by Kafka, or as deliberately dropped.
    public mutating func acknowledge(_ ticket: Ticket) {
        let first = queues[ticket.queue].first
        guard ticket.number >= first else { return }
        let index = Int(ticket.number - first)
        guard !queues[ticket.queue].isAcknowledged[index] else { return }
        queues[ticket.queue].isAcknowledged[index] = true
        unacknowledged -= 1
        if index == queues[ticket.queue].taken { queues[ticket.queue].shrink() }
    }

    /// Returns the newest committable offset of each source partition that has advanced since the
    /// last call.
    public mutating func takeCommittable() -> [(partition: Partition, position: Position)] {
        var found: [(partition: Partition, position: Position)] = []
        for index in queues.indices {
            guard let position = queues[index].committable.take() else { continue }
            found.append((queues[index].partition, position))
        }
        return found
    }
}

import KafkaReplication

/// The fetches that wait for records of one share-partition, oldest first.
///
/// They are woken one at a time, for as long as records remain, so that a new batch does not wake
/// every member. Each is woken at most once for each revision of the share-partition.
struct ShareWaiters {
    private var queue: [(ticket: WaitTicket, revision: Int)] = []
    /// The fetch that has been woken and has not tried again yet.
    private var woken: WaitTicket?

    var isEmpty: Bool { queue.isEmpty }

    /// Records that a fetch found nothing at `revision`. It keeps its position in the queue.
    mutating func add(_ ticket: WaitTicket, revision: Int) {
        if woken == ticket { woken = nil }
        if let index = queue.firstIndex(where: { $0.ticket == ticket }) {
            queue[index].revision = revision
        } else {
            queue.append((ticket, revision))
        }
    }

    /// Removes a fetch that no longer waits.
    mutating func remove(_ ticket: WaitTicket) {
        if woken == ticket { woken = nil }
        if let index = queue.firstIndex(where: { $0.ticket == ticket }) { queue.remove(at: index) }
    }

    /// Returns the next fetch to wake, unless one is already on its way.
    mutating func wakeNext(revision: Int) -> WaitTicket? {
        guard woken == nil else { return nil }
        woken = queue.first { $0.revision != revision }?.ticket
        return woken
    }

    /// Removes and returns all fetches.
    mutating func takeAll() -> [WaitTicket] {
        defer { self = ShareWaiters() }
        return queue.map(\.ticket)
    }
}

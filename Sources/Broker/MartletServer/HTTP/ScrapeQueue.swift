import NIOCore

/// Limits the scrapes in progress, each of which holds a copy of the node's metrics until its
/// client has read them.
///
/// Other clients cannot lock out a scrape. If no slot is free, it replaces a scrape that has waited
/// for its client for `maxBlocked` in total. The newest and the oldest waiting scrape start in
/// turn, so that neither a backlog of slow clients nor a stream of new requests holds one up.
struct ScrapeQueue<Scrape: AnyObject> {
    /// The maximum number of scrapes in progress.
    static var maxActive: Int { 4 }
    /// How long a scrape may wait for its client before another one may replace it.
    static var maxBlocked: TimeAmount { .seconds(1) }

    private struct Slot {
        let scrape: Scrape
        /// The duration of the finished writes.
        var blocked = TimeAmount.zero
        /// The start of the write in progress.
        var writingSince: NIODeadline?

        func blocked(until now: NIODeadline) -> TimeAmount {
            blocked + (now - (writingSince ?? now))
        }
    }

    private var active: [Slot] = []
    /// Oldest first. The listener's connection limit bounds it.
    private var waiting: [Scrape] = []
    private var isNewestNext = true

    /// Adds a waiting scrape.
    mutating func add(_ scrape: Scrape) { waiting.append(scrape) }

    /// Removes a scrape that has ended, or whose connection has closed.
    mutating func remove(_ scrape: Scrape) {
        active.removeAll { $0.scrape === scrape }
        waiting.removeAll { $0 === scrape }
    }

    /// Records the start or the end of a write to a scrape's socket.
    mutating func setWriting(_ isWriting: Bool, _ scrape: Scrape, now: NIODeadline) {
        guard let index = active.firstIndex(where: { $0.scrape === scrape }) else { return }
        active[index].blocked = active[index].blocked(until: now)
        active[index].writingSince = isWriting ? now : nil
    }

    /// Returns a scrape that may start now, and the one that it replaces, which must be closed.
    mutating func next(now: NIODeadline) -> (started: Scrape, replaced: Scrape?)? {
        guard !waiting.isEmpty else { return nil }
        var replaced: Scrape?
        if active.count == Self.maxActive {
            guard
                let index = active.firstIndex(where: { $0.blocked(until: now) >= Self.maxBlocked })
            else { return nil }
            replaced = active.remove(at: index).scrape
        }
        let started = isNewestNext ? waiting.removeLast() : waiting.removeFirst()
        isNewestNext.toggle()
        active.append(Slot(scrape: started))
        return (started, replaced)
    }
}

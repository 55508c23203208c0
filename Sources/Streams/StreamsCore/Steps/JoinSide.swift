import HeapModule
import KafkaWire

/// One side of a stream-stream join. It buffers its records and joins each with the other side's
/// buffered records.
///
/// An entry whose timestamp is later than its time was emitted unmatched on arrival, so a restart
/// does not schedule it again.
@usableFromInline final class JoinSide<Key: Hashable, Value, Other, Joined> {
    @usableFromInline let window: JoinWindow
    @usableFromInline let mine: TimeOrderedStore<Key, Value>
    @usableFromInline let others: TimeOrderedStore<Key, Other>
    @usableFromInline let time: JoinTime
    @usableFromInline let next: Outlet<Key, Joined>
    /// 1 for the left side and 0 for the right.
    @usableFromInline let side: Int
    /// Whether unmatched records are emitted too.
    @usableFromInline let sendsAlone: Bool
    @usableFromInline let combine: (Key?, Value?, Other?) throws -> Joined

    @inlinable init(
        _ window: JoinWindow, _ mine: TimeOrderedStore<Key, Value>,
        _ others: TimeOrderedStore<Key, Other>,
        _ time: JoinTime, _ next: Outlet<Key, Joined>, side: Int, sendsAlone: Bool,
        _ combine: @escaping (Key?, Value?, Other?) throws -> Joined
    ) {
        self.window = window
        self.mine = mine
        self.others = others
        self.time = time
        self.next = next
        self.side = side
        self.sendsAlone = sendsAlone
        self.combine = combine
    }

    @inlinable func receive(_ message: Message<Key, Value>) throws {
        let timestamp = message.timestamp
        time.streamTime = max(time.streamTime, timestamp)
        guard let value = message.value else { return next.skip(.noValue) }
        guard let key = message.key else {
            guard sendsAlone else { return next.skip(.noKey) }
            return try next.send(nil, try combine(nil, value, nil), timestamp)
        }
        time.newest[side] = max(time.newest[side], timestamp)
        try time.sendAlone()
        // Drop expired records only after emitting the unmatched ones, because that check reads the
        // stores.
        mine.expire(time.newest[side])
        let oldest = time.newest[1 - side].saturatingDifference(window.retention)
        let partners = partners(key, timestamp, notBefore: oldest)
        let isAlone = sendsAlone && partners.isEmpty
        // As in Kafka Streams, a record that arrives after its window's end does not wait for the
        // grace period.
        let isPast = isAlone && max(0, timestamp.saturatingSum(window.after)) < time.streamTime
        mine.append(
            mine.place(key), time: timestamp, value,
            timestamp: isPast ? timestamp.saturatingSum(1) : timestamp)
        for partner in partners {
            try next.send(
                key, try combine(key, value, partner.value), max(timestamp, partner.at.time))
        }
        if isPast {
            try next.send(key, try combine(key, value, nil), timestamp)
        } else if isAlone {
            try expectPartner(key, value, timestamp)
        }
    }

    /// Returns the other side's records within the window of a record.
    @inlinable func partners(
        _ key: Key, _ timestamp: Int64, notBefore oldest: Int64 = .min
    ) -> Slice<ShortArray<TimeOrderedStore<Key, Other>.Entry>> {
        guard let series = others.existing(key) else { return ShortArray()[...] }
        let start = max(oldest, timestamp.saturatingDifference(window.before))
        let first = series.index(from: .init(time: start))
        let last = timestamp.saturatingSum(window.after)
        let end = series.index(from: .init(time: last, rank: .max))
        return series.entries[first..<max(first, end)]
    }

    /// Returns the last event time at which a match for a record is on time.
    @inlinable func closeTime(_ timestamp: Int64) -> Int64 {
        timestamp.saturatingSum(window.after).saturatingSum(window.grace)
    }

    /// Schedules a record to be emitted unmatched once no match can arrive.
    @inlinable func expectPartner(_ key: Key, _ value: Value, _ timestamp: Int64) throws {
        var order = timestamp.bigEndianBytes + [UInt8(side)]
        try mine.keys.write(key, &order)
        time.wait(until: closeTime(timestamp), order: order) { [unowned self] in
            guard partners(key, timestamp).isEmpty else { return }
            try next.send(key, try combine(key, value, nil), timestamp)
        }
    }

    /// Reschedules the records that were unmatched before a restart.
    @inlinable func resume() throws {
        guard sendsAlone else { return }
        for (key, entry) in mine.entries() where entry.timestamp <= entry.at.time {
            // Skip records whose join window has closed: they were emitted before the restart.
            guard closeTime(entry.at.time) >= time.emittedUpTo, partners(key, entry.at.time).isEmpty
            else { continue }
            try expectPartner(key, entry.value, entry.at.time)
        }
    }
}

/// The event times of a join, and the records waiting for a match.
@usableFromInline final class JoinTime {
    @usableFromInline typealias Waiting = Scheduled<(number: Int, send: () throws -> Void)>

    /// The largest timestamp of either side, including records that were skipped.
    @usableFromInline var streamTime = Int64.min
    /// The largest timestamp in each side's store, from which that store's retention is measured.
    @usableFromInline var newest = [Int64.min, Int64.min]
    @usableFromInline var waiting = Heap<Waiting>()
    private var count = 0
    /// The names of the marks for `streamTime` and for the two elements of `newest`.
    private let marks: [String]
    private unowned let context: TaskContext

    @usableFromInline init(_ name: String, _ context: TaskContext) {
        self.context = context
        marks = ["\(name)-join", "\(name)-other-join", "\(name)-this-join"]
        context.atCommit { [unowned self, unowned context] in
            guard streamTime > .min else { return }
            for (mark, time) in zip(marks, [streamTime] + newest) { context.marks[mark] = time }
        }
        context.whenTimeMoves { [unowned self] now in
            streamTime = max(streamTime, now)
            newest = newest.map { max($0, now) }
            try sendAlone()
        }
    }

    /// The event time up to which unmatched records have been emitted.
    @inlinable var emittedUpTo: Int64 { max(newest[0], newest[1]) }

    /// Restores the times after a restart. Version 0.1.0 committed only the first.
    @usableFromInline func resume() {
        streamTime = context.restoredMark(marks[0]) ?? .min
        newest = marks[1...].map { context.restoredMark($0) ?? streamTime }
    }

    /// Schedules `send` for when event time has passed `end`.
    ///
    /// - Parameter order: orders the records that are emitted together.
    @usableFromInline func wait(
        until end: Int64, order: [UInt8], _ send: @escaping () throws -> Void
    ) {
        waiting.insert(Scheduled((count, send), at: end, order: order))
        count += 1
    }

    /// Emits the records that can no longer be matched.
    @usableFromInline func sendAlone() throws {
        var closed: [Waiting] = []
        while let first = waiting.min, first.time < emittedUpTo {
            closed.append(waiting.removeMin())
        }
        guard !closed.isEmpty else { return }
        closed.sort { a, b in
            a.order == b.order
                ? a.item.number < b.item.number : a.order.lexicographicallyPrecedes(b.order)
        }
        for record in closed { try context.with(context.origin, record.item.send) }
    }
}

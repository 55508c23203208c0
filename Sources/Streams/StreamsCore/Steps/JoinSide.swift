import HeapModule
import KafkaWire

/// One side of a stream-stream join. It buffers its records and joins each with the other side's
/// buffered records.
@usableFromInline final class JoinSide<Key: Hashable, Value, Other, Joined> {
    @usableFromInline let window: JoinWindow
    @usableFromInline let mine: TimeOrderedStore<Key, Value>
    @usableFromInline let others: TimeOrderedStore<Key, Other>
    @usableFromInline let time: JoinTime
    @usableFromInline let next: Outlet<Key, Joined>
    /// Whether unmatched records are emitted too.
    @usableFromInline let sendsAlone: Bool
    @usableFromInline let combine: (Value?, Other?) throws -> Joined

    @inlinable init(
        _ window: JoinWindow, _ mine: TimeOrderedStore<Key, Value>,
        _ others: TimeOrderedStore<Key, Other>,
        _ time: JoinTime, _ next: Outlet<Key, Joined>, sendsAlone: Bool,
        _ combine: @escaping (Value?, Other?) throws -> Joined
    ) {
        self.window = window
        self.mine = mine
        self.others = others
        self.time = time
        self.next = next
        self.sendsAlone = sendsAlone
        self.combine = combine
    }

    @inlinable func receive(_ message: Message<Key, Value>) throws {
        let timestamp = message.timestamp
        time.streamTime = max(time.streamTime, timestamp)
        guard let value = message.value else { return next.skip(.noValue) }
        guard let key = message.key else {
            guard sendsAlone else { return next.skip(.noKey) }
            return try next.send(nil, try combine(value, nil), timestamp)
        }
        try time.sendAlone()
        // Drop expired records only after emitting the unmatched ones, because that check reads the
        // stores.
        mine.expire(time.streamTime)
        others.expire(time.streamTime)
        mine.append(mine.place(key), time: timestamp, value)
        var isAlone = true
        for partner in partners(key, timestamp) {
            isAlone = false
            try next.send(key, try combine(value, partner.value), max(timestamp, partner.at.time))
        }
        if isAlone, sendsAlone { try expectPartner(key, value, timestamp) }
    }

    @inlinable func partners(
        _ key: Key, _ timestamp: Int64
    ) -> Slice<ShortArray<TimeOrderedStore<Key, Other>.Entry>> {
        guard let series = others.existing(key) else { return ShortArray()[...] }
        let first = series.index(from: .init(time: timestamp.saturatingSum(-window.before)))
        let last = timestamp.saturatingSum(window.after)
        let end = series.index(from: .init(time: last, rank: .max))
        return series.entries[first..<max(first, end)]
    }

    /// Schedules a record to be emitted unmatched once no match can arrive, or emits it now if that
    /// time has passed.
    @inlinable func expectPartner(_ key: Key, _ value: Value, _ timestamp: Int64) throws {
        let end = timestamp.saturatingSum(window.after).saturatingSum(window.grace)
        guard end >= time.streamTime else {
            return try next.send(key, try combine(value, nil), timestamp)
        }
        time.wait(until: end, timestamp) { [unowned self] in
            guard partners(key, timestamp).isEmpty else { return }
            try next.send(key, try combine(value, nil), timestamp)
        }
    }

    /// Reschedules the records that were unmatched before a restart.
    @inlinable func resume() throws {
        guard sendsAlone else { return }
        for (key, entry) in mine.entries() where partners(key, entry.at.time).isEmpty {
            let end = entry.at.time.saturatingSum(window.after).saturatingSum(window.grace)
            // Skip records whose join window has closed: they were emitted before the restart.
            if end >= time.streamTime { try expectPartner(key, entry.value, entry.at.time) }
        }
    }
}

/// A join's stream time, which both sides advance, and the records waiting for a match.
@usableFromInline final class JoinTime {
    @usableFromInline struct Waiting: Comparable {
        @usableFromInline let end: Int64
        @usableFromInline let timestamp: Int64
        @usableFromInline let number: Int
        @usableFromInline let send: () throws -> Void

        @inlinable init(
            end: Int64, timestamp: Int64, number: Int, send: @escaping () throws -> Void
        ) {
            self.end = end
            self.timestamp = timestamp
            self.number = number
            self.send = send
        }
        @inlinable static func == (a: Waiting, b: Waiting) -> Bool { a.number == b.number }
        @inlinable static func < (a: Waiting, b: Waiting) -> Bool {
            (a.end, a.timestamp, a.number) < (b.end, b.timestamp, b.number)
        }
    }

    @usableFromInline var streamTime = Int64.min
    @usableFromInline var waiting = Heap<Waiting>()
    @usableFromInline var count = 0

    @inlinable init() {}

    @inlinable func wait(until end: Int64, _ timestamp: Int64, _ send: @escaping () throws -> Void)
    {
        waiting.insert(Waiting(end: end, timestamp: timestamp, number: count, send: send))
        count += 1
    }

    /// Emits the records that can no longer be matched.
    @inlinable func sendAlone() throws {
        while let first = waiting.min, first.end < streamTime {
            waiting.removeMin()
            try first.send()
        }
    }
}

import HeapModule
import KafkaWire

/// One of the two streams of a join: keeps its records, and joins each with those of the other that
/// are there.
@usableFromInline final class JoinSide<Key: Hashable, Value, Other, Joined> {
    @usableFromInline let window: JoinWindow
    @usableFromInline let mine: TimedState<Key, Value>
    @usableFromInline let others: TimedState<Key, Other>
    @usableFromInline let time: JoinTime
    @usableFromInline let next: Outlet<Key, Joined>
    /// Whether records without a partner come out, too.
    @usableFromInline let sendsAlone: Bool
    @usableFromInline let combine: (Value?, Other?) throws -> Joined

    @inlinable init(
        _ window: JoinWindow, _ mine: TimedState<Key, Value>, _ others: TimedState<Key, Other>,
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
        // Not before: who is alone is found by who is there.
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
    ) -> Slice<ShortArray<TimedState<Key, Other>.Entry>> {
        guard let series = others.existing(key) else { return ShortArray()[...] }
        let first = series.index(from: .init(time: timestamp.saturatingSum(-window.before)))
        let last = timestamp.saturatingSum(window.after)
        let end = series.index(from: .init(time: last, rank: .max))
        return series.entries[first..<max(first, end)]
    }

    /// Has a record come out alone once no partner can come: at once where that is past.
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

    /// Finds those that were alone before a restart.
    @inlinable func resume() throws {
        guard sendsAlone else { return }
        for (key, entry) in mine.entries() where partners(key, entry.at.time).isEmpty {
            let end = entry.at.time.saturatingSum(window.after).saturatingSum(window.grace)
            // Those before came out already.
            if end >= time.streamTime { try expectPartner(key, entry.value, entry.at.time) }
        }
    }
}

/// The time of a join, which the records of both streams move, and who waits for a partner.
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

    /// Sends those to whom no partner can come any more.
    @inlinable func sendAlone() throws {
        while let first = waiting.min, first.end < streamTime {
            waiting.removeMin()
            try first.send()
        }
    }
}

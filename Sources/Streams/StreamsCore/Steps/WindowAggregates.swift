import KafkaWire

/// Aggregates over windows that start at multiples of `advance`.
@usableFromInline final class HoppingAggregate<Key: Hashable & Sendable, Value, Result> {
    @usableFromInline let aggregation: Aggregation<Key, Value, Result>
    @usableFromInline let results: WindowResults<Key, Result>
    @usableFromInline let size: Int64
    @usableFromInline let advance: Int64

    @inlinable init(
        _ aggregation: Aggregation<Key, Value, Result>, _ results: WindowResults<Key, Result>,
        size: Int64, advance: Int64
    ) {
        self.aggregation = aggregation
        self.results = results
        self.size = size
        self.advance = advance
    }

    /// Aggregates a record, and passes it to `late` if all its windows have closed.
    @inlinable func receive(_ message: Message<Key, Value>, late: Outlet<Key, Value>?) throws {
        guard let key = message.key else { return results.skip(.noKey) }
        guard message.value != nil || aggregation.takesDeletions else {
            return results.skip(.noValue)
        }
        let timestamp = message.timestamp
        results.advance(to: timestamp)
        let series = results.state.place(key)
        var start = max(0, timestamp - size + advance) / advance * advance
        var isLate = true
        // A window that starts at the largest time would be empty.
        while start <= timestamp, start < .max {
            let window = Window(start: start, end: start.saturatingSum(size))
            start = start.saturatingSum(advance)
            // Skip only this window if it has closed: the record may be on time for the next one.
            guard !results.isClosed(window.end) else {
                results.skip(.late)
                continue
            }
            isLate = false
            let moment = TimeAndRank(time: window.start)
            let index = series.index(from: moment)
            let isKnown = index < series.entries.count && series.entries[index].at == moment
            let old = isKnown ? series.entries[index].value : nil
            let last = isKnown ? max(timestamp, series.entries[index].timestamp) : timestamp
            if let result = try aggregation.add(key, message.value, old) {
                try results.set(series, window, moment, isKnown ? index : nil, result, last)
            }
        }
        if isLate { try late?.send(message) }
        try results.finish()
    }
}

/// Aggregates over sessions: a key's records that are separated by at most the gap.
@usableFromInline final class SessionAggregate<Key: Hashable & Sendable, Value, Result> {
    @usableFromInline let aggregation: Aggregation<Key, Value, Result>
    @usableFromInline let results: WindowResults<Key, Result>
    @usableFromInline let gap: Int64

    @inlinable init(
        _ aggregation: Aggregation<Key, Value, Result>, _ results: WindowResults<Key, Result>,
        gap: Int64
    ) {
        self.aggregation = aggregation
        self.results = results
        self.gap = gap
    }

    /// Aggregates a record, and passes it to `late` if all its windows have closed.
    @inlinable func receive(_ message: Message<Key, Value>, late: Outlet<Key, Value>?) throws {
        guard let key = message.key else { return results.skip(.noKey) }
        guard message.value != nil || aggregation.takesDeletions else {
            return results.skip(.noValue)
        }
        let timestamp = message.timestamp
        results.advance(to: timestamp)
        let series = results.state.place(key)
        // Sessions are in the order of their ends, and the open ones of a key do not overlap. A
        // closed session is final, whether or not it is still in the store.
        let earliestEnd = max(timestamp - gap, results.closeTime)
        let latestStart = timestamp.saturatingSum(gap)
        let first = series.index(from: .init(time: earliestEnd, rank: .min))
        var last = first
        var session = Window(start: timestamp, end: timestamp)
        var result: Result?
        while last < series.entries.count, series.entries[last].at.rank <= latestStart {
            let entry = series.entries[last]
            session.start = min(session.start, entry.at.rank)
            session.end = max(session.end, entry.at.time)
            result = try join(result, entry.value)
            last += 1
        }
        if results.isClosed(session.end) {
            results.skip(.late)
            try late?.send(message)
        } else if let result = try aggregation.add(key, message.value, result) {
            // A session that keeps its bounds is already scheduled for its final result.
            let staysScheduled =
                results.onClose && last == first + 1
                && series.moment(first) == results.windows.moment(of: session)
            if session.start < session.end, !staysScheduled {
                for _ in first..<last {
                    let at = series.entries[first].at
                    try results.remove(series, first, Window(start: at.rank, end: at.time))
                }
            }
            try results.set(series, session, result, session.end)
        }
        try results.finish()
    }

    /// Merges a session into the result, which starts as the initial value, as in Kafka Streams.
    @inlinable func join(_ result: Result?, _ other: Result) throws -> Result {
        guard let result = result ?? aggregation.initial?(), let merge = aggregation.merge else {
            return other
        }
        return try merge(result, other)
    }
}

/// Aggregates over sliding windows. Each record defines a window that ends at it and one that
/// starts just after it, provided that their contents differ. Records before the first full window
/// belong to a window that starts at 0.
@usableFromInline final class SlidingAggregate<Key: Hashable & Sendable, Value, Result> {
    @usableFromInline typealias Series = TimeOrderedStore<Key, Result>.Series
    @usableFromInline typealias Entry = TimeOrderedStore<Key, Result>.Entry

    @usableFromInline let aggregation: Aggregation<Key, Value, Result>
    @usableFromInline let results: WindowResults<Key, Result>
    @usableFromInline let difference: Int64

    @inlinable init(
        _ aggregation: Aggregation<Key, Value, Result>, _ results: WindowResults<Key, Result>,
        difference: Int64
    ) {
        self.aggregation = aggregation
        self.results = results
        self.difference = difference
    }

    /// Aggregates a record, and passes it to `late` if all its windows have closed.
    @inlinable func receive(_ message: Message<Key, Value>, late: Outlet<Key, Value>?) throws {
        guard let key = message.key else { return results.skip(.noKey) }
        guard let value = message.value else { return results.skip(.noValue) }
        results.advance(to: message.timestamp)
        if results.isClosed(message.timestamp.saturatingSum(difference)) {
            results.skip(.late)
            try late?.send(message)
        } else {
            try add(value, at: message.timestamp, to: results.state.place(key))
        }
        try results.finish()
    }

    /// Updates and creates the windows of a record, in the same order as Kafka Streams.
    @inlinable func add(_ value: Value, at timestamp: Int64, to series: Series) throws {
        let leftStart = max(0, timestamp - difference)
        let rightStart = timestamp.saturatingSum(1)
        /// The timestamp of the previous record.
        var previous: Int64?
        /// The aggregates of the other records in the windows that end at and start after this
        /// record.
        var left: Entry?
        var right: Entry?
        let first = series.index(from: .init(time: max(0, leftStart - difference)))
        let end = series.index(from: .init(time: rightStart, rank: .max))
        let entries = Array(series.entries[first..<end])
        var containing: [Entry] = []
        for entry in entries where entry.at.time <= timestamp {
            guard entry.at.time >= leftStart else {
                left = entry
                previous = entry.timestamp
                continue
            }
            if entry.at.time > leftStart || entry.timestamp > timestamp { right = entry }
            if entry.at.time == leftStart, entry.timestamp < timestamp {
                previous = entry.timestamp
            }
            containing.append(entry)
        }
        func exists(_ start: Int64) -> Bool { entries.contains { $0.at.time == start } }
        func createRightWindow() throws {
            guard let right, right.timestamp > timestamp, !exists(rightStart) else { return }
            try set(series, rightStart, right.value, right.timestamp)
        }
        let isEarly = timestamp < difference
        let firstWindow = isEarly && exists(0) ? containing.removeFirst() : nil
        for entry in isEarly ? containing : containing.reversed() {
            try update(series, entry.at.time, entry, value, timestamp)
        }
        if isEarly { try createRightWindow() }
        // Create the window that starts just after the previous record, if it contains this record
        // and does not exist yet.
        if let previous, previous + 1 >= leftStart, !exists(previous + 1) {
            try update(series, previous + 1, nil, value, timestamp)
        }
        if isEarly { return try update(series, 0, firstWindow, value, timestamp) }
        if !exists(leftStart) {
            let isShared = previous.map { $0 >= leftStart } ?? false
            try update(series, leftStart, isShared ? left : nil, value, timestamp)
        }
        try createRightWindow()
    }

    @inlinable func update(
        _ series: Series, _ start: Int64, _ entry: Entry?, _ value: Value, _ timestamp: Int64
    ) throws {
        guard !results.isClosed(start.saturatingSum(difference)) else { return results.skip(.late) }
        guard let result = try aggregation.add(series.key, value, entry?.value) else { return }
        try set(series, start, result, max(timestamp, entry?.timestamp ?? timestamp))
    }

    @inlinable func set(
        _ series: Series, _ start: Int64, _ result: Result, _ timestamp: Int64
    ) throws {
        try results.set(series, results.windows.window(of: start, 0), result, timestamp)
    }
}

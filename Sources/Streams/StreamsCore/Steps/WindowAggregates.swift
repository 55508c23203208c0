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

    @inlinable func receive(_ message: Message<Key, Value>) throws {
        guard let key = message.key else { return results.skip(.noKey) }
        guard message.value != nil || aggregation.takesDeletions else {
            return results.skip(.noValue)
        }
        let timestamp = message.timestamp
        results.advance(to: timestamp)
        let series = results.state.place(key)
        var start = max(0, timestamp - size + advance) / advance * advance
        while start <= timestamp {
            let window = Window(start: start, end: start + size)
            start += advance
            // Skip only this window if it has closed: the record may be on time for the next one.
            guard !results.isClosed(window.end) else {
                results.skip(.late)
                continue
            }
            let moment = TimeAndRank(time: window.start)
            let index = series.index(from: moment)
            let isKnown = index < series.entries.count && series.entries[index].at == moment
            let old = isKnown ? series.entries[index].value : nil
            let last = isKnown ? max(timestamp, series.entries[index].timestamp) : timestamp
            if let result = try aggregation.add(key, message.value, old) {
                try results.set(series, window, moment, isKnown ? index : nil, result, last)
            }
        }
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

    @inlinable func receive(_ message: Message<Key, Value>) throws {
        guard let key = message.key else { return results.skip(.noKey) }
        guard message.value != nil || aggregation.takesDeletions else {
            return results.skip(.noValue)
        }
        let timestamp = message.timestamp
        results.advance(to: timestamp)
        let series = results.state.place(key)
        // Sessions are in the order of their ends, and none of a key overlap.
        // A session whose final result was emitted must not become part of another result.
        let earliestEnd = max(timestamp - gap, results.onClose ? results.closeTime : .min)
        let first = series.index(from: .init(time: earliestEnd, rank: .min))
        var last = first
        var session = Window(start: timestamp, end: timestamp)
        var result: Result?
        while last < series.entries.count, series.entries[last].at.rank <= timestamp + gap {
            let entry = series.entries[last]
            session.start = min(session.start, entry.at.rank)
            session.end = max(session.end, entry.at.time)
            result = try join(result, entry.value)
            last += 1
        }
        if results.isClosed(session.end) {
            results.skip(.late)
        } else {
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
            if let result = try aggregation.add(key, message.value, result) {
                try results.set(series, session, result, session.end)
            }
        }
        try results.finish()
    }

    @inlinable func join(_ result: Result?, _ other: Result) throws -> Result {
        guard let result, let merge = aggregation.merge else { return other }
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

    @inlinable func receive(_ message: Message<Key, Value>) throws {
        guard let key = message.key else { return results.skip(.noKey) }
        guard let value = message.value else { return results.skip(.noValue) }
        results.advance(to: message.timestamp)
        if results.isClosed(message.timestamp + difference) {
            results.skip(.late)
        } else {
            try add(value, at: message.timestamp, to: results.state.place(key))
        }
        try results.finish()
    }

    @inlinable func add(_ value: Value, at timestamp: Int64, to series: Series) throws {
        let leftStart = max(0, timestamp - difference)
        /// The timestamp of the previous record.
        var previous: Int64?
        /// The aggregates of the other records in the windows that end at and start after this
        /// record.
        var (left, right): (Entry?, Entry?)
        var starts: Set<Int64> = []
        let first = series.index(from: .init(time: max(0, timestamp - 2 * difference)))
        let end = series.index(from: .init(time: timestamp + 1, rank: .max))
        for entry in Array(series.entries[first..<end]) {
            let start = entry.at.time
            starts.insert(start)
            if start + difference < timestamp {
                (left, previous) = (entry, entry.timestamp)
                continue
            }
            if start == timestamp + 1 { continue }
            if start > leftStart || entry.timestamp > timestamp { right = entry }
            if start == leftStart, entry.timestamp < timestamp { previous = entry.timestamp }
            try update(series, start, entry, value, timestamp)
        }
        // Create the window that starts just after the previous record, if it contains this record
        // and does not exist yet.
        if let previous, previous + 1 + difference >= timestamp, !starts.contains(previous + 1) {
            try update(series, previous + 1, nil, value, timestamp)
        }
        if !starts.contains(leftStart) {
            let isShared = previous.map { $0 >= timestamp - difference } ?? false
            try update(series, leftStart, isShared ? left : nil, value, timestamp)
        }
        if let right, right.timestamp > timestamp, !starts.contains(timestamp + 1) {
            try set(series, timestamp + 1, right.value, right.timestamp)
        }
    }

    @inlinable func update(
        _ series: Series, _ start: Int64, _ entry: Entry?, _ value: Value, _ timestamp: Int64
    ) throws {
        guard !results.isClosed(start + difference) else { return results.skip(.late) }
        guard let result = try aggregation.add(series.key, value, entry?.value) else { return }
        try set(series, start, result, max(timestamp, entry?.timestamp ?? timestamp))
    }

    @inlinable func set(
        _ series: Series, _ start: Int64, _ result: Result, _ timestamp: Int64
    ) throws {
        try results.set(
            series, Window(start: start, end: start + difference), result, timestamp)
    }
}

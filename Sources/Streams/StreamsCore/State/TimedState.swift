import KafkaWire

/// Several values for each key, in the order of their times: windows, sessions, and records that
/// wait for their partners in a join. What is older than the retention goes by itself.
///
/// On a shelf, keys begin with a segment of time, so that old ones are removed at once.
@usableFromInline final class TimedState<Key: Hashable, Value>: KeptState {
    @usableFromInline struct Entry {
        @usableFromInline let at: Moment
        @usableFromInline var value: Value
        @usableFromInline var timestamp: Int64
        @usableFromInline var isChanged = false

        @inlinable init(at: Moment, value: Value, timestamp: Int64, isChanged: Bool = false) {
            self.at = at
            self.value = value
            self.timestamp = timestamp
            self.isChanged = isChanged
        }
    }

    /// The values of a key, in their order.
    @usableFromInline final class Series: KeyedObject {
        @usableFromInline var key: Key
        @usableFromInline var entries = ShortArray<Entry>()
        @inlinable init(_ key: Key) { self.key = key }
        @inlinable func renew(as key: Key) { (self.key, entries) = (key, ShortArray()) }
        @inlinable func prefetchValues() { prefetch(objectsOf: &entries) }

        /// Copies no value, which would wait for that value's memory.
        @inlinable func moment(_ index: Int) -> Moment { entries.one?.at ?? entries.many[index].at }

        /// The first entry that is not before `moment`.
        @inlinable func index(from moment: Moment) -> Int {
            // Most of what is looked for is at the end.
            if entries.isEmpty || self.moment(entries.count - 1) < moment { return entries.count }
            var (low, high) = (0, entries.count - 1)
            while low < high {
                let middle = (low + high) / 2
                if self.moment(middle) < moment { low = middle + 1 } else { high = middle }
            }
            return low
        }

        /// The place of an entry; `nil` when there is none for the moment.
        @inlinable func index(of moment: Moment) -> Int? {
            let index = index(from: moment)
            return index < entries.count && self.moment(index) == moment ? index : nil
        }
    }

    @usableFromInline let keys: Format<Key>
    @usableFromInline let values: Format<Value>
    @usableFromInline let suffix: MomentSuffix
    /// Milliseconds of event time.
    @usableFromInline let retention: Int64
    @usableFromInline var series: RecentlyUsed<Series>
    @usableFromInline var changed: [(series: Series, at: Moment)] = []
    @usableFromInline var removed: [(key: Key, at: Moment, timestamp: Int64)] = []
    @usableFromInline var lastSweep = Int64.min
    /// Entries that have come since the last sweep.
    @usableFromInline var added = 0
    /// Keys that the last sweep has left.
    @usableFromInline var survivors = 0
    /// The window of an entry, where the state has windows.
    @usableFromInline let span: (@Sendable (Moment) -> Window)?
    /// Segments that the shelf has, the oldest first.
    @usableFromInline var segments: [Segment] = []
    /// Milliseconds that each of them covers.
    @usableFromInline var segmentLength: Int64 = 1
    @usableFromInline var shelf: StateShelf? {
        didSet {
            findSegments()
            series.isWhole = segments.isEmpty
        }
    }

    @inlinable init(
        _ keys: Format<Key>, _ values: Format<Value>, _ suffix: MomentSuffix, retention: Int64,
        span: (@Sendable (Moment) -> Window)? = nil
    ) {
        self.span = span
        self.keys = keys
        self.values = values
        self.suffix = suffix
        self.retention = retention
        series = RecentlyUsed(keys.keyEquality)
    }

    /// The values of a key, if it has had any.
    @inlinable func existing(_ key: Key) -> Series? { find(key, RecentlyUsed<Series>.hash(key)) }

    /// The values of a key, none where it is new.
    @inlinable func place(_ key: Key) -> Series {
        let hash = RecentlyUsed<Series>.hash(key)
        return find(key, hash) ?? series.add(key, hash)
    }

    /// Sets a value.
    @inlinable func set(_ series: Series, _ moment: Moment, _ value: Value, _ timestamp: Int64) {
        let index = series.index(from: moment)
        if index < series.entries.count, series.entries[index].at == moment {
            return update(series, index, value, timestamp)
        }
        insert(
            Entry(at: moment, value: value, timestamp: timestamp, isChanged: true), series, index)
    }

    @inlinable func insert(_ entry: Entry, _ series: Series, _ index: Int) {
        changed.append((series, entry.at))
        added += 1
        series.entries.insert(entry, at: index)
    }

    /// Sets the value of an entry.
    @inlinable func update(_ series: Series, _ index: Int, _ value: Value, _ timestamp: Int64) {
        series.entries[index].value = value
        series.entries[index].timestamp = timestamp
        noteChange(series, index)
    }

    /// Adds a value beside those that there are for the time.
    @inlinable func append(_ series: Series, time: Int64, _ value: Value) {
        let index = series.index(from: Moment(time: time, rank: .max))
        let last = index > 0 ? series.entries[index - 1].at : Moment(time: .min)
        let rank = last.time == time ? last.rank + 1 : 0
        let moment = Moment(time: time, rank: rank)
        insert(Entry(at: moment, value: value, timestamp: time, isChanged: true), series, index)
    }

    @inlinable func noteChange(_ series: Series, _ index: Int) {
        guard !series.entries[index].isChanged else { return }
        series.entries[index].isChanged = true
        changed.append((series, series.entries[index].at))
    }

    /// Removes an entry for good.
    @inlinable func remove(_ series: Series, _ index: Int) {
        let entry = series.entries[index]
        series.entries.removeSubrange(index..<index + 1)
        removed.append((series.key, entry.at, entry.timestamp))
    }

    /// The first moment that is not older than the retention.
    @inlinable func firstKept(_ streamTime: Int64) -> Moment {
        Moment(time: streamTime.saturatingSum(-retention), rank: .min)
    }

    /// Forgets what is older than the retention, half of it at a time. It looks at all keys,
    /// and so waits for as many new entries or keys as it has left.
    @inlinable func expire(_ streamTime: Int64) {
        if lastSweep > .min {
            guard streamTime - lastSweep > retention / 2,
                max(added, series.count - survivors) >= survivors
            else { return }
        }
        (lastSweep, added) = (streamTime, 0)
        let first = firstKept(streamTime)
        // Until a shelf has a removal, the series stands in front of what it still has.
        let isSame = series.isSame
        let removals = Set(shelf == nil ? [] : removed.map { StateKey($0.key, isSame) })
        // With a shelf, trims see to that.
        if shelf == nil { series.freeSpares() }
        series.removeAll { values in
            let count = values.index(from: first)
            let isGone =
                count == values.entries.count && !removals.contains(StateKey(values.key, isSame))
            // A value that no flush will look at is freed when the series is renewed: the next
            // record gets that memory then, which is in the cache.
            if isGone, values.entries.one?.isChanged == false { return true }
            if count > 0 { values.entries.removeSubrange(0..<count) }
            return isGone
        }
        survivors = series.count
    }

    /// All there is, in the order of the times.
    @inlinable func entries() -> [(key: Key, entry: Entry)] {
        var all: [(key: Key, bytes: [UInt8], entry: Entry)] = []
        for series in series.all {
            // Keys that were written before can be written.
            let bytes = (try? keys.bytes(series.key)) ?? []
            for entry in series.entries { all.append((series.key, bytes, entry)) }
        }
        all += entriesOnShelf()
        all.sort { a, b in
            a.entry.at == b.entry.at
                ? a.bytes.lexicographicallyPrecedes(b.bytes) : a.entry.at < b.entry.at
        }
        return all.map { ($0.key, $0.entry) }
    }

    // MARK: The changelog

    @inlinable var keyEncoding: KeyEncoding? {
        guard let encoding = keys.keyEncoding else { return nil }
        let size = suffix.size
        return KeyEncoding(version: encoding.version) { key in
            try encoding.reencode(Array(key.dropLast(size))) + key.suffix(size)
        }
    }

    @inlinable func hasValue(for key: [UInt8]) throws -> Bool {
        let moment = try suffix.moment(of: key.span)
        return row(try keys.value(Array(key.dropLast(suffix.size))), moment) != nil
    }

    @inlinable func flush(_ log: ([UInt8], [UInt8]?, Int64) throws -> Void) throws {
        for (key, moment, timestamp) in removed {
            try log(bytes(key, moment), nil, timestamp)
        }
        removed.removeAll(keepingCapacity: true)
        for (place, (series, moment)) in changed.enumerated() {
            changed.prefetch(after: place) { $0.series }
            // It may be gone already.
            guard let index = series.index(of: moment), series.entries[index].isChanged else {
                continue
            }
            series.entries[index].isChanged = false
            let entry = series.entries[index]
            let (key, value) = (try bytes(series.key, moment), try values.bytes(entry.value))
            try log(key, value, entry.timestamp)
            guard shelf != nil else { continue }
            note(series, key.count, value.count)
        }
        changed.shorten(to: 0) { $0.series }
    }

    @inlinable func bytes(_ key: Key, _ moment: Moment) throws -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(48)
        try keys.write(key, &bytes)
        suffix.write(moment, &bytes)
        return bytes
    }

    @inlinable func restore(key: [UInt8], value: [UInt8]?, timestamp: Int64) throws {
        let moment = try suffix.moment(of: key.span)
        let series = place(try keys.read(key.span.extracting(0..<key.count - suffix.size)))
        let index = series.index(from: moment)
        let isKnown = index < series.entries.count && series.entries[index].at == moment
        if isKnown { series.entries.removeSubrange(index..<index + 1) }
        guard let value else { return }
        series.entries.insert(
            Entry(at: moment, value: try values.value(value), timestamp: timestamp), at: index)
        added += 1
        // A copy has no records that would move its time.
        expire(moment.time)
    }
}

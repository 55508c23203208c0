import KafkaWire

/// A store with several time-ordered values per key: windows, sessions, or records buffered for a
/// join. Entries expire after the retention period.
///
/// On disk, keys are prefixed by a time segment, so that expired entries can be removed in bulk.
@usableFromInline final class TimeOrderedStore<Key: Hashable, Value>: StateStore {
    @usableFromInline struct Entry {
        @usableFromInline let at: TimeAndRank
        @usableFromInline var value: Value
        @usableFromInline var timestamp: Int64
        @usableFromInline var isChanged = false

        @inlinable init(at: TimeAndRank, value: Value, timestamp: Int64, isChanged: Bool = false) {
            self.at = at
            self.value = value
            self.timestamp = timestamp
            self.isChanged = isChanged
        }
    }

    /// The values of a key, in time order.
    @usableFromInline final class Series: CacheEntry {
        @usableFromInline var key: Key
        @usableFromInline var entries = ShortArray<Entry>()
        @inlinable init(_ key: Key) { self.key = key }
        @inlinable func renew(as key: Key) {
            self.key = key
            entries = ShortArray()
        }
        @inlinable func prefetchValues() { prefetch(objectsOf: &entries) }

        /// Returns an entry's time and rank without copying its value, which would stall on the
        /// value's memory.
        @inlinable func moment(_ index: Int) -> TimeAndRank {
            entries.one?.at ?? entries.many[index].at
        }

        /// Returns the index of the first entry that is not before `moment`.
        @inlinable func index(from moment: TimeAndRank) -> Int {
            // Most lookups are for the end.
            if entries.isEmpty || self.moment(entries.count - 1) < moment { return entries.count }
            return (0..<entries.count - 1).partitionPoint { self.moment($0) < moment }
        }

        /// Returns the index of the entry at `moment`, or `nil` if there is none.
        @inlinable func index(of moment: TimeAndRank) -> Int? {
            let index = index(from: moment)
            return index < entries.count && self.moment(index) == moment ? index : nil
        }
    }

    @usableFromInline let keys: Format<Key>
    @usableFromInline let values: Format<Value>
    @usableFromInline let suffix: WindowKeySuffix
    /// The retention period in milliseconds of event time.
    @usableFromInline let retention: Int64
    /// How much longer restored entries are kept, in ms, until the operator expires them itself.
    @usableFromInline var restoreMargin: Int64 = 0
    @usableFromInline var series: StoreCache<Series>
    @usableFromInline var changed: [(series: Series, at: TimeAndRank)] = []
    @usableFromInline var removed: [(key: Key, at: TimeAndRank, timestamp: Int64)] = []
    @usableFromInline var lastSweep = Int64.min
    /// The number of entries added since expired entries were last dropped.
    @usableFromInline var added = 0
    /// The number of cached keys that remained when expired entries were last dropped.
    @usableFromInline var survivors = 0
    /// Returns an entry's window; `nil` if the store is not windowed.
    @usableFromInline let span: (@Sendable (TimeAndRank) -> Window)?
    /// The time segments on disk, oldest first.
    @usableFromInline var segments: [Segment] = []
    /// The length of a segment in milliseconds.
    @usableFromInline var segmentLength: Int64 = 1
    @usableFromInline var keyspace: StoreKeyspace? {
        didSet {
            findSegments()
            series.holdsWholeStore = segments.isEmpty
        }
    }

    @inlinable init(
        _ keys: Format<Key>, _ values: Format<Value>, _ suffix: WindowKeySuffix, retention: Int64,
        span: (@Sendable (TimeAndRank) -> Window)? = nil
    ) {
        self.span = span
        self.keys = keys
        self.values = values
        self.suffix = suffix
        self.retention = retention
        series = StoreCache(keys.keyEquality)
    }

    /// Returns the values of a key, if it has had any.
    @inlinable func existing(_ key: Key) -> Series? { find(key, StoreCache<Series>.hash(key)) }

    /// Returns the values of a key, creating an empty series for a new key.
    @inlinable func place(_ key: Key) -> Series {
        let hash = StoreCache<Series>.hash(key)
        return find(key, hash) ?? series.add(key, hash)
    }

    /// Inserts or replaces a key's value at a time, and marks it for the changelog.
    @inlinable func set(_ series: Series, _ moment: TimeAndRank, _ value: Value, _ timestamp: Int64)
    {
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

    /// Replaces an entry's value and timestamp, and marks it for the changelog.
    @inlinable func update(_ series: Series, _ index: Int, _ value: Value, _ timestamp: Int64) {
        series.entries[index].value = value
        series.entries[index].timestamp = timestamp
        recordChange(series, index)
    }

    /// Adds a value after any others with the same time.
    @inlinable func append(_ series: Series, time: Int64, _ value: Value, timestamp: Int64) {
        let index = series.index(from: TimeAndRank(time: time, rank: .max))
        let last = index > 0 ? series.entries[index - 1].at : TimeAndRank(time: .min)
        let rank = last.time == time ? last.rank + 1 : 0
        let moment = TimeAndRank(time: time, rank: rank)
        insert(
            Entry(at: moment, value: value, timestamp: timestamp, isChanged: true), series, index)
    }

    @inlinable func recordChange(_ series: Series, _ index: Int) {
        guard !series.entries[index].isChanged else { return }
        series.entries[index].isChanged = true
        changed.append((series, series.entries[index].at))
    }

    /// Removes an entry, and queues its tombstone for the changelog.
    @inlinable func remove(_ series: Series, _ index: Int) {
        let entry = series.entries[index]
        series.entries.removeSubrange(index..<index + 1)
        removed.append((series.key, entry.at, entry.timestamp))
    }

    /// Returns the earliest moment within the retention period.
    @inlinable func firstKept(_ streamTime: Int64) -> TimeAndRank {
        TimeAndRank(time: streamTime.saturatingSum(-retention), rank: .min)
    }

    /// Drops expired entries from memory, at most once per half retention period. Since this visits
    /// all keys, it also waits until as many entries or keys were added as the last run kept keys.
    @inlinable func expire(_ streamTime: Int64) {
        if lastSweep > .min {
            guard streamTime.saturatingDifference(lastSweep) > retention / 2,
                max(added, series.count - survivors) >= survivors
            else { return }
        }
        lastSweep = streamTime
        added = 0
        let first = firstKept(streamTime)
        // Keep the keys with unflushed removals cached, or the removed entries would be reloaded
        // from disk.
        let isSame = series.isSame
        let removals = Set(keyspace == nil ? [] : removed.map { StateKey($0.key, isSame) })
        // Free the evicted objects kept for reuse. For a store on disk, `trim` does that.
        if keyspace == nil { series.freeSpares() }
        series.removeAll { values in
            let count = values.index(from: first)
            let isGone =
                count == values.entries.count && !removals.contains(StateKey(values.key, isSame))
            // Leave a single flushed value in the evicted object. It is freed when the object is
            // reused, so the next record gets memory that is still in the CPU cache.
            if isGone, values.entries.one?.isChanged == false { return true }
            if count > 0 { values.entries.removeSubrange(0..<count) }
            return isGone
        }
        survivors = series.count
    }

    /// Returns all entries in time order.
    @inlinable func entries() -> [(key: Key, entry: Entry)] {
        var all: [(key: Key, bytes: [UInt8], entry: Entry)] = []
        for series in series.all {
            // This cannot fail: the key was serialized before.
            let bytes = (try? keys.bytes(series.key)) ?? []
            for entry in series.entries { all.append((series.key, bytes, entry)) }
        }
        all += storedEntries()
        all.sort { a, b in
            a.entry.at == b.entry.at
                ? a.bytes.lexicographicallyPrecedes(b.bytes) : a.entry.at < b.entry.at
        }
        return all.map { ($0.key, $0.entry) }
    }

    // MARK: Changelog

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
            // The entry may already have been removed.
            guard let index = series.index(of: moment), series.entries[index].isChanged else {
                continue
            }
            series.entries[index].isChanged = false
            let entry = series.entries[index]
            let key = try bytes(series.key, moment)
            let value = try values.bytes(entry.value)
            try log(key, value, entry.timestamp)
            guard keyspace != nil else { continue }
            track(series, key.count, value.count)
        }
        changed.shorten(to: 0) { $0.series }
    }

    @inlinable func bytes(_ key: Key, _ moment: TimeAndRank) throws -> [UInt8] {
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
        // Expire old entries here, because a standby processes no input records that would do so.
        expire(moment.time.saturatingDifference(restoreMargin))
    }
}

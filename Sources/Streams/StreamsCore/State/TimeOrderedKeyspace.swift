import KafkaWire

/// The on-disk layout of a `TimeOrderedStore`. Time is divided into segments of equal length, and
/// each entry belongs to the segment that contains its time. Its storage key consists of the
/// segment number (int64), the length of the record key (int32), and the entry's changelog key.
extension TimeOrderedStore {
    @usableFromInline struct Segment {
        /// The segment's start time divided by its length.
        @usableFromInline let number: Int64
        @usableFromInline var filter: KeyFilter

        @inlinable init(_ number: Int64, _ filter: KeyFilter) {
            self.number = number
            self.filter = filter
        }
    }

    @inlinable func keep(
        _ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64, on keyspace: StoreKeyspace
    ) throws {
        let segment = max(0, try suffix.moment(of: key.span).time) / segmentLength
        let index = segments.firstIndex { $0.number >= segment } ?? segments.count
        if index == segments.count || segments[index].number > segment {
            let expected = segments.map(\.filter.count).max() ?? 0
            let filter = KeyFilter(isEmpty: true, expecting: expected)
            segments.insert(Segment(segment, filter), at: index)
        }
        let count = segments.count
        segments[index].filter.insert(
            key.span.extracting(droppingLast: suffix.size), memory: keyspace.filterMemory / count)
        keyspace.set(value, timestamp, suffix: suffix.size) { bytes in
            Self.begin(&bytes, in: segment, keyCount: key.count - suffix.size)
            bytes += key
        }
    }

    /// Appends the prefix of a key in a segment.
    @inlinable static func begin(_ bytes: inout [UInt8], in segment: Int64, keyCount: Int) {
        bytes.append(bigEndian: segment)
        bytes.append(bigEndian: Int32(clamping: keyCount))
    }

    /// Finds the time segments that the store has on disk.
    @usableFromInline func findSegments() {
        guard let keyspace else { return }
        // Use half the retention, at least a minute, as Kafka Streams does. The length is persisted
        // because keys depend on it, so it must not change with the retention.
        segmentLength = keyspace.segmentLength(ifNew: max(retention / 2, 60_000))
        segments = []
        var last: [UInt8]?
        while let key = keyspace.firstKey(after: last) {
            let segment: Int64 = key.span.integer(at: 0)
            segments.append(Segment(segment, KeyFilter(isEmpty: false)))
            last = segment.bigEndianBytes + [UInt8](repeating: .max, count: 4)
        }
    }

    /// Returns a key's values from the cache, or loads them from disk; `nil` if the key is known to
    /// be absent without a read.
    @inlinable func find(_ key: Key, _ hash: UInt32) -> Series? {
        guard !series.holdsWholeStore, let keyspace else { return series.use(key, hash) }
        var wanted: (bytes: [UInt8], mark: KeyFilter.Mark)?
        let known = series.use(key, hash) {
            // A key that cannot be serialized has no values; it fails later if it gets one.
            guard let bytes = try? keys.bytes(key) else { return }
            let mark = KeyFilter.Mark(bytes.span)
            for index in segments.indices { segments[index].filter.prefetch(mark) }
            if segments.indices.contains(where: { segments[$0].filter.mayHave(mark) }) {
                wanted = (bytes, mark)
            }
        }
        guard known == nil, let (bytes, mark) = wanted else { return known }
        let new = series.add(key, hash)
        var size = 0
        let first = lastSweep == .min ? TimeAndRank(time: .min) : firstKept(lastSweep)
        for segment in segments where segment.filter.mayHave(mark) {
            keyspace.read { start in
                Self.begin(&start, in: segment.number, keyCount: bytes.count)
                start += bytes
            } _: { key, timestamp, value in
                let moment = try suffix.moment(of: key)
                guard moment >= first else { return }
                let entry = Entry(at: moment, value: try values.read(value), timestamp: timestamp)
                new.entries.insert(entry, at: new.entries.count)
                size = value.count
            }
        }
        track(new, bytes.count, size)
        return new
    }

    /// Records the approximate memory use of one key's values, estimated from the sizes of the key
    /// and one value.
    @inlinable func track(_ values: Series, _ key: Int, _ value: Int) {
        let array = MemoryLayout<Entry>.stride * values.entries.many.count
        series.track(key, value * values.entries.count + array)
    }

    /// Reads from disk the entries of all keys that are not cached.
    @inlinable func storedEntries() -> [(key: Key, bytes: [UInt8], entry: Entry)] {
        var all: [(key: Key, bytes: [UInt8], entry: Entry)] = []
        guard let keyspace else { return [] }
        keyspace.forEach([]) { kept in
            let bytes = Array(kept.key.dropFirst(12).dropLast(suffix.size))
            guard let key = keyspace.decoded({ try keys.value(bytes) }), !series.contains(key),
                let moment = keyspace.decoded({ try suffix.moment(of: kept.key.span) }),
                let value = keyspace.decoded({ try values.value(kept.value) })
            else { return }
            all.append((key, bytes, Entry(at: moment, value: value, timestamp: kept.timestamp)))
        }
        return all
    }

    @inlinable var filterSize: Int { segments.reduce(0) { $0 + $1.filter.size } }
    @inlinable var memory: Int { series.memory + filterSize }

    /// Removes expired segments and evicts keys that can be reloaded.
    @inlinable func trim() {
        guard let keyspace else { return }
        removeOldSegments(keyspace)
        let share = keyspace.filterMemory / max(1, segments.count)
        for index in segments.indices { segments[index].filter.trim(to: share) }
        series.trim(to: keyspace.memory - filterSize)
    }

    @inlinable func forget() {
        guard let keyspace else { return }
        series = StoreCache(series.isSame, holdsWholeStore: false)
        removeOldSegments(keyspace)
    }

    @inlinable func removeOldSegments(_ keyspace: StoreKeyspace) {
        guard let last = segments.last?.number else { return }
        // A standby has no stream time, but the start of the last segment is a lower bound.
        let time = max(lastSweep, last * segmentLength - restoreMargin)
        let oldest = max(0, firstKept(time).time) / segmentLength
        while let segment = segments.first?.number, segment < oldest {
            keyspace.removeAll(segment.bigEndianBytes)
            segments.removeFirst()
        }
    }
}

/// A key-value store for tables and unwindowed aggregates.
///
/// All rows are in memory or, if the store is on disk, only the recently used ones.
@usableFromInline final class KeyValueStore<Key: Hashable, Value>: StateStore {
    /// The in-memory entry of a key.
    @usableFromInline final class Row: CacheEntry {
        @usableFromInline var key: Key
        /// `nil` if the key is deleted or never existed.
        @usableFromInline var value: Value?
        @usableFromInline var timestamp: Int64
        @usableFromInline var isChanged = false

        @inlinable init(_ key: Key) {
            self.key = key
            timestamp = 0
        }

        @inlinable func renew(as key: Key) {
            self.key = key
            value = nil
            timestamp = 0
            isChanged = false
        }

        @inlinable func prefetchValues() { prefetch(objectsOf: &value) }
    }

    @usableFromInline let keys: Format<Key>
    @usableFromInline let values: Format<Value>
    @usableFromInline var rows: StoreCache<Row>
    @usableFromInline var changed: [Row] = []
    /// The number of deletions since the rows of deleted keys were last evicted from memory.
    @usableFromInline var deletions = 0
    /// The keys in order; `nil` until the store is scanned.
    @usableFromInline var index: KeyIndex<Key>?
    @usableFromInline var filter = KeyFilter(isEmpty: true)
    @usableFromInline var keyspace: StoreKeyspace? {
        didSet {
            rows.holdsWholeStore = keyspace?.isEmpty ?? true
            filter = KeyFilter(isEmpty: rows.holdsWholeStore)
        }
    }

    @inlinable init(_ keys: Format<Key>, _ values: Format<Value>) {
        self.keys = keys
        self.values = values
        rows = StoreCache(keys.keyEquality)
    }

    /// Returns the row of a key if it has a value.
    @inlinable func row(_ key: Key) -> Row? {
        let row = find(key, StoreCache<Row>.hash(key))
        return row?.value == nil ? nil : row
    }

    /// Returns the row of a key, creating an empty one if necessary.
    @inlinable func place(_ key: Key) -> Row {
        let hash = StoreCache<Row>.hash(key)
        return find(key, hash) ?? rows.add(key, hash)
    }

    /// Returns a key's row from the cache, or loads it from disk; `nil` if the key is known to be
    /// absent without a read.
    @inlinable func find(_ key: Key, _ hash: UInt32) -> Row? {
        guard !rows.holdsWholeStore, let keyspace else { return rows.use(key, hash) }
        var bytes: [UInt8]?
        let known = rows.use(key, hash) {
            // A key that cannot be serialized has no row; it fails later if it gets one.
            guard let written = try? keys.bytes(key) else { return }
            if filter.mayHave(KeyFilter.Mark(written.span)) { bytes = written }
        }
        guard known == nil, let bytes else { return known }
        let row = rows.add(key, hash)
        keyspace.read(bytes) { timestamp, value in
            row.value = try values.read(value)
            row.timestamp = timestamp
            rows.track(bytes.count, value.count)
        }
        return row
    }

    /// - Parameter value: `nil` deletes the key.
    @inlinable func set(_ row: Row, _ value: Value?, _ timestamp: Int64) {
        row.value = value
        row.timestamp = timestamp
        guard !row.isChanged else { return }
        row.isChanged = true
        changed.append(row)
    }

    /// Calls `body` with every row that has a value, in unspecified order. `body` may modify the
    /// rows.
    @inlinable func forEach(_ body: (Row) throws -> Void) rethrows {
        for row in rows.all where row.value != nil { try body(row) }
        guard let keyspace else { return }
        try keyspace.forEach([]) { entry in
            guard let key = keyspace.decoded({ try keys.value(entry.key) }), !rows.contains(key),
                let value = keyspace.decoded({ try values.value(entry.value) })
            else { return }
            let row = Row(key)
            row.value = value
            row.timestamp = entry.timestamp
            try body(row)
        }
    }

    // MARK: Changelog

    @inlinable var keyEncoding: KeyEncoding? { keys.keyEncoding }

    @inlinable func hasValue(for key: [UInt8]) throws -> Bool { row(try keys.value(key)) != nil }

    @inlinable func flush(_ log: ([UInt8], [UInt8]?, Int64) throws -> Void) throws {
        for (place, row) in changed.enumerated() {
            changed.prefetch(after: place) { $0 }
            row.isChanged = false
            let key = try keys.bytes(row.key)
            let value = try values.bytes(of: row.value)
            try log(key, value, row.timestamp)
            if keyspace != nil { rows.track(key.count, value?.count ?? 0) }
            if row.value == nil { deletions += 1 }
        }
        if index != nil { try indexFlushedRows() }
        changed.shorten(to: 0) { $0 }
        // Evict deleted rows now only in an in-memory store. Otherwise they must hide the old value
        // until the deletion is on disk.
        if keyspace == nil { sweep() }
    }

    /// Evicts the rows of deleted keys once they may be half of all cached rows. No row may have
    /// unflushed changes.
    @inlinable func sweep() {
        guard 2 * deletions > rows.count else { return }
        rows.freeSpares()
        rows.removeAll { $0.value == nil }
        deletions = 0
    }

    @inlinable func restore(key: [UInt8], value: [UInt8]?, timestamp: Int64) throws {
        index = nil
        let row = place(try keys.value(key))
        row.value = try value.map(values.value)
        row.timestamp = timestamp
        guard value == nil else { return }
        deletions += 1
        sweep()
    }

    @inlinable func keep(
        _ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64, on keyspace: StoreKeyspace
    ) {
        filter.insert(key.span, memory: keyspace.filterMemory)
        keyspace.set(key, value, timestamp)
    }

    @inlinable var memory: Int { rows.memory + filter.size }

    @inlinable func trim() {
        guard let keyspace else { return }
        sweep()
        filter.trim(to: keyspace.filterMemory)
        rows.trim(to: keyspace.memory - filter.size)
    }

    @inlinable func forget() {
        if keyspace != nil { rows = StoreCache(rows.isSame, holdsWholeStore: false) }
    }
}

import KafkaWire

/// A set of keys in the order of their serialized bytes. It is a list of sorted pages, so that an
/// insertion moves at most one page's entries.
@usableFromInline struct KeyIndex<Key> {
    typealias Entry = (bytes: [UInt8], key: Key)

    private var pages: [[Entry]] = []
    /// The number of the store's changed rows whose keys have been inserted.
    var indexedChanges = 0

    private static var maxPageSize: Int { 256 }

    /// Returns the position of the first entry that is not before `bytes`. If there is none, the
    /// position is the end of the last page.
    private func position(of bytes: [UInt8]) -> (page: Int, index: Int) {
        func firstIndex(below count: Int, _ key: (Int) -> [UInt8]) -> Int {
            (0..<count).partitionPoint { key($0).lexicographicallyPrecedes(bytes) }
        }
        guard !pages.isEmpty else { return (0, 0) }
        let page = firstIndex(below: pages.count - 1) { pages[$0][pages[$0].count - 1].bytes }
        return (page, firstIndex(below: pages[page].count) { pages[page][$0].bytes })
    }

    /// Inserts a key unless it is present.
    @usableFromInline mutating func insert(_ key: Key, _ bytes: [UInt8]) {
        guard !pages.isEmpty else { return pages.append([(bytes, key)]) }
        let (page, index) = position(of: bytes)
        guard index == pages[page].count || pages[page][index].bytes != bytes else { return }
        pages[page].insert((bytes, key), at: index)
        guard pages[page].count > Self.maxPageSize else { return }
        pages.insert(Array(pages[page].suffix(Self.maxPageSize / 2)), at: page + 1)
        pages[page].removeLast(Self.maxPageSize / 2)
    }

    /// Removes a key if it is present.
    @usableFromInline mutating func remove(_ bytes: [UInt8]) {
        guard first(from: bytes)?.bytes == bytes else { return }
        let (page, index) = position(of: bytes)
        pages[page].remove(at: index)
        if pages[page].isEmpty { pages.remove(at: page) }
    }

    /// Returns the first entry that is not before `bytes`.
    func first(from bytes: [UInt8]) -> Entry? {
        let (page, index) = position(of: bytes)
        return page < pages.count && index < pages[page].count ? pages[page][index] : nil
    }
}

/// Ordered scans. The first scan creates an index: of all keys for a store in memory, and of the
/// uncommitted ones for a store on disk, whose other keys are already ordered.
extension KeyValueStore {
    /// Returns up to `limit` entries in key order, from `first` for as long as `isInRange` holds.
    ///
    /// - Parameter time: rows with this timestamp or an earlier one are skipped.
    func scan(
        from first: [UInt8], limit: Int, writtenAfter time: Int64,
        while isInRange: ([UInt8]) -> Bool
    ) throws -> [(key: Key, value: Value)] {
        try updateIndex()
        var entries: [(key: Key, value: Value)] = []
        var indexed = index?.first(from: first)
        var stored = keyspace?.firstKey(after: first)
        while entries.count < limit {
            let candidates = [indexed?.bytes, stored].compactMap { $0 }
            guard let bytes = candidates.min(by: { $0.lexicographicallyPrecedes($1) }),
                isInRange(bytes)
            else { break }
            let known = indexed?.bytes == bytes ? indexed?.key : nil
            let key = known ?? keyspace?.decoded { try keys.value(bytes) }
            if let row = key.flatMap(row), row.timestamp > time, let value = row.value {
                entries.append((row.key, value))
            }
            // Appending a zero byte yields the next possible key.
            if indexed?.bytes == bytes { indexed = index?.first(from: bytes + [0]) }
            if stored == bytes { stored = keyspace?.firstKey(after: bytes + [0]) }
        }
        return entries
    }

    private func updateIndex() throws {
        if index == nil {
            var all = KeyIndex<Key>()
            for row in keyspace == nil ? rows.all : [] where row.value != nil {
                all.insert(row.key, try keys.bytes(row.key))
            }
            index = all
        }
        for row in changed.dropFirst(index?.indexedChanges ?? 0) {
            let bytes = try keys.bytes(row.key)
            index?.insert(row.key, bytes)
        }
        index?.indexedChanges = changed.count
    }

    /// Updates the index once the changed rows have been flushed.
    @usableFromInline func indexFlushedRows() throws {
        guard keyspace == nil else {
            index = nil
            return
        }
        for row in changed {
            let bytes = try keys.bytes(row.key)
            if row.value == nil { index?.remove(bytes) } else { index?.insert(row.key, bytes) }
        }
        index?.indexedChanges = 0
    }
}

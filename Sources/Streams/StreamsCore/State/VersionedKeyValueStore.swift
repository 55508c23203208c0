import KafkaWire

/// A store of each key's values with their valid-from times (KIP-889). It keeps the latest value
/// and those that were valid within the history. An out-of-order record is inserted at its
/// position.
///
/// All versions are in memory or, if the store is on disk, only those of recently used keys.
@usableFromInline final class VersionedKeyValueStore<Key: Hashable, Value>: StateStore {
    /// A value that is valid until the key's next version starts.
    @usableFromInline struct Version {
        @usableFromInline let from: Int64
        /// `nil` for a deletion.
        @usableFromInline var value: Value?

        @inlinable init(from: Int64, value: Value?) {
            self.from = from
            self.value = value
        }
    }

    /// The versions of a key, oldest first.
    @usableFromInline final class Versions: CacheEntry {
        @usableFromInline var key: Key
        @usableFromInline var all: [Version] = []

        @inlinable init(_ key: Key) { self.key = key }
        @inlinable func renew(as key: Key) {
            self.key = key
            all = []
        }
        @inlinable func prefetchValues() { prefetch(objectsOf: &all) }

        /// Returns the number of versions that start at or before `time`.
        @inlinable func count(upTo time: Int64) -> Int {
            // Most lookups are for the end.
            if let last = all.last, last.from <= time { return all.count }
            return all.partitionPoint { $0.from <= time }
        }
    }

    @usableFromInline let keys: Format<Key>
    @usableFromInline let values: Format<Value>
    /// How long old versions are retained, in milliseconds of event time.
    @usableFromInline let history: Int64
    @usableFromInline var rows: StoreCache<Versions>
    @usableFromInline var changed: [(versions: Versions, from: Int64)] = []
    /// The largest timestamp seen.
    @usableFromInline var streamTime = Int64.min
    @usableFromInline var lastSweep = Int64.min
    @usableFromInline var keyspace: StoreKeyspace? {
        didSet {
            findStreamTime()
            rows.holdsWholeStore = keyspace?.isEmpty ?? true
        }
    }

    @inlinable init(_ keys: Format<Key>, _ values: Format<Value>, history: Int64) {
        self.keys = keys
        self.values = values
        self.history = history
        rows = StoreCache(keys.keyEquality)
    }

    /// The start of the history. Earlier versions are dropped, except a key's latest value.
    @inlinable var firstKept: Int64 {
        streamTime == .min ? .min : streamTime.saturatingSum(-history)
    }

    // MARK: Values

    /// Returns the versions of a key, if it has had any.
    @inlinable func existing(_ key: Key) -> Versions? {
        let hash = StoreCache<Versions>.hash(key)
        return rows.use(key, hash) ?? load(key, hash)
    }

    /// Returns the versions of a key, creating an empty list for a new key.
    @inlinable func place(_ key: Key) -> Versions {
        existing(key) ?? rows.add(key, StoreCache<Versions>.hash(key))
    }

    /// The latest value of a key; `nil` when it has none.
    @inlinable func latest(_ key: Key) -> TableRow<Value>? { Self.row(existing(key)?.all.last) }

    /// Returns a key's value as of `time`; `nil` if it had none or the time is outside the history.
    @inlinable func row(_ key: Key, asOf time: Int64) -> TableRow<Value>? {
        guard let versions = existing(key) else { return nil }
        let count = versions.count(upTo: time)
        guard count > 0, time >= firstKept || count == versions.all.count else { return nil }
        return Self.row(versions.all[count - 1])
    }

    @inlinable static func row(_ version: Version?) -> TableRow<Value>? {
        guard let version, let value = version.value else { return nil }
        return TableRow(value: value, timestamp: version.from)
    }

    @inlinable var lookup: TableLookup<Key, Value> {
        { key, time in
            guard let time else { return self.latest(key) }
            return self.row(key, asOf: time)
        }
    }

    /// Inserts a version.
    ///
    /// - Parameter value: `nil` for a deletion.
    /// - Returns: whether it is the key's latest version; `nil` if it is too old to keep.
    @inlinable func put(_ key: Key, _ value: Value?, from time: Int64) -> Bool? {
        guard let (versions, isLatest) = file(key, value, from: time) else { return nil }
        changed.append((versions, time))
        // After an out-of-order version, write the latest one to the changelog again: compaction
        // keeps the last record written.
        if !isLatest, let latest = versions.all.last { changed.append((versions, latest.from)) }
        return isLatest
    }

    @inlinable func file(
        _ key: Key, _ value: Value?, from time: Int64
    ) -> (versions: Versions, isLatest: Bool)? {
        guard time >= firstKept else { return nil }
        streamTime = max(streamTime, time)
        let versions = place(key)
        let count = versions.count(upTo: time)
        let isLatest = count == versions.all.count
        if count > 0, versions.all[count - 1].from == time {
            versions.all[count - 1].value = value
        } else {
            versions.all.insert(Version(from: time, value: value), at: count)
        }
        versions.all.removeFirst(outdated(versions))
        return (versions, isLatest)
    }

    /// Returns the number of a key's versions that ended before the history starts, including a
    /// final deletion before it.
    @inlinable func outdated(_ versions: Versions) -> Int {
        let first = firstKept
        let count = versions.count(upTo: first)
        guard count == versions.all.count, let last = versions.all.last, last.value == nil,
            last.from < first
        else { return max(0, count - 1) }
        return count
    }

    // MARK: Changelog

    @inlinable var keyEncoding: KeyEncoding? { keys.keyEncoding }

    @inlinable func hasValue(for key: [UInt8]) throws -> Bool { latest(try keys.value(key)) != nil }

    @inlinable func flush(_ log: ([UInt8], [UInt8]?, Int64) throws -> Void) throws {
        for (versions, time) in changed {
            let count = versions.count(upTo: time)
            // The version may already have expired.
            guard count > 0, versions.all[count - 1].from == time else { continue }
            let key = try keys.bytes(versions.key)
            let value = try values.bytes(of: versions.all[count - 1].value)
            try log(key, value, time)
            if keyspace != nil { track(key, value, versions) }
        }
        changed.removeAll(keepingCapacity: true)
        guard keyspace == nil,
            lastSweep == .min || streamTime.saturatingDifference(lastSweep) > history / 4
        else {
            return
        }
        lastSweep = streamTime
        for versions in rows.all { versions.all.removeFirst(outdated(versions)) }
        rows.freeSpares()
        rows.removeAll { $0.all.isEmpty }
    }

    @inlinable func restore(key: [UInt8], value: [UInt8]?, timestamp: Int64) throws {
        _ = file(try keys.value(key), try value.map(values.value), from: timestamp)
    }
}

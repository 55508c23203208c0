import KafkaWire

/// The persistent part of a `VersionedKeyValueStore`. A version's key is a zero, the int32 key
/// length, the key, and the int64 valid-from time. Its value is prefixed by a one; a deletion is
/// empty.
///
/// Each version also has an empty index entry under a one, the bitwise-inverted int64 time, and the
/// key. The first index entry thus has the latest time, and those past the start of the history
/// identify keys that may have expired versions.
extension VersionedKeyValueStore {
    @inlinable func keep(
        _ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64, on keyspace: StoreKeyspace
    ) {
        streamTime = max(streamTime, timestamp)
        let version = start(of: key) + timestamp.bigEndianBytes
        keyspace.set(version, value.map { [1] + $0 } ?? [], timestamp)
        keyspace.set([1] + (~timestamp).bigEndianBytes + key, [], timestamp)
    }

    /// Returns the common prefix of all versions of a key.
    @inlinable func start(of key: [UInt8]) -> [UInt8] {
        [0] + Int32(clamping: key.count).bigEndianBytes + key
    }

    @usableFromInline func findStreamTime() {
        guard let first = keyspace?.firstKey(after: [1]) else { return }
        streamTime = ~first.span.integer(at: 1)
    }

    /// Loads a key's versions from disk into the cache; `nil` if the key is known to be absent
    /// without a read.
    @inlinable func load(_ key: Key, _ hash: UInt32) -> Versions? {
        // A key that cannot be serialized has no versions; it fails later if it gets one.
        guard !rows.holdsWholeStore, let keyspace, let bytes = try? keys.bytes(key) else {
            return nil
        }
        let new = rows.add(key, hash)
        var size = 0
        keyspace.forEach(start(of: bytes)) { entry in
            guard let version = version(entry, keyspace) else { return }
            new.all.append(version)
            size += entry.value.count
        }
        new.all.removeFirst(outdated(new))
        rows.track(bytes.count, size + new.all.count * MemoryLayout<Version>.stride)
        return new
    }

    /// Deserializes a stored version; `nil` if it is unreadable, which fails the storage.
    @inlinable func version(_ entry: StoreKeyspace.Entry, _ keyspace: StoreKeyspace) -> Version? {
        let from: Int64 = entry.key.span.integer(at: entry.key.count - 8)
        guard !entry.value.isEmpty else { return Version(from: from, value: nil) }
        return keyspace.decoded {
            Version(from: from, value: try values.read(entry.value.span.extracting(1...)))
        }
    }

    /// Records the approximate size of a key's versions, estimated from the one just written.
    @inlinable func track(_ key: [UInt8], _ value: [UInt8]?, _ versions: Versions) {
        let size = (value?.count ?? 0) + MemoryLayout<Version>.stride
        rows.track(key.count, size * versions.all.count)
    }

    /// Calls `body` with the latest value of each key that has one, in unspecified order.
    @inlinable func forEach(_ body: (Key, Value) throws -> Void) rethrows {
        for versions in rows.all {
            if let value = versions.all.last?.value { try body(versions.key, value) }
        }
        guard let keyspace else { return }
        /// A key's versions are contiguous, with the latest last.
        var last: StoreKeyspace.Entry?
        func finish() throws {
            guard let last, let value = version(last, keyspace)?.value,
                let key = keyspace.decoded({
                    try keys.value(Array(last.key.dropFirst(5).dropLast(8)))
                }
                ),
                !rows.contains(key)
            else { return }
            try body(key, value)
        }
        try keyspace.forEach([0]) { entry in
            if let last, last.key.dropLast(8) != entry.key.dropLast(8) { try finish() }
            last = entry
        }
        try finish()
    }

    @inlinable var memory: Int { rows.memory }

    /// Removes versions that ended before the history starts, and evicts keys that can be reloaded.
    @inlinable func trim() {
        guard let keyspace else { return }
        sweep(keyspace)
        rows.trim(to: keyspace.memory)
    }

    @inlinable func forget() {
        guard let keyspace else { return }
        rows = StoreCache(rows.isSame, holdsWholeStore: false)
        sweep(keyspace)
    }

    @inlinable func sweep(_ keyspace: StoreKeyspace) {
        guard streamTime > .min, firstKept > .min else { return }
        let first = [1] + (~firstKept.saturatingDifference(1)).bigEndianBytes
        keyspace.forEach([1], from: first) { entry in
            let start = start(of: Array(entry.key[9...]))
            var versions: [StoreKeyspace.Entry] = []
            keyspace.forEach(start) { versions.append($0) }
            let times = versions.map { $0.key.span.integer(at: start.count) as Int64 }
            var count = max(0, times.count { $0 <= firstKept } - 1)
            // Also remove the last version if it is a deletion older than the history.
            if count + 1 == times.count, times[count] < firstKept, versions[count].value.isEmpty {
                count += 1
            }
            for version in versions.prefix(count) { keyspace.set(version.key, nil, 0) }
            keyspace.set(entry.key, nil, 0)
            keyspace.writeIfFull()
        }
    }
}

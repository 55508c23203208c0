/// One state store's key range within a task's on-disk storage. Each value is prefixed by its
/// timestamp.
@usableFromInline final class StoreKeyspace {
    private let state: String
    private unowned let storage: TaskStorage
    private let prefix: [UInt8]
    /// The key being looked up; the buffer is reused for its capacity.
    private var wanted: [UInt8] = []

    init(_ state: String, _ storage: TaskStorage, prefix: [UInt8]) {
        self.state = state
        self.storage = storage
        self.prefix = prefix
    }

    /// The store's approximate memory budget in bytes.
    @usableFromInline var memory: Int { storage.memoryPerStore }

    /// The part of the store's memory budget that its Bloom filters may use.
    @usableFromInline var filterMemory: Int { memory / 4 }

    /// Whether the storage has no entries for the store.
    @usableFromInline var isEmpty: Bool { firstKey(after: nil) == nil }

    /// Returns the length of a window store's time segments in milliseconds. The first value given
    /// is persisted and never changes.
    @usableFromInline func segmentLength(ifNew length: Int64) -> Int64 {
        storage.constant("s", of: state) { length }
    }

    /// Calls `body` with the timestamp and the value of a key, if it has one.
    @usableFromInline func read(_ key: [UInt8], _ body: (Int64, Span<UInt8>) throws -> Void) {
        want { $0 += key }
        storage.read(wanted) { bytes in
            try wrapping { try body(bytes.integer(at: 0), bytes.extracting(8...)) }
        }
    }

    /// Calls `body` with the key, timestamp and value of each entry whose key starts with the bytes
    /// that `stem` appends, in key order. `body` must not access the store.
    @usableFromInline func read(
        stem: (inout [UInt8]) -> Void, _ body: (Span<UInt8>, Int64, Span<UInt8>) throws -> Void
    ) {
        want(stem)
        storage.read(stem: wanted) { key, bytes in
            try wrapping {
                try body(
                    key.extracting(prefix.count...), bytes.integer(at: 0), bytes.extracting(8...))
            }
        }
    }

    private func want(_ key: (inout [UInt8]) -> Void) {
        wanted.removeAll(keepingCapacity: true)
        wanted += prefix
        key(&wanted)
    }

    /// Runs a deserialization. On an error, marks the storage as failed and returns `nil`.
    @usableFromInline func decoded<Result>(_ body: () throws -> Result) -> Result? {
        var result: Result?
        storage.attempt { try wrapping { result = try body() } }
        return result
    }

    @usableFromInline struct Entry {
        @usableFromInline let key: [UInt8]
        @usableFromInline let timestamp: Int64
        @usableFromInline let value: [UInt8]
    }

    /// Calls `body` with each entry whose key begins with `start`, in key order. `body` may access
    /// the store.
    ///
    /// - Parameter first: the key to start at; defaults to the first.
    @usableFromInline func forEach(
        _ start: [UInt8], from first: [UInt8]? = nil, _ body: (Entry) throws -> Void
    ) rethrows {
        let limit = 1000
        var next = first ?? start
        while true {
            let entries = entries(start, from: next, limit)
            for entry in entries { try body(entry) }
            guard entries.count == limit, let last = entries.last else { return }
            // Appending a zero byte yields the next possible key.
            next = last.key + [0]
        }
    }

    private func entries(_ start: [UInt8], from first: [UInt8], _ limit: Int) -> [Entry] {
        var entries: [Entry] = []
        let start = prefix + start
        storage.scan(from: prefix + first) { key, value in
            guard key.begins(with: start), entries.count < limit else { return false }
            entries.append(
                Entry(
                    key: key.copy(from: prefix.count), timestamp: value.integer(at: 0),
                    value: value.copy(from: 8)))
            return true
        }
        return entries
    }

    /// Returns the first key at or after `last`, or the very first key if `last` is `nil`.
    @usableFromInline func firstKey(after last: [UInt8]?) -> [UInt8]? {
        var first: [UInt8]?
        storage.scan(from: prefix + (last ?? [])) { key, _ in
            if key.begins(with: prefix) { first = key.copy(from: prefix.count) }
            return false
        }
        return first
    }

    @usableFromInline func set(_ key: [UInt8], _ value: [UInt8]?, _ timestamp: Int64) {
        set(value, timestamp) { $0 += key }
    }

    /// Sets or deletes the value of the key that `key` appends. Its last `suffix` bytes, such as a
    /// window's start time, are ignored by lookups in the write buffer.
    @usableFromInline func set(
        _ value: [UInt8]?, _ timestamp: Int64, suffix: Int = 0, key: (inout [UInt8]) -> Void
    ) {
        storage.changes.set(suffix: suffix) { bytes in
            bytes += prefix
            key(&bytes)
        } to: { bytes in
            guard let value else { return false }
            bytes.append(bigEndian: timestamp)
            bytes += value
            return true
        }
    }

    /// Writes changes that need not wait for a commit, once enough have accumulated.
    @usableFromInline func writeIfFull() { storage.writeIfFull() }

    /// Removes all keys that begin with `start`.
    @usableFromInline func removeAll(_ start: [UInt8]) {
        let first = prefix + start
        storage.remove(from: first, to: first.successor)
    }

    private func wrapping(_ body: () throws -> Void) throws {
        do { try body() } catch let error as FormatPending { throw error } catch {
            throw StateStorageError(
                "cannot decode an entry of the state store \(state): \(error); delete the task's "
                    + "directory to restore the store from its changelog")
        }
    }
}

extension [UInt8] {
    /// The smallest key greater than all keys with this prefix.
    fileprivate var successor: [UInt8] {
        var end = self
        while let last = end.popLast() { if last < .max { return end + [last + 1] } }
        return [UInt8](repeating: .max, count: 600)
    }
}

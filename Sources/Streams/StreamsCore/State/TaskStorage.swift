import KafkaWire

/// A task's storage, divided into one keyspace per store. Changes take effect only once the commit
/// succeeds, so a failed commit leaves nothing behind.
@usableFromInline final class TaskStorage {
    private let storage: any StateStorage
    /// Changes that are not visible to reads until a commit or `write`.
    var changes = StateChanges()
    private var writeBuffer = WriteBuffer()
    private var keyspaces: [String: StoreKeyspace] = [:]
    /// The first failure. After it, reads return nothing and `check` throws it.
    private(set) var failure: (any Error)?
    /// The approximate memory budget in bytes for the write buffer and all of the task's stores.
    var memory: Int

    /// Returns a metadata key, which begins with two zeros. With a store's name, `n` holds the
    /// number that prefixes its keys, `s` its segment length and `k` its key encoding version. `p`
    /// with a changelog's name holds the restored position, and `a` with a store's number is the
    /// prefix of its `KeyAliases`.
    private static func ownKey(_ kind: Unicode.Scalar, _ name: String) -> [UInt8] {
        [0, 0, UInt8(ascii: kind)] + Array(name.utf8)
    }

    /// Returns whether a key holds a changelog position.
    static func isPosition(_ key: [UInt8]) -> Bool { key.starts(with: ownKey("p", "")) }

    init(_ storage: any StateStorage, memory: Int) {
        self.storage = storage
        self.memory = memory
    }

    /// Returns a store's key range, allocating a key prefix for it on first use.
    func keyspace(of state: String) -> StoreKeyspace {
        if let known = keyspaces[state] { return known }
        let keyspace = StoreKeyspace(
            state, self, prefix: constant("n", of: state, newNumber).bigEndianBytes)
        keyspaces[state] = keyspace
        return keyspace
    }

    /// Returns the key range that records the other encodings of a store's changelog keys
    /// (`KeyAliases`).
    func aliasKeyspace(of state: String) -> StoreKeyspace {
        let number = constant("n", of: state, newNumber)
        return StoreKeyspace(state, self, prefix: Self.ownKey("a", "") + number.bigEndianBytes)
    }

    /// Empties a state whose keys were stored in another encoding, or an unknown one, because
    /// lookups would miss them. The task then restores it from its changelog.
    func discard(_ state: String, unlessKeyEncodingIs version: Int64) {
        let key = Self.ownKey("k", state)
        var stored: Int64?
        read(key) { stored = $0.integer(at: 0) }
        guard stored != version else { return }
        keyspace(of: state).removeAll([])
        aliasKeyspace(of: state).removeAll([])
        var change = StateChanges()
        change.set(key, version.bigEndianBytes)
        attempt { try storage.write(change) }
    }

    /// Returns a persistent constant of a store, calling `make` to create it on first use.
    func constant<Number: FixedWidthInteger & BitwiseCopyable>(
        _ kind: Unicode.Scalar, of state: String, _ make: () -> Number
    ) -> Number {
        let key = Self.ownKey(kind, state)
        var known: Number?
        read(key) { known = $0.integer(at: 0) }
        if let known { return known }
        let number = make()
        var change = StateChanges()
        change.set(key, number.bigEndianBytes)
        attempt { try storage.write(change) }
        return number
    }

    private func newNumber() -> UInt16 {
        var last: UInt16 = 0
        attempt {
            try storage.scan(from: [0, 0, UInt8(ascii: "n")]) { key, value in
                guard key.count > 2, key[2] == UInt8(ascii: "n") else { return false }
                last = max(last, value.integer(at: 0))
                return true
            }
        }
        return last + 1
    }

    private var writeBufferMemory: Int { memory / 3 }
    var memoryPerStore: Int { (memory - writeBufferMemory) / max(1, keyspaces.count) }
    var writeBufferSize: Int { writeBuffer.size }

    // MARK: Reads

    /// Looks up one key in the write buffer, then on disk. Keys with a window suffix need
    /// `read(stem:)`.
    func read(_ key: [UInt8], _ body: (Span<UInt8>) throws -> Void) {
        attempt {
            guard let index = writeBuffer.last(of: key.span) else {
                return try storage.read(key, body)
            }
            try writeBuffer.changes.withValue(at: index, body)
        }
    }

    /// Calls `body` with each entry whose key is `stem` plus a suffix, in key order.
    func read(stem: [UInt8], _ body: (Span<UInt8>, Span<UInt8>) throws -> Void) {
        attempt {
            if writeBuffer.last(of: stem.span) != nil { try flushWriteBuffer() }
            try storage.scan(from: stem) { key, value in
                guard key.begins(with: stem) else { return false }
                try body(key, value)
                return true
            }
        }
    }

    func scan(from first: [UInt8], _ body: (Span<UInt8>, Span<UInt8>) throws -> Bool) {
        attempt {
            try flushWriteBuffer()
            try storage.scan(from: first, body)
        }
    }

    func attempt(_ body: () throws -> Void) {
        guard failure == nil else { return }
        do { try body() } catch { failure = error }
    }

    /// - Throws: the first failure, if any.
    func check() throws { if let failure { throw failure } }

    // MARK: Writes

    /// Whether the changes have reached their memory limit. Larger batches rewrite fewer pages.
    var isFull: Bool { changes.size > max(1 << 20, memory / 4) }

    /// Makes the pending changes visible to reads: adds them to the write buffer, or writes them to
    /// disk if they do not fit.
    func commit() throws {
        try check()
        if writeBuffer.size + changes.size > writeBufferMemory { try flushWriteBuffer() }
        guard changes.size <= writeBufferMemory else { return try write() }
        writeBuffer.add(changes)
        changes.removeAll()
    }

    /// Writes all changes, whether committed or not.
    func write() throws {
        try check()
        try flushWriteBuffer()
        // Free the write buffer's capacity: the task may have become idle, or its budget may have
        // shrunk.
        writeBuffer = WriteBuffer()
        guard !changes.isEmpty else { return }
        try storage.write(changes)
        changes.removeAll()
    }

    /// Writes the committed changes from the write buffer to disk.
    func flushWriteBuffer() throws {
        guard !writeBuffer.changes.isEmpty else { return }
        try storage.write(writeBuffer.changes)
        writeBuffer.removeAll()
    }

    /// Writes the pending changes to disk if they have reached their memory limit. None of them may
    /// depend on a pending commit.
    func writeIfFull() { if isFull { attempt { try write() } } }

    func remove(from first: [UInt8], to end: [UInt8]) {
        attempt {
            try flushWriteBuffer()
            try storage.remove(from: first, to: end)
        }
    }

    /// Returns the restored position in a changelog, or `nil` if there is none.
    func position(in changelog: String) -> Offset? {
        var position: Offset?
        read(Self.ownKey("p", changelog)) { position = Offset($0.integer(at: 0)) }
        return position
    }

    func set(position: Offset, in changelog: String) {
        changes.set(Self.ownKey("p", changelog), position.rawValue.bigEndianBytes)
    }

    /// Closes the storage. If the write buffer cannot be written, it is recovered from the
    /// changelogs.
    func close() {
        attempt(flushWriteBuffer)
        storage.close()
    }
}

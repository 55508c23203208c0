/// Converts a stored key to the bytes that its format writes now.
@usableFromInline struct KeyEncoding {
    /// Changes when the format starts to serialize the same key differently; 0 if unknown.
    @usableFromInline let version: Int64
    @usableFromInline let reencode: ([UInt8]) throws -> [UInt8]

    @inlinable init(version: Int64, reencode: @escaping ([UInt8]) throws -> [UInt8]) {
        self.version = version
        self.reencode = reencode
    }
}

extension Format {
    /// Re-encodes stored keys as this format writes them now; `nil` if each key has exactly one
    /// encoding.
    @inlinable var keyEncoding: KeyEncoding? {
        guard hasSameBytes == nil else { return nil }
        return KeyEncoding(version: encodingVersion) { try bytes(value($0)) }
    }
}

/// Tracks the aliases in a changelog: other encodings of a key, such as JSON with another field
/// order or Avro with an earlier schema ID.
///
/// A restore applies every record under the key's current encoding, so the last record wins. To
/// compaction, however, each alias is a separate key. A deletion therefore needs a tombstone for
/// each alias too, or the old value would return once the key's own tombstone has expired.
final class KeyAliases {
    private let encoding: KeyEncoding
    /// The persistent store of the keys' other encodings; `nil` if the task's state is in memory.
    private let keyspace: StoreKeyspace?
    /// The other encodings of each key, by its current encoding. With on-disk state, only the
    /// changes that cannot be read from there yet.
    private var aliases: [[UInt8]: [[UInt8]]] = [:]
    /// The timestamps of restored deletions that lack a tombstone for some encoding of their key.
    private var partialDeletions: [[UInt8]: Int64] = [:]

    init(_ encoding: KeyEncoding, keyspace: StoreKeyspace?) {
        self.encoding = encoding
        self.keyspace = keyspace
    }

    /// Tracks a changelog record, and returns the current encoding of its key.
    ///
    /// - Throws: `FormatPending` if the key cannot be read yet.
    func restore(_ stored: [UInt8], isTombstone: Bool, timestamp: Int64) throws -> [UInt8] {
        let key: [UInt8]
        do { key = try encoding.reencode(stored) } catch let error where !(error is FormatPending) {
            // Keep an undecodable key unchanged. The store reports the error when it reads the key.
            return stored
        }
        guard isTombstone else {
            partialDeletions[key] = nil
            guard key != stored else { return key }
            let known = self[key]
            if !known.contains(stored) { self[key] = known + [stored] }
            return key
        }
        let known = self[key]
        let remaining = known.filter { $0 != stored }
        if remaining.count < known.count { self[key] = remaining }
        partialDeletions[key] = key == stored && remaining.isEmpty ? nil : timestamp
        return key
    }

    /// Removes and returns the other encodings (aliases) of a key that the changelog contains. The
    /// caller writes a tombstone for each.
    func takeAliases(of key: [UInt8]) -> [[UInt8]] {
        let known = self[key]
        if !known.isEmpty { self[key] = [] }
        return known
    }

    /// Removes and returns the restored deletions that lack a tombstone for some encoding of their
    /// key, ordered by key.
    func takePartialDeletions() -> [(key: [UInt8], timestamp: Int64)] {
        defer { partialDeletions = [:] }
        return partialDeletions.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            .map { ($0.key, $0.value) }
    }

    /// Drops the in-memory copy of the keys' other encodings if they are also on disk. Call it when
    /// the storage has applied all changes.
    func trim() { if keyspace != nil { aliases = [:] } }

    /// The other encodings (aliases) of `key` that the changelog contains. On disk they form one
    /// value under `key`, each prefixed by its int32 length.
    private subscript(key: [UInt8]) -> [[UInt8]] {
        get {
            if let known = aliases[key] { return known }
            var stored: [[UInt8]] = []
            keyspace?.read(key) { _, bytes in
                var rest = bytes.copy(from: 0)[...]
                while !rest.isEmpty { stored.append(try rest.removeLengthPrefixedField()) }
            }
            return stored
        }
        set {
            aliases[key] = newValue.isEmpty && keyspace == nil ? nil : newValue
            let bytes = newValue.flatMap { Int32(clamping: $0.count).bigEndianBytes + $0 }
            keyspace?.set(key, newValue.isEmpty ? nil : bytes, 0)
        }
    }
}

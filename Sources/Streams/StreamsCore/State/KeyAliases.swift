/// Converts a stored key to the bytes that its format writes now.
@usableFromInline struct KeyEncoding {
    /// See `Format.encodingVersion`.
    @usableFromInline let version: Int64
    @usableFromInline let reencode: ([UInt8]) throws -> [UInt8]

    @inlinable init(version: Int64, reencode: @escaping ([UInt8]) throws -> [UInt8]) {
        self.version = version
        self.reencode = reencode
    }
}

extension Format {
    /// `nil` if each key has exactly one encoding.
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
    /// Holds the aliases if the task has a storage.
    private let keyspace: StoreKeyspace?
    /// Aliases by current key. With a keyspace, only the changes that it cannot return yet.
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
            // An unreadable key is not an alias. The store reports it when it has to read it.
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

    /// Removes and returns the aliases of a key. The caller writes their tombstones.
    func takeAliases(of key: [UInt8]) -> [[UInt8]] {
        let known = self[key]
        if !known.isEmpty { self[key] = [] }
        return known
    }

    /// Removes and returns the restored deletions that need more tombstones, ordered by key.
    func takePartialDeletions() -> [(key: [UInt8], timestamp: Int64)] {
        defer { partialDeletions = [:] }
        return partialDeletions.sorted { $0.key.lexicographicallyPrecedes($1.key) }
            .map { ($0.key, $0.value) }
    }

    /// Frees memory. Call it when the storage has applied all changes.
    func trim() { if keyspace != nil { aliases = [:] } }

    /// In the keyspace, each alias follows its int32 length.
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

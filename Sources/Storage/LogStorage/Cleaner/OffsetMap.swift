import KafkaWire

/// Maps each key in the dirty part of a log to the offset of its last record.
///
/// Uses open addressing with linear probing and 24-byte entries: the key's hash and the offset.
/// Entries are never removed. Memory is allocated once, sized for the dirty part and capped at
/// `log.cleaner.dedupe.buffer.size`. The map is full at the load factor, and the cleaning pass ends
/// at that offset.
struct OffsetMap {
    /// The size of one entry in bytes: a 16-byte key hash and an 8-byte offset.
    static let bytesPerEntry = 24

    /// The offset up to which the cleaner has read the log's dirty section; -1 before the first
    /// record.
    private(set) var latestOffset = Offset(-1)
    /// The number of keys in the map.
    private(set) var count = 0
    /// The maximum number of keys.
    let capacity: Int
    private let secret: KeyHash.Secret
    private let slots: Int
    /// Three words per slot: two for the hash, then offset + 1 (zero marks a free slot).
    private var words: [UInt64]

    /// - Parameters:
    ///   - memoryLimit: in bytes. At least two entries are allocated, so every pass makes progress.
    ///   - loadFactor: the fraction of slots that may be used, above 0 and below 1.
    ///   - keys: the maximum number of keys expected; fewer keys make a smaller map.
    init(memoryLimit: Int, loadFactor: Double, keys: Int, secret: KeyHash.Secret) {
        precondition(loadFactor > 0 && loadFactor < 1, "the load factor must be between 0 and 1")
        let most = max(2, memoryLimit / Self.bytesPerEntry)
        // At least one slot stays free, because probing stops at a free slot.
        let wanted = Double(max(1, keys)) / loadFactor + 2
        slots = wanted < Double(most) ? Int(wanted) : most
        capacity = min(slots - 1, max(1, Int(Double(slots) * loadFactor)))
        self.secret = secret
        words = [UInt64](repeating: 0, count: 3 * slots)
    }

    /// Whether a new key would be rejected.
    var isFull: Bool { count >= capacity }

    /// Sets the key's offset. Returns false, changing nothing, if the key is new and the map is
    /// full.
    mutating func put(_ key: [UInt8], _ offset: Offset) -> Bool {
        precondition(offset >= .zero, "a record's offset must not be negative")
        let hash = KeyHash(key, secret)
        let slot = find(hash)
        if words[slot + 2] == 0 {
            guard !isFull else { return false }
            words[slot] = hash.high
            words[slot + 1] = hash.low
            count += 1
        }
        words[slot + 2] = UInt64(offset.rawValue) + 1
        latestOffset = max(latestOffset, offset)
        return true
    }

    /// Returns the key's last offset, or `nil` if the dirty part has no record with that key.
    func get(_ key: [UInt8]) -> Offset? {
        let slot = find(KeyHash(key, secret))
        let stored = words[slot + 2]
        return stored == 0 ? nil : Offset(Int64(stored - 1))
    }

    /// Records that the dirty part has been read up to and including `offset`.
    mutating func advance(to offset: Offset) { latestOffset = max(latestOffset, offset) }

    /// Returns the index of the first word of the slot that holds `hash`, or of the free slot for
    /// it.
    private func find(_ hash: KeyHash) -> Int {
        var slot = Int(hash.low % UInt64(slots))
        while true {
            let word = 3 * slot
            if words[word + 2] == 0 || (words[word] == hash.high && words[word + 1] == hash.low) {
                return word
            }
            slot = slot + 1 == slots ? 0 : slot + 1
        }
    }
}

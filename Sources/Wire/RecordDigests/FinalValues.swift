import KafkaWire

/// Finds the last committed record of each key, in bounded memory.
///
/// It tracks only the keys whose hashes are in a slice, which it narrows when it is full. Each
/// further slice needs another pass over the records.
struct FinalValues {
    /// A record.
    struct Entry {
        /// The `hash` of a tombstone.
        static let deleted: UInt64 = 0

        let offset: Offset
        let hash: UInt64
    }

    private let maxKeys: Int
    private var slice = UInt64.min...UInt64.max
    private var committed: [UInt64: Entry] = [:]
    /// The records of each producer's open transaction, and their total number.
    private var open: [ProducerID: [UInt64: Entry]] = [:]
    private var openCount = 0

    /// Starts the first pass.
    init(maxKeys: Int) { self.maxKeys = maxKeys }

    /// Whether no pass has finished yet.
    var isFirstPass: Bool { slice.lowerBound == .min }

    /// Returns whether this pass tracks the key with this hash.
    func tracks(_ key: UInt64) -> Bool { slice.contains(key) }

    /// Adds the next record of a tracked key. `transaction` is its producer, if it is in one.
    mutating func add(_ entry: Entry, key: UInt64, transaction: ProducerID?) {
        if let transaction {
            if open[transaction, default: [:]].updateValue(entry, forKey: key) == nil {
                openCount += 1
            }
        } else {
            committed[key] = entry
        }
        while committed.count + openCount > maxKeys, slice.lowerBound < slice.upperBound {
            narrow()
        }
    }

    /// Applies a transaction marker.
    mutating func end(_ producer: ProducerID, isCommit: Bool) {
        guard let entries = open.removeValue(forKey: producer) else { return }
        openCount -= entries.count
        guard isCommit else { return }
        for (key, entry) in entries where committed[key]?.offset ?? Offset(-1) < entry.offset {
            committed[key] = entry
        }
    }

    /// Passes the records that count to `body`, in any order. Returns whether another pass is
    /// needed, which it then starts.
    mutating func finishPass(_ body: (Entry) -> Void) -> Bool {
        for entry in committed.values where entry.hash != Entry.deleted { body(entry) }
        // An open record must differ from the same record once it is committed.
        for entry in open.values.lazy.flatMap(\.values) {
            body(Entry(offset: entry.offset, hash: ~entry.hash))
        }
        committed = [:]
        open = [:]
        openCount = 0
        guard slice.upperBound < .max else { return false }
        let first = slice.upperBound + 1
        slice = first...first.saturatingSum(slice.upperBound - slice.lowerBound)
        return true
    }

    /// Drops the last quarter of the slice.
    private mutating func narrow() {
        let last = slice.upperBound - max(1, (slice.upperBound - slice.lowerBound) / 4)
        slice = slice.lowerBound...last
        // A filtered copy would double the memory.
        for key in Array(committed.keys.lazy.filter { $0 > last }) { committed[key] = nil }
        open = open.mapValues { $0.filter { $0.key <= last } }.filter { !$0.value.isEmpty }
        openCount = open.values.reduce(0) { $0 + $1.count }
    }
}

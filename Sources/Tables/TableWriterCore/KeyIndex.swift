/// A hash table from a key's bytes to the location of its row.
///
/// It stores 102 bits of a keyed hash instead of the key: with ten million keys, the probability of
/// any collision is 10⁻¹⁷, and a producer cannot aim for one. Each shard is an array with linear
/// probing that grows by a quarter on its own, so a key takes 35 to 44 bytes, also during growth.
struct KeyIndex {
    /// A key's hash.
    struct Hash {
        fileprivate let shard: Int
        fileprivate let words: (UInt32, UInt32, UInt32)
    }

    /// The location of a row, and the origin of its record. 32-bit fields avoid padding.
    struct Row: Equatable {
        /// The number of the row's file, from 1; 0 marks an empty slot.
        var file: UInt32 = 0
        var position: UInt32 = 0
        private var high: UInt32 = 0, low: UInt32 = 0

        /// - Parameter timestamp: in milliseconds, or -1. 48 bits of it and 16 bits of the
        ///   partition are kept.
        init(partition: Int32 = 0, timestamp: Int64 = -1) {
            let time = UInt64(min(max(timestamp, -1), 1 << 47) + 1)
            high = UInt32(time >> 16)
            low = UInt32(time & 0xFFFF) << 16 | UInt32(truncatingIfNeeded: partition) & 0xFFFF
        }

        /// The timestamp of the row's record.
        var timestamp: Int64 { (Int64(high) << 16 | Int64(low >> 16)) - 1 }

        /// Returns whether both rows' records are from one partition.
        func hasPartition(of other: Row) -> Bool { low & 0xFFFF == other.low & 0xFFFF }

        /// Returns whether this row's record replaces `old`, whose record was read earlier. Offsets
        /// order the records of one partition; between partitions there are only timestamps.
        func replaces(_ old: Row) -> Bool {
            hasPartition(of: old) || (high, low >> 16) >= (old.high, old.low >> 16)
        }
    }

    private struct Slot {
        var words: (UInt32, UInt32, UInt32) = (0, 0, 0)
        var row = Row()
    }

    private struct Shard {
        var slots: [Slot] = []
        var count = 0

        func home(_ word: UInt32) -> Int { Int((UInt64(word) &* UInt64(slots.count)) >> 32) }

        func next(_ index: Int) -> Int { index + 1 == slots.count ? 0 : index + 1 }

        /// Returns the slot with this hash, or else the empty slot where it belongs.
        func find(_ words: (UInt32, UInt32, UInt32)) -> Int {
            var index = home(words.0)
            while slots[index].row.file != 0, slots[index].words != words { index = next(index) }
            return index
        }

        /// Moves later slots of the same run into the hole, so that no search ends too early.
        mutating func remove(at index: Int) {
            var hole = index
            var index = next(index)
            while slots[index].row.file != 0 {
                let home = home(slots[index].words.0)
                let staysBehindHole =
                    hole < index ? hole < home && home <= index : hole < home || home <= index
                if !staysBehindHole {
                    slots[hole] = slots[index]
                    hole = index
                }
                index = next(index)
            }
            slots[hole] = Slot()
            count -= 1
        }
    }

    private var shards = [Shard](repeating: Shard(), count: 64)
    private var hasher = Hasher()
    private let memory: MemoryReservation

    /// The number of keys.
    var count: Int { shards.reduce(0) { $0 + $1.count } }

    /// Creates an empty index, whose hash also depends on `seed`.
    init(seed: UInt64, memory: any TableMemory) {
        hasher.combine(seed)
        self.memory = MemoryReservation(.index, in: memory)
    }

    /// Returns the hash of `key[range]`.
    func hash(_ key: [UInt8], _ range: Range<Int>) -> Hash {
        var first = hasher
        // Safe: the pointer does not outlive the closure.
        unsafe key[range].withUnsafeBytes { unsafe first.combine(bytes: $0) }
        var second = first
        first.combine(0 as UInt8)
        second.combine(1 as UInt8)
        let a = first.finalize()
        let b = second.finalize()
        return Hash(
            shard: (b >> 32) & 63,
            words: (
                UInt32(truncatingIfNeeded: a), UInt32(truncatingIfNeeded: a >> 32),
                UInt32(truncatingIfNeeded: b)
            ))
    }

    /// Returns the key's row.
    func row(_ hash: Hash) -> Row? {
        guard shards[hash.shard].count > 0 else { return nil }
        let row = shards[hash.shard].slots[shards[hash.shard].find(hash.words)].row
        return row.file == 0 ? nil : row
    }

    /// Ensures that `set` can add the key.
    ///
    /// - Throws: `WriterFailure` if the memory for indexes is used up. The index is unchanged.
    mutating func reserve(_ hash: Hash) throws(WriterFailure) {
        let size = shards[hash.shard].slots.count
        guard (shards[hash.shard].count + 1) * 5 > size * 4 else { return }
        let added = max(size / 4, 8)
        try memory.grow(
            by: added * MemoryLayout<Slot>.stride, for: "The table's index of \(count) keys")
        var grown = Shard(
            slots: Array(repeating: Slot(), count: size + added), count: shards[hash.shard].count)
        for slot in shards[hash.shard].slots where slot.row.file != 0 {
            let index = grown.find(slot.words)
            grown.slots[index] = slot
        }
        shards[hash.shard] = grown
    }

    /// Sets the row of a key that is present or reserved.
    mutating func set(_ row: Row, for hash: Hash) {
        let index = shards[hash.shard].find(hash.words)
        if shards[hash.shard].slots[index].row.file == 0 { shards[hash.shard].count += 1 }
        shards[hash.shard].slots[index] = Slot(words: hash.words, row: row)
    }

    /// Removes a key that is present.
    mutating func remove(_ hash: Hash) {
        let index = shards[hash.shard].find(hash.words)
        shards[hash.shard].remove(at: index)
    }

    /// Returns the number of rows that satisfy a condition.
    func count(where isCounted: (Row) -> Bool) -> Int {
        shards.reduce(0) { $0 + $1.slots.count { $0.row.file != 0 && isCounted($0.row) } }
    }

    /// Removes the rows that satisfy a condition, which is called until it is true for a row.
    mutating func removeRows(where isRemoved: (Row) -> Bool) {
        for shard in shards.indices {
            for index in shards[shard].slots.indices {
                // A removal can move another row into the slot.
                while case let row = shards[shard].slots[index].row, row.file != 0, isRemoved(row) {
                    shards[shard].remove(at: index)
                }
            }
        }
    }

    /// Calls `body` with each row, in no particular order.
    mutating func updateRows(_ body: (inout Row) -> Void) {
        for shard in shards.indices {
            var slots: [Slot] = []
            swap(&slots, &shards[shard].slots)
            for index in slots.indices where slots[index].row.file != 0 { body(&slots[index].row) }
            shards[shard].slots = slots
        }
    }
}

/// A column's distinct values. Dictionary-encoded pages store their indices instead.
struct ValueDictionary {
    /// All entries, PLAIN-encoded.
    private(set) var plain: [UInt8] = []
    /// The hash of each entry, and its end in `plain`.
    private var entries: [(hash: UInt64, end: Int)] = []
    /// A hash table with linear probing, of entry indices plus one.
    private var slots: [UInt32] = []

    /// The size of `plain` in bytes beyond which no entries are added.
    static let limit = 1 << 20
    /// Bounds the work for values that were chosen to collide.
    private static let probeLimit = 128
    /// The number of first values that are examined for repeats.
    private static let sampleCount = 2048

    var count: Int { entries.count }
    /// The memory in use, in bytes.
    var size: Int { plain.count + entries.count * 16 + slots.count * 4 }

    /// Returns the index of each PLAIN-encoded value, and adds those that are new. Returns nil if
    /// `plain` would exceed `limit` bytes, too many values collide, or the first values hardly
    /// repeat.
    ///
    /// - Parameter width: the size of each value; 0 for values with a length prefix.
    mutating func indexes(of page: PageBuffer, width: Int, limit: Int) -> [UInt32]? {
        let values = page.bytes
        let isFirst = entries.isEmpty
        var indexes = [UInt32](repeating: 0, count: page.count / (width > 0 ? width : 4))
        var output = indexes.mutableSpan
        var count = 0
        var start = 0
        if slots.isEmpty { grow() }
        while start < page.count {
            let end = start + (width > 0 ? width : 4 + Int(values.load(UInt32.self, at: start)))
            guard let index = index(of: start..<end, in: values, limit: limit) else { return nil }
            output[count] = index
            count += 1
            start = end
            if count == Self.sampleCount, isFirst, entries.count > count - count / 64 { return nil }
        }
        indexes.removeLast(indexes.count - count)
        return indexes
    }

    @inline(__always)
    private mutating func index(of range: Range<Int>, in values: [UInt8], limit: Int) -> UInt32? {
        var state: UInt64 = 0
        var offset: Int = range.lowerBound
        while range.upperBound &- offset > 8 {
            state ^= values.load(UInt64.self, at: offset)
            state = (state ^ state >> 32) &* 0x9e37_79b9_7f4a_7c15
            offset &+= 8
        }
        state ^= values.word(offset, range.upperBound)
        state = (state ^ state >> 32) &* 0x9e37_79b9_7f4a_7c15
        state = (state ^ state >> 32) &* 0x9e37_79b9_7f4a_7c15
        let hash = state ^ state >> 32
        for probe in 0..<Self.probeLimit {
            let slot = (Int(truncatingIfNeeded: hash) &+ probe) & (slots.count - 1)
            let index = Int(slots[slot]) - 1
            if index < 0 {
                guard plain.count + range.count <= limit else { return nil }
                plain.append(range, of: values)
                entries.append((hash, plain.count))
                slots[slot] = UInt32(entries.count)
                if entries.count * 2 >= slots.count { grow() }
                return UInt32(entries.count - 1)
            }
            guard entries[index].hash == hash else { continue }
            // The hash is a bijection on one word, which includes a length prefix if there is one.
            let known = (index == 0 ? 0 : entries[index - 1].end)..<entries[index].end
            if range.count <= 8, known.count == range.count { return UInt32(index) }
            if plain.compare(known, values, range) == 0 { return UInt32(index) }
        }
        return nil
    }

    private mutating func grow() {
        slots = Array(repeating: 0, count: max(16, slots.count * 2))
        for index in entries.indices {
            var slot = Int(truncatingIfNeeded: entries[index].hash) & (slots.count - 1)
            while slots[slot] != 0 { slot = (slot + 1) & (slots.count - 1) }
            slots[slot] = UInt32(index + 1)
        }
    }
}

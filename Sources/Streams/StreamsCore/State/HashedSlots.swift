/// A hash index into elements that are stored elsewhere.
@usableFromInline struct HashedSlots {
    /// Each slot holds a hash in its upper half and an index plus one in its lower half; zero means
    /// free. The count is a power of two, and at most half of the slots are used.
    @usableFromInline var slots: [UInt64]
    @usableFromInline var count = 0

    /// Creates an index with room for a third more than `expected` elements.
    @inlinable init(for expected: Int = 0) {
        var size = 8
        while 3 * size < 8 * expected { size *= 2 }
        slots = [UInt64](repeating: 0, count: size)
    }

    /// The memory use in bytes.
    var size: Int { 8 * slots.count }

    @inlinable @inline(__always) func prefetch(_ hash: UInt32) {
        slots.prefetch(element: Int(hash) & (slots.count - 1))
    }

    /// Returns an element's slot, or the free slot that it would occupy.
    @inlinable @inline(__always) func place(
        of hash: UInt32, where isWanted: (_ index: Int) -> Bool
    ) -> Int {
        var place = Int(hash) & (slots.count - 1)
        while let index = index(at: place), slots[place] >> 32 != hash || !isWanted(index) {
            place = (place + 1) & (slots.count - 1)
        }
        return place
    }

    @inlinable @inline(__always) func index(at place: Int) -> Int? {
        slots[place] == 0 ? nil : Int(slots[place] & 0xFFFF_FFFF) - 1
    }

    /// Stores an element's index and hash in a slot found by `place`. The table may grow, which
    /// invalidates all slot positions found earlier.
    @inlinable mutating func set(_ index: Int, _ hash: UInt32, at place: Int) {
        if slots[place] == 0 { count += 1 }
        slots[place] = UInt64(hash) << 32 | UInt64(index + 1)
        if 2 * count > slots.count { grow() }
    }

    /// Adds an element that is not in the index yet.
    @inlinable mutating func add(_ index: Int, _ hash: UInt32) {
        set(index, hash, at: place(of: hash) { _ in false })
    }

    /// Removes all elements but keeps the capacity.
    mutating func removeAll() {
        for place in slots.indices { slots[place] = 0 }
        count = 0
    }

    @usableFromInline mutating func grow() {
        let old = slots
        slots = [UInt64](repeating: 0, count: 2 * old.count)
        for slot in old where slot != 0 {
            slots[place(of: UInt32(slot >> 32)) { _ in false }] = slot
        }
    }
}

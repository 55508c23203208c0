/// Finds by their hashes the indices of elements that somebody else keeps.
@usableFromInline struct HashedSlots {
    /// A hash in the upper half and an index plus one in the lower; zero where free. A power of
    /// two, at most half of them in use.
    @usableFromInline var slots: [UInt64]
    @usableFromInline var count = 0

    /// With room for a third more than so many.
    @inlinable init(for expected: Int = 0) {
        var size = 8
        while 3 * size < 8 * expected { size *= 2 }
        slots = [UInt64](repeating: 0, count: size)
    }

    /// Bytes of memory.
    var size: Int { 8 * slots.count }

    @inlinable @inline(__always) func prefetch(_ hash: UInt32) {
        slots.prefetch(element: Int(hash) & (slots.count - 1))
    }

    /// The slot that an element has, or would get.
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

    /// Fills the slot that `place` gave; all places are others after that.
    @inlinable mutating func set(_ index: Int, _ hash: UInt32, at place: Int) {
        if slots[place] == 0 { count += 1 }
        slots[place] = UInt64(hash) << 32 | UInt64(index + 1)
        if 2 * count > slots.count { grow() }
    }

    /// For an element that has no slot.
    @inlinable mutating func add(_ index: Int, _ hash: UInt32) {
        set(index, hash, at: place(of: hash) { _ in false })
    }

    /// Keeps its memory.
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

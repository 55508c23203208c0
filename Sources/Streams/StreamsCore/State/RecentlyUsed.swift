/// What a state has in memory of one key.
@usableFromInline protocol KeyedObject: AnyObject {
    associatedtype Key: Hashable
    var key: Key { get }
}

/// Objects by key. Those that nobody has used for long can be let go where memory is short.
///
/// Objects are visited and freed in the order in which they came, which is about that of their
/// addresses. In a `Dictionary`'s order each is a cache miss, and so is the next one in its place.
@usableFromInline struct RecentlyUsed<Object: KeyedObject> {
    @usableFromInline struct Member {
        @usableFromInline let object: Object
        @usableFromInline let hash: UInt32
        /// Whether it was asked for since it came, and since the last trim.
        @usableFromInline var isUsed = false

        @inlinable init(_ object: Object, hash: UInt32) {
            self.object = object
            self.hash = hash
        }
    }

    @usableFromInline var members: [Member] = []
    /// A hash in the upper half and a member's index plus one in the lower; zero where free. A
    /// power of two, at most half of them in use.
    @usableFromInline var slots = [UInt64](repeating: 0, count: 8)
    /// Whether the state has nothing else, so that what is not here need not be looked for.
    @usableFromInline var isWhole = true
    /// Bytes of keys and values that were read or written, and how many there were.
    @usableFromInline var bytes = 0
    @usableFromInline var entries = 0

    @inlinable init(isWhole: Bool = true) { self.isWhole = isWhole }

    @inlinable var count: Int { members.count }
    @inlinable var all: [Object] { members.map(\.object) }

    // MARK: By key

    @inlinable static func hash(_ key: Object.Key) -> UInt32 {
        UInt32(truncatingIfNeeded: key.hashValue)
    }

    @inlinable func index(of key: Object.Key, _ hash: UInt32) -> Int? {
        let mask = slots.count - 1
        var place = Int(hash) & mask
        while case let slot = slots[place], slot != 0 {
            let index = Int(slot & 0xFFFF_FFFF) - 1
            if slot >> 32 == hash, members[index].object.key == key { return index }
            place = (place + 1) & mask
        }
        return nil
    }

    @inlinable func contains(_ key: Object.Key) -> Bool { index(of: key, Self.hash(key)) != nil }

    /// The object of a key, which counts as used.
    @inlinable mutating func use(_ key: Object.Key, _ hash: UInt32) -> Object? {
        guard let index = index(of: key, hash) else { return nil }
        members[index].isUsed = true
        return members[index].object
    }

    /// Takes the object of a key that has none.
    @inlinable mutating func add(_ object: Object, _ hash: UInt32) -> Object {
        members.append(Member(object, hash: hash))
        if 2 * count > slots.count { fillSlots() } else { fillSlot(of: count - 1) }
        return object
    }

    @inlinable mutating func fillSlot(of index: Int) {
        let (hash, mask) = (members[index].hash, slots.count - 1)
        var place = Int(hash) & mask
        while slots[place] != 0 { place = (place + 1) & mask }
        slots[place] = UInt64(hash) << 32 | UInt64(index + 1)
    }

    @inlinable mutating func fillSlots() {
        // Three eighths at most: there is room for more before the next time.
        var size = 8
        while 3 * size < 8 * count { size *= 2 }
        slots = [UInt64](repeating: 0, count: size)
        for index in members.indices { fillSlot(of: index) }
    }

    // MARK: Letting go

    /// Looks at all objects: there is no way to remove a single one.
    @inlinable mutating func removeAll(where isGone: (Object) -> Bool) {
        removeMembers(looksAtObjects: true) { isGone($0.object) }
    }

    /// `Array.removeAll` would retain each object, which waits for its memory.
    @inlinable @inline(__always) mutating func removeMembers(
        looksAtObjects: Bool, where isGone: (Member) -> Bool
    ) {
        var kept = 0
        for index in members.indices {
            if looksAtObjects { members.prefetch(at: index + stepsAhead) { $0.object } }
            if isGone(members[index]) { continue }
            members.swapAt(kept, index)
            kept += 1
        }
        guard kept < count else { return }
        members.shorten(to: kept) { $0.object }
        fillSlots()
    }

    /// Notes the size of an entry, for the average.
    @inlinable mutating func note(_ key: Int, _ value: Int) {
        bytes += key + value
        entries += 1
    }

    /// Bytes that an object takes, about.
    @inlinable var sizeOfEach: Int { objectOverhead + 2 * bytes / max(1, entries) }

    /// Bytes that all of them take, about.
    @inlinable var memory: Int { count * sizeOfEach }

    /// Where the objects take more than `limit` bytes, goes down to half of that: the unused go
    /// before the used, the older before the younger.
    @inlinable mutating func trim(to limit: Int) {
        guard memory > limit else { return }
        let surplus = count - max(0, limit) / 2 / sizeOfEach
        var unused = min(surplus, members.count { !$0.isUsed })
        var used = surplus - unused
        removeMembers(looksAtObjects: false) { member in
            if member.isUsed { used -= 1 } else { unused -= 1 }
            return (member.isUsed ? used : unused) >= 0
        }
        for index in members.indices { members[index].isUsed = false }
        isWhole = false
    }
}

/// Bytes that it takes to have a key in memory, besides those of key and value.
@inlinable var objectOverhead: Int { 240 }

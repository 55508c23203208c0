/// What a state has in memory of one key.
@usableFromInline protocol KeyedObject: AnyObject {
    associatedtype Key: Hashable
    var key: Key { get }
    /// Without values.
    init(_ key: Key)
    /// Makes it what `init` would give.
    func renew(as key: Key)
    func prefetchValues()
}

/// Objects by key. Those that nobody has used for long can be let go where memory is short.
///
/// Objects are visited and freed in the order in which they came, which is about that of their
/// addresses. In a `Dictionary`'s order each is a cache miss, and so is the next one in its place.
/// Those that were let go serve new keys: to free and to allocate in bulk costs more.
@usableFromInline struct RecentlyUsed<Object: KeyedObject> {
    @usableFromInline struct Member {
        @usableFromInline var object: Object
        @usableFromInline var hash: UInt32
        /// Whether it was asked for since it came, and since the last trim.
        @usableFromInline var isUsed = false

        @inlinable init(_ object: Object, hash: UInt32) {
            self.object = object
            self.hash = hash
        }
    }

    /// Those from `count` on are spares.
    @usableFromInline var members: [Member] = []
    @usableFromInline var count = 0
    @usableFromInline var slots = HashedSlots()
    /// Whether the state has nothing else, so that what is not here need not be looked for.
    @usableFromInline var isWhole = true
    /// Whether the last key that was looked for was new here, as the next one may be.
    @usableFromInline var hasMissed = false
    /// Bytes of keys and values that were read or written, and how many there were.
    @usableFromInline var bytes = 0
    @usableFromInline var entries = 0
    @usableFromInline let isSame: KeyEquality<Object.Key>

    @inlinable init(_ isSame: @escaping KeyEquality<Object.Key>, isWhole: Bool = true) {
        self.isSame = isSame
        self.isWhole = isWhole
    }

    @inlinable var all: [Object] { members[..<count].map(\.object) }

    // MARK: By key

    @inlinable static func hash(_ key: Object.Key) -> UInt32 {
        UInt32(truncatingIfNeeded: key.hashValue)
    }

    @inlinable func index(of key: Object.Key, _ hash: UInt32) -> Int? {
        slots.index(at: slots.place(of: hash) { isSame(members[$0].object.key, key) })
    }

    @inlinable func contains(_ key: Object.Key) -> Bool { index(of: key, Self.hash(key)) != nil }

    /// The object of a key, which counts as used.
    @inlinable mutating func use(_ key: Object.Key, _ hash: UInt32) -> Object? {
        guard let index = index(of: key, hash) else { return nil }
        members[index].isUsed = true
        return members[index].object
    }

    /// The same, and calls `lookElsewhere` where there is none. While keys are new it does so
    /// before it knows: the two cache misses are one wait then.
    @inlinable @inline(__always) mutating func use(
        _ key: Object.Key, _ hash: UInt32, or lookElsewhere: () -> Void
    ) -> Object? {
        let isEarly = hasMissed
        if isEarly {
            slots.prefetch(hash)
            lookElsewhere()
        }
        let object = use(key, hash)
        hasMissed = object == nil
        if hasMissed, !isEarly { lookElsewhere() }
        return object
    }

    /// An object without values for a key that has none.
    @inlinable mutating func add(_ key: Object.Key, _ hash: UInt32) -> Object {
        members.prefetch(after: count) { $0.object }
        if count == members.count {
            members.append(Member(Object(key), hash: hash))
        } else if isKnownUniquelyReferenced(&members[count].object) {
            members[count].object.renew(as: key)
            (members[count].hash, members[count].isUsed) = (hash, false)
        } else {
            // A step, or a list of changes, still has the spare.
            members[count] = Member(Object(key), hash: hash)
        }
        slots.add(count, hash)
        count += 1
        return members[count - 1].object
    }

    // MARK: Letting go

    /// Looks at all objects: there is no way to remove a single one.
    @inlinable mutating func removeAll(where isGone: (Object) -> Bool) {
        removeMembers { members, index in
            members.prefetch(at: index + stepsAhead) { $0.object }
            return isGone(members[index].object)
        }
    }

    /// Touches no object by itself, which would wait for its memory.
    @inlinable @inline(__always) mutating func removeMembers(
        where isGone: (borrowing [Member], _ index: Int) -> Bool
    ) {
        var kept = 0
        for index in 0..<count where !isGone(members, index) {
            // The array's own `swapAt` would retain both.
            var span = members.mutableSpan
            span.swapAt(kept, index)
            kept += 1
        }
        guard kept < count else { return }
        count = kept
        slots = HashedSlots(for: count)
        for index in 0..<count { slots.add(index, members[index].hash) }
    }

    /// Frees spares until there are no more objects than so many, or no spares.
    @inlinable mutating func freeSpares(beyond total: Int = 0) {
        members.shorten(to: max(count, total)) { $0.object }
    }

    /// Notes the size of an entry, for the average.
    @inlinable mutating func note(_ key: Int, _ value: Int) {
        bytes += key + value
        entries += 1
    }

    /// Bytes that an object takes, about.
    @inlinable var sizeOfEach: Int { objectOverhead + 2 * bytes / max(1, entries) }

    /// Bytes that all of them take, about. Spares fill what a trim has left of its limit.
    @inlinable var memory: Int { count * sizeOfEach }

    /// Where the objects take more than `limit` bytes, goes down to half of that: the unused go
    /// before the used, the older before the younger.
    @inlinable mutating func trim(to limit: Int) {
        defer { freeSpares(beyond: limit / sizeOfEach) }
        guard memory > limit else { return }
        let surplus = count - max(0, limit) / 2 / sizeOfEach
        var unused = min(surplus, (0..<count).count { !members[$0].isUsed })
        var used = surplus - unused
        removeMembers { members, index in
            let isUsed = members[index].isUsed
            if isUsed { used -= 1 } else { unused -= 1 }
            return (isUsed ? used : unused) >= 0
        }
        for index in 0..<count { members[index].isUsed = false }
        isWhole = false
    }
}

/// Bytes that it takes to have a key in memory, besides those of key and value.
@inlinable var objectOverhead: Int { 240 }

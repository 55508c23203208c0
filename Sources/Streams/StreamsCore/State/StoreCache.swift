/// A store's in-memory entry for one key.
@usableFromInline protocol CacheEntry: AnyObject {
    associatedtype Key: Hashable
    var key: Key { get }
    /// Creates an entry without values.
    init(_ key: Key)
    /// Resets the entry to the state that `init` produces.
    func renew(as key: Key)
    func prefetchValues()
}

/// A cache of objects by key, which evicts unused objects when memory is short.
///
/// Objects are visited and freed in insertion order, which approximates address order. In a
/// `Dictionary`'s order, each would be a cache miss, as would the next object allocated in its
/// place. Evicted objects are reused for new keys, because freeing and allocating in bulk costs
/// more.
@usableFromInline struct StoreCache<Object: CacheEntry> {
    @usableFromInline struct Member {
        @usableFromInline var object: Object
        @usableFromInline var hash: UInt32
        /// Whether the object was looked up since its insertion and since the last trim.
        @usableFromInline var isUsed = false

        @inlinable init(_ object: Object, hash: UInt32) {
            self.object = object
            self.hash = hash
        }
    }

    /// The cached objects, followed from `count` onward by evicted ones that are kept for reuse.
    @usableFromInline var members: [Member] = []
    @usableFromInline var count = 0
    @usableFromInline var slots = HashedSlots()
    /// Whether the cache holds the whole store, so that a miss needs no further lookup.
    @usableFromInline var holdsWholeStore = true
    /// Whether the last lookup missed, which suggests that the next one will too.
    @usableFromInline var hasMissed = false
    /// The total bytes and number of the entries that were read or written.
    @usableFromInline var bytes = 0
    @usableFromInline var entries = 0
    @usableFromInline let isSame: KeyEquality<Object.Key>

    @inlinable init(_ isSame: @escaping KeyEquality<Object.Key>, holdsWholeStore: Bool = true) {
        self.isSame = isSame
        self.holdsWholeStore = holdsWholeStore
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

    /// Returns the object of a key and marks it as used.
    @inlinable mutating func use(_ key: Object.Key, _ hash: UInt32) -> Object? {
        guard let index = index(of: key, hash) else { return nil }
        members[index].isUsed = true
        return members[index].object
    }

    /// Returns the cached object of a key, and calls `lookElsewhere` on a miss. If the previous
    /// lookup missed, calls it speculatively first, so that the two CPU cache misses overlap.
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

    /// Adds and returns an empty object for a key that has none.
    @inlinable mutating func add(_ key: Object.Key, _ hash: UInt32) -> Object {
        members.prefetch(after: count) { $0.object }
        if count == members.count {
            members.append(Member(Object(key), hash: hash))
        } else if isKnownUniquelyReferenced(&members[count].object) {
            members[count].object.renew(as: key)
            members[count].hash = hash
            members[count].isUsed = false
        } else {
            // Allocate a new object: the evicted one is still referenced, so it cannot be reused.
            members[count] = Member(Object(key), hash: hash)
        }
        slots.add(count, hash)
        count += 1
        return members[count - 1].object
    }

    // MARK: Memory release

    /// Removes matching objects by scanning all of them. Removing a single object is not supported.
    @inlinable mutating func removeAll(where isGone: (Object) -> Bool) {
        removeMembers { members, index in
            members.prefetch(at: index + stepsAhead) { $0.object }
            return isGone(members[index].object)
        }
    }

    /// Removes matching cache entries without dereferencing their objects, which would stall on
    /// memory.
    @inlinable @inline(__always) mutating func removeMembers(
        where isGone: (borrowing [Member], _ index: Int) -> Bool
    ) {
        var kept = 0
        for index in 0..<count where !isGone(members, index) {
            // Swap through a span: `Array.swapAt` would retain both objects.
            var span = members.mutableSpan
            span.swapAt(kept, index)
            kept += 1
        }
        guard kept < count else { return }
        count = kept
        slots = HashedSlots(for: count)
        for index in 0..<count { slots.add(index, members[index].hash) }
    }

    /// Frees the evicted objects that are kept for reuse, until at most `total` objects remain or
    /// none is left to free.
    @inlinable mutating func freeSpares(beyond total: Int = 0) {
        members.shorten(to: max(count, total)) { $0.object }
    }

    /// Adds an entry's key and value sizes to the average from which memory use is estimated.
    @inlinable mutating func track(_ key: Int, _ value: Int) {
        bytes += key + value
        entries += 1
    }

    /// The approximate size of an object in bytes.
    @inlinable var sizeOfEach: Int { objectOverhead + 2 * bytes / max(1, entries) }

    /// The approximate size of the cached objects in bytes, excluding the evicted ones that are
    /// kept for reuse.
    @inlinable var memory: Int { count * sizeOfEach }

    /// If the objects exceed `limit` bytes, evicts down to half of it: unused objects first, then
    /// oldest first.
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
        holdsWholeStore = false
    }
}

/// The memory overhead in bytes of a cached key, excluding the key and value.
@inlinable var objectOverhead: Int { 240 }

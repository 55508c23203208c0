/// A dictionary whose copies are cheap to change, and whose lookups take constant time.
///
/// Writing to a `Dictionary` that a published view shares clones all its entries. Once this one has
/// outgrown `maxUnshardedCount`, it keeps them in `shardCount` dictionaries, and a write clones
/// only one. It iterates in no defined order; `SortedMap` has an order, but slower lookups.
public struct ShardedDictionary<Key: Hashable, Value>: Sequence, ExpressibleByDictionaryLiteral {
    /// The maximum number of entries in a single dictionary, whose lookups hash a key only once.
    @inlinable static var maxUnshardedCount: Int { 512 }
    /// A power of two.
    @inlinable static var shardCount: Int { 256 }

    /// The entries while `shards` is empty.
    @usableFromInline var unsharded: [Key: Value] = [:]
    @usableFromInline var shards: [[Key: Value]] = []

    /// Creates a dictionary with the given entries. The last value of a repeated key wins.
    @inlinable public init(dictionaryLiteral elements: (Key, Value)...) {
        for (key, value) in elements { self[key] = value }
    }

    /// The number of entries.
    @inlinable public var count: Int { shards.reduce(unsharded.count) { $0 + $1.count } }
    @inlinable public var isEmpty: Bool { unsharded.isEmpty && shards.allSatisfy(\.isEmpty) }

    /// The keys, in no defined order.
    @inlinable public var keys: some Sequence<Key> { lazy.map { $0.key } }
    /// The values, in no defined order.
    @inlinable public var values: some Sequence<Value> { lazy.map { $0.value } }

    /// The value for `key`. Assigning `nil` removes the entry. Mutates in place, without a copy.
    @inlinable public subscript(key: Key) -> Value? {
        get { shards.isEmpty ? unsharded[key] : shards[Self.shard(of: key)][key] }
        _modify {
            if unsharded.count >= Self.maxUnshardedCount { split() }
            if shards.isEmpty {
                yield &unsharded[key]
            } else {
                yield &shards[Self.shard(of: key)][key]
            }
        }
    }

    /// Removes and returns the value for `key`. Clones nothing if there is none.
    @inlinable public mutating func removeValue(forKey key: Key) -> Value? {
        guard let value = self[key] else { return nil }
        self[key] = nil
        return value
    }

    @inlinable public func makeIterator() -> FlattenSequence<[[Key: Value]]>.Iterator {
        (shards.isEmpty ? [unsharded] : shards).joined().makeIterator()
    }

    @inlinable static func shard(of key: Key) -> Int { key.hashValue & (shardCount - 1) }

    @inlinable mutating func split() {
        shards = Array(repeating: [:], count: Self.shardCount)
        for (key, value) in unsharded { shards[Self.shard(of: key)][key] = value }
        unsharded = [:]
    }
}

extension ShardedDictionary: Sendable where Key: Sendable, Value: Sendable {}

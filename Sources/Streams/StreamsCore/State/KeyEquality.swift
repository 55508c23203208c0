/// Returns whether two keys are the same key of a state store.
@usableFromInline typealias KeyEquality<Key> = (Key, Key) -> Bool

extension Format where Value: Equatable {
    /// Compares keys by their serialized bytes, as partitioning and compaction do. `==` is not
    /// enough: it treats canonically equivalent Unicode as equal, and 0.0 as equal to -0.0.
    ///
    /// Keys that it reports as the same have the same `hashValue`.
    @inlinable var keyEquality: KeyEquality<Value> {
        if let hasSameBytes { return hasSameBytes }
        return { left, right in
            guard left == right else { return false }
            if haveSameMemory(left, right) { return true }
            // Ignore serialization errors here: such a key fails later, when it is written to the
            // changelog.
            if let one = try? bytes(left), let other = try? bytes(right), one == other {
                return true
            }
            // Compare the stored properties too: a custom format may serialize the same key
            // differently each time.
            return contents(of: left) == contents(of: right)
        }
    }
}

/// Returns whether two values are bitwise copies of each other, which avoids serializing most
/// small keys. `false` proves nothing.
@inlinable func haveSameMemory<Value>(_ left: Value, _ right: Value) -> Bool {
    // Safe: the buffers are only read, and do not outlive the closures.
    unsafe withUnsafeBytes(of: left) { one in
        unsafe withUnsafeBytes(of: right) { other in unsafe one.elementsEqual(other) }
    }
}

/// Returns the stored properties of a value as bytes, independent of the iteration order of its
/// sets and dictionaries. It uses reflection, so it is slow.
///
/// - Parameter depth: levels to descend, which ends the walk in a reference cycle.
@usableFromInline func contents(of value: Any, depth: Int = 16) -> [UInt8] {
    let mirror = Mirror(reflecting: value)
    guard !mirror.children.isEmpty else { return Array("\(value)".utf8) }
    guard depth > 0 else { return [] }
    var parts = mirror.children.map { contents(of: $0.value, depth: depth - 1) }
    if mirror.displayStyle == .set || mirror.displayStyle == .dictionary {
        parts.sort { $0.lexicographicallyPrecedes($1) }
    }
    return parts.flatMap { Int32(clamping: $0.count).bigEndianBytes + $0 }
}

/// Wraps a key for a `Dictionary` or `Set`, so that it is compared by its serialized bytes, as in
/// state stores.
@usableFromInline struct StateKey<Key: Hashable>: Hashable {
    @usableFromInline let key: Key
    @usableFromInline let isSame: KeyEquality<Key>

    @inlinable init(_ key: Key, _ isSame: @escaping KeyEquality<Key>) {
        self.key = key
        self.isSame = isSame
    }

    @inlinable static func == (left: StateKey, right: StateKey) -> Bool {
        left.isSame(left.key, right.key)
    }

    @inlinable func hash(into hasher: inout Hasher) { hasher.combine(key) }
}

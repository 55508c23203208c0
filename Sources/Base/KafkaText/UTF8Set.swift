/// A set of strings that are equal only if their UTF-8 bytes are. See ``UTF8Key``.
///
/// Like `Set`, it iterates in no defined order; `sortedByBytes()` returns a stable one.
public struct UTF8Set: Collection, Hashable, Sendable, ExpressibleByArrayLiteral {
    public typealias Index = Set<UTF8Key>.Index

    private var storage: Set<UTF8Key>

    /// Creates an empty set.
    public init() { storage = [] }

    /// Creates a set of the distinct strings in `strings`.
    public init(_ strings: some Sequence<String>) { storage = Set(strings.map { UTF8Key($0) }) }

    public init(arrayLiteral elements: String...) { self.init(elements) }

    public var startIndex: Index { storage.startIndex }
    public var endIndex: Index { storage.endIndex }
    public var count: Int { storage.count }
    public func index(after index: Index) -> Index { storage.index(after: index) }
    public subscript(position: Index) -> String { storage[position].string }

    /// Returns whether the set has a string with the bytes of `string`.
    public func contains(_ string: String) -> Bool { storage.contains(UTF8Key(string)) }

    /// Makes the generic `contains(_:)` of `Sequence` compare bytes too.
    public func _customContainsEquatableElement(_ string: String) -> Bool? { contains(string) }

    /// Adds `string`. The result reports whether it was new.
    @discardableResult
    public mutating func insert(_ string: String) -> (inserted: Bool, memberAfterInsert: String) {
        (storage.insert(UTF8Key(string)).inserted, string)
    }

    /// Removes `string`, and returns it if it was a member.
    @discardableResult
    public mutating func remove(_ string: String) -> String? {
        storage.remove(UTF8Key(string))?.string
    }

    /// Adds all of `strings`.
    public mutating func formUnion(_ strings: some Sequence<String>) {
        for string in strings { insert(string) }
    }

    /// Returns the members together with `strings`.
    public func union(_ strings: some Sequence<String>) -> UTF8Set {
        var result = self
        result.formUnion(strings)
        return result
    }

    /// Returns whether every member is also in `other`.
    public func isSubset(of other: UTF8Set) -> Bool { storage.isSubset(of: other.storage) }

    /// Returns the members that are not among `strings`.
    public func subtracting(_ strings: some Sequence<String>) -> UTF8Set {
        var result = self
        for string in strings { result.remove(string) }
        return result
    }
}

/// A dictionary whose string keys are equal only if their UTF-8 bytes are. See ``UTF8Key``.
///
/// Like `Dictionary`, it iterates in no defined order; `sortedByKey()` returns a stable one.
public struct UTF8Dictionary<Value>: Collection, ExpressibleByDictionaryLiteral {
    public typealias Element = (key: String, value: Value)
    public typealias Index = Dictionary<UTF8Key, Value>.Index

    @usableFromInline var storage: [UTF8Key: Value]

    /// Creates an empty dictionary.
    @inlinable public init() { storage = [:] }

    /// Creates a dictionary from key-value pairs. The last value of a repeated key wins.
    @inlinable public init(_ pairs: some Sequence<(String, Value)>) {
        storage = Dictionary(pairs.lazy.map { (UTF8Key($0), $1) }) { _, last in last }
    }

    /// Creates a dictionary with the entries of `dictionary`.
    @inlinable public init(_ dictionary: [String: Value]) {
        self.init(dictionary.lazy.map { ($0.key, $0.value) })
    }

    /// Groups `elements` by the key that `key` returns. Each group keeps their order.
    @inlinable public init<Item>(grouping elements: some Sequence<Item>, by key: (Item) -> String)
    where Value == [Item] {
        storage = Dictionary(grouping: elements) { UTF8Key(key($0)) }
    }

    @inlinable public init(dictionaryLiteral elements: (String, Value)...) { self.init(elements) }

    @inlinable public var startIndex: Index { storage.startIndex }
    @inlinable public var endIndex: Index { storage.endIndex }
    @inlinable public var count: Int { storage.count }
    @inlinable public var isEmpty: Bool { storage.isEmpty }
    @inlinable public func index(after index: Index) -> Index { storage.index(after: index) }

    @inlinable public subscript(position: Index) -> Element {
        let entry = storage[position]
        return (entry.key.string, entry.value)
    }

    /// The value for `key`. Assigning `nil` removes the entry. Mutates in place, without a copy.
    @inlinable public subscript(key: String) -> Value? {
        get { storage[UTF8Key(key)] }
        _modify { yield &storage[UTF8Key(key)] }
    }

    /// The value for `key`, or `fallback` if there is none. Mutates in place, without a copy.
    @inlinable public subscript(key: String, default fallback: @autoclosure () -> Value) -> Value {
        get { storage[UTF8Key(key)] ?? fallback() }
        _modify { yield &storage[UTF8Key(key), default: fallback()] }
    }

    /// The keys, in no defined order.
    @inlinable public var keys: [String] { storage.keys.map(\.string) }

    /// The values, in no defined order.
    @inlinable public var values: Dictionary<UTF8Key, Value>.Values { storage.values }

    /// Returns the entries in the order of their keys' UTF-8 bytes.
    @inlinable public func sortedByKey() -> [Element] {
        storage.sorted { $0.key < $1.key }.map { ($0.key.string, $0.value) }
    }

    /// Returns the values in the order of their keys' UTF-8 bytes.
    @inlinable public func valuesSortedByKey() -> [Value] { sortedByKey().map(\.value) }

    /// Stores `value` for `key`, and returns the value that it replaced.
    @discardableResult
    @inlinable public mutating func updateValue(_ value: Value, forKey key: String) -> Value? {
        storage.updateValue(value, forKey: UTF8Key(key))
    }

    /// Removes the entry for `key`, and returns its value.
    @discardableResult
    @inlinable public mutating func removeValue(forKey key: String) -> Value? {
        storage.removeValue(forKey: UTF8Key(key))
    }

    /// Removes all entries.
    @inlinable public mutating func removeAll() { storage.removeAll() }

    /// Returns the entries that satisfy `isIncluded`.
    @inlinable public func filter(_ isIncluded: (Element) throws -> Bool) rethrows -> Self {
        var result = Self()
        result.storage = try storage.filter { try isIncluded(($0.key.string, $0.value)) }
        return result
    }

    /// Returns a dictionary with the same keys and transformed values.
    @inlinable public func mapValues<Other>(
        _ transform: (Value) throws -> Other
    ) rethrows -> UTF8Dictionary<Other> {
        var result = UTF8Dictionary<Other>()
        result.storage = try storage.mapValues(transform)
        return result
    }
}

extension UTF8Dictionary: Sendable where Value: Sendable {}
extension UTF8Dictionary: Equatable where Value: Equatable {}
extension UTF8Dictionary: Hashable where Value: Hashable {}

/// A cache that drops all entries when it reaches its size limit. It needs no LRU order: a workload
/// that fills it is assumed not to repeat its keys.
struct BoundedCache<Key: Hashable & Sendable, Value: Sendable>: Sendable {
    /// The most recently used entry.
    private(set) var last: (key: Key, value: Value)?
    private var items: [Key: Value] = [:]
    private let limit: Int

    init(limit: Int) { self.limit = limit }

    subscript(key: Key) -> Value? {
        mutating get {
            if let last, last.key == key { return last.value }
            guard let value = items[key] else { return nil }
            last = (key, value)
            return value
        }
        set {
            guard let newValue, limit > 0 else { return }
            if items.count >= limit { items.removeAll() }
            items[key] = newValue
            last = (key, newValue)
        }
    }

    /// Returns the cached value for a key, computing it with `make` on a miss.
    mutating func value<Failure: Error>(
        _ key: Key, _ make: (Key) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        if let value = self[key] { return value }
        let value = try make(key)
        self[key] = value
        return value
    }
}

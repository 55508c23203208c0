import KafkaText

/// An ordered map with unique keys. Lookups are linear, since maps in records are small.
public struct ConnectMap: Sendable {
    /// A key-value pair.
    public struct Entry: Sendable, Hashable {
        public let key: ConnectValue
        public var value: ConnectValue

        public init(_ key: ConnectValue, _ value: ConnectValue) {
            self.key = key
            self.value = value
        }
    }

    /// The entries, in order.
    public private(set) var entries: [Entry]

    /// Creates an empty map.
    public init() { entries = [] }

    /// Creates a map from entries. The caller guarantees that the keys are unique.
    public init(uniqueEntries: [Entry]) { entries = uniqueEntries }

    public var count: Int { entries.count }
    public var isEmpty: Bool { entries.isEmpty }

    /// The value for a key, or nil if there is none. Setting nil removes the entry; a new key is
    /// appended.
    public subscript(key: ConnectValue) -> ConnectValue? {
        get { entries.first { $0.key == key }?.value }
        set {
            let index = entries.firstIndex { $0.key == key }
            switch (index, newValue) {
            case (let index?, let value?): entries[index].value = value
            case (let index?, nil): entries.remove(at: index)
            case (nil, let value?): entries.append(Entry(key, value))
            case (nil, nil): break
            }
        }
    }

    /// The value for a string key, or nil if there is none.
    public subscript(key: String) -> ConnectValue? {
        get {
            for entry in entries {
                if case .string(let name) = entry.key, name.hasSameBytes(as: key) {
                    return entry.value
                }
            }
            return nil
        }
        set { self[.string(key)] = newValue }
    }
}

/// Equality ignores the order of entries.
extension ConnectMap: Hashable {
    public static func == (a: ConnectMap, b: ConnectMap) -> Bool {
        if a.entries == b.entries { return true }
        guard a.count == b.count else { return false }
        return Set(a.entries) == Set(b.entries)
    }

    public func hash(into hasher: inout Hasher) {
        hasher.combine(entries.reduce(0) { $0 ^ $1.hashValue })
    }
}

extension ConnectMap: ExpressibleByDictionaryLiteral {
    public init(dictionaryLiteral elements: (String, ConnectValue)...) {
        self.init()
        for (key, value) in elements { self[key] = value }
    }
}

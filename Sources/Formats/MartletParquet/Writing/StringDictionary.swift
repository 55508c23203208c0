/// A column's distinct strings. Dictionary-encoded pages store their indices instead.
struct StringDictionary {
    /// The index of each string, keyed by bytes so that canonically equivalent strings stay
    /// distinct.
    private var indexes: [[UInt8]: UInt32] = [:]
    /// The start of each entry in `plain`, followed by the end of the last.
    private var starts = [0]
    /// All entries, each with a length prefix.
    private(set) var plain: [UInt8] = []

    /// The size in bytes at which the dictionary is full.
    private static let limit = 1 << 20

    var count: Int { indexes.count }
    var isFull: Bool { plain.count >= Self.limit }

    /// Returns the index of a string, adding it if it is new.
    mutating func index(of text: [UInt8]) -> UInt32 {
        if let index = indexes[text] { return index }
        let index = UInt32(indexes.count)
        indexes[text] = index
        plain.append(text: text)
        starts.append(plain.count)
        return index
    }

    /// Returns an entry with its length prefix.
    func plain(at index: UInt32) -> ArraySlice<UInt8> {
        plain[starts[Int(index)]..<starts[Int(index) + 1]]
    }

    /// The minimum and maximum entries in byte order; nil if either is too long to be useful.
    var bounds: (minimum: [UInt8], maximum: [UInt8])? {
        guard let minimum = indexes.keys.min(by: { $0.lexicographicallyPrecedes($1) }),
            let maximum = indexes.keys.max(by: { $0.lexicographicallyPrecedes($1) }),
            minimum.count <= 128, maximum.count <= 128
        else { return nil }
        return (minimum, maximum)
    }
}

extension [UInt8] {
    /// Appends bytes with a four-byte length prefix, as in Parquet's PLAIN encoding.
    mutating func append(text: [UInt8]) {
        append(fixed: UInt32(truncatingIfNeeded: text.count))
        self += text
    }
}

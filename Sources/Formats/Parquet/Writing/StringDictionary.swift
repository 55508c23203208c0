/// A column's distinct strings. Dictionary-encoded pages store their indices instead.
struct StringDictionary {
    /// The index of each string, keyed by bytes so that canonically equivalent strings stay
    /// distinct.
    private var places: [[UInt8]: UInt32] = [:]
    /// The start of each entry in `plain`, followed by the end of the last.
    private var starts = [0]
    /// All entries, each with a length prefix.
    private(set) var plain: [UInt8] = []

    /// The size in bytes at which the dictionary is full.
    private static let limit = 1 << 20

    var count: Int { places.count }
    var isFull: Bool { plain.count >= Self.limit }

    /// Returns the index of a string, adding it if it is new.
    mutating func place(of text: [UInt8]) -> UInt32 {
        if let place = places[text] { return place }
        let place = UInt32(places.count)
        places[text] = place
        plain.append(text: text)
        starts.append(plain.count)
        return place
    }

    /// Returns an entry with its length prefix.
    func plain(at place: UInt32) -> ArraySlice<UInt8> {
        plain[starts[Int(place)]..<starts[Int(place) + 1]]
    }

    /// The minimum and maximum entries in byte order; nil if either is too long to be useful.
    var bounds: (least: [UInt8], greatest: [UInt8])? {
        guard let least = places.keys.min(by: { $0.lexicographicallyPrecedes($1) }),
            let greatest = places.keys.max(by: { $0.lexicographicallyPrecedes($1) }),
            least.count <= 128, greatest.count <= 128
        else { return nil }
        return (least, greatest)
    }
}

extension [UInt8] {
    /// Appends bytes with a four-byte length prefix, as in Parquet's PLAIN encoding.
    mutating func append(text: [UInt8]) {
        append(fixed: UInt32(truncatingIfNeeded: text.count))
        self += text
    }
}

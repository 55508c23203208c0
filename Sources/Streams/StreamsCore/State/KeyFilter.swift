/// Tells most keys that a part of a shelf does not have without a search: a Bloom filter that
/// grows, at two bytes a key. It is in memory only, so it serves parts that it has seen empty.
@usableFromInline struct KeyFilter {
    /// The bits of a key: four of one word, so that a layer costs one cache miss.
    @usableFromInline struct Mark {
        fileprivate let word: Int
        fileprivate let bits: UInt64

        @usableFromInline init(_ key: Span<UInt8>) {
            let hash = Murmur3(of: key)
            word = Int(truncatingIfNeeded: hash.high)
            bits = (0..<4).reduce(0) { $0 | 1 &<< (hash.low &>> (6 * $1)) }
        }
    }

    private static let keysOfWord = 4
    /// Each is a power of two, and four times the one before. Keys go to the last.
    private var layers: [[UInt64]] = []
    /// Keys that the last layer has room for.
    private var room = 0
    /// Whether it has seen all keys; any may be there otherwise.
    private var isComplete: Bool
    /// Bytes of memory.
    @usableFromInline private(set) var size = 0

    /// - Parameter isEmpty: whether the part has no keys now.
    @usableFromInline init(isEmpty: Bool) { isComplete = isEmpty }

    @usableFromInline func mayHave(_ mark: Mark) -> Bool {
        guard isComplete else { return true }
        for index in layers.indices {
            let word = layers[index][mark.word & (layers[index].count - 1)]
            if word & mark.bits == mark.bits { return true }
        }
        return false
    }

    /// - Parameter memory: bytes beyond which it gives up.
    @usableFromInline mutating func insert(_ key: Span<UInt8>, memory: @autoclosure () -> Int) {
        guard isComplete, case let mark = Mark(key), !mayHave(mark) else { return }
        if room == 0 {
            let words = 4 * (layers.last?.count ?? 512)
            guard size + 8 * words <= memory() else { return self = KeyFilter(isEmpty: false) }
            layers.append([UInt64](repeating: 0, count: words))
            (room, size) = (words * Self.keysOfWord, size + 8 * words)
        }
        let last = layers.count - 1
        layers[last][mark.word & (layers[last].count - 1)] |= mark.bits
        room -= 1
    }

    /// Gives up if it takes more than so many bytes.
    @usableFromInline mutating func trim(to memory: Int) {
        if size > memory { self = KeyFilter(isEmpty: false) }
    }
}
